import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { packBuildContext } from '../../../../src/features/stacks/cli/build/build-context.js';
import { BuildOutput } from '../../../../src/features/stacks/cli/build/build-output.js';
import { encode } from '../../../../src/model/encoding/codec.js';
import { readTar } from '../../../../src/model/encoding/read-tar.js';

describe('the context of a build', () => {
  const directory = mkdtempSync(join(tmpdir(), 'shoal-context-'));
  const write = (name: string, content: string) => {
    mkdirSync(join(directory, name, '..'), { recursive: true });
    writeFileSync(join(directory, name), content);
  };
  after(() => rmSync(directory, { recursive: true, force: true }));

  const packed = async (dockerfile: string, inline?: string) => {
    const context = await packBuildContext(join(directory, 'app'), dockerfile, inline);
    const files: Record<string, string> = {};
    await readTar(context.archive, async ({ name, type }, content) => {
      const data = await buffer(content);
      if (type === 'file') files[name] = data.toString();
    });
    return { dockerfile: context.dockerfile, files };
  };

  it('is without what .dockerignore names, but always with the Dockerfile', async () => {
    write('app/Dockerfile', 'FROM a');
    write('app/.dockerignore', 'Dockerfile\nnode_modules\n**/*.log\n!keep/this.log\nkeep\n!keep/this.log');
    for (const name of ['main.js', 'node_modules/a/index.js', 'x/y.log', 'keep/this.log', 'keep/other'])
      write(`app/${name}`, name);
    const { dockerfile, files } = await packed('Dockerfile');
    assert.equal(dockerfile, 'Dockerfile');
    assert.deepEqual(Object.keys(files).sort(), ['.dockerignore', 'Dockerfile', 'keep/this.log', 'main.js']);
  });

  it('has a Dockerfile that is elsewhere, or in the compose file', async () => {
    write('other/web.Dockerfile', 'FROM b');
    const elsewhere = await packed('../other/web.Dockerfile');
    assert.equal(elsewhere.files[elsewhere.dockerfile], 'FROM b');
    const inline = await packed('Dockerfile', 'FROM c');
    assert.equal(inline.files[inline.dockerfile], 'FROM c');
    assert.match(inline.files['.dockerignore'] ?? '', /^node_modules$[\s\S]*^\.dockerfile\.shoal$/m);
  });

  it('names the file that is missing', async () => {
    await assert.rejects(packed('No'), /open .*\/app\/No: no such file or directory/);
  });
});

describe('the output of a build', () => {
  const read = (...messages: object[]) => {
    let text = '';
    const output = new BuildOutput((part) => {
      text += part;
    });
    for (const message of messages) output.add(JSON.stringify(message));
    return { text, imageID: output.imageID, error: output.error };
  };

  it('of the classic builder is printed as it is, with the ID of the image and the error', () => {
    const { text, imageID, error } = read(
      { stream: 'Step 1/2 : FROM a\n' },
      { status: 'Pulling', id: 'layer' },
      { status: 'Downloading', id: 'layer', progress: '[=> ]' },
      { aux: { ID: 'sha256:1' } },
      { errorDetail: { message: 'no such file' }, error: 'x' },
    );
    assert.equal(text, 'Step 1/2 : FROM a\nlayer: Pulling\n');
    assert.deepEqual([imageID, error], ['sha256:1', 'no such file']);
  });

  it('of BuildKit is printed step by step', () => {
    const trace = (status: object) => ({
      id: 'moby.buildkit.trace',
      aux: Buffer.from(encode('BuildStatus', status)).toString('base64'),
    });
    const step = { Digest: 'a', Name: '[1/2] RUN make', Started: { Seconds: 10 } };
    const { text, imageID } = read(
      trace({ Steps: [step, { Digest: 'b', Name: 'later' }] }),
      trace({ Logs: [{ Step: 'a', Text: Buffer.from('one\ntwo\n') }] }),
      trace({ Steps: [{ ...step, Completed: { Seconds: 12, Nanos: 500_000_000 } }] }),
      trace({
        Steps: [{ Digest: 'b', Name: 'later', Cached: true, Started: { Seconds: 12 }, Completed: { Seconds: 12 } }],
      }),
      { id: 'moby.image.id', aux: { ID: 'sha256:2' } },
    );
    assert.deepEqual(text.split('\n'), [
      '#1 [1/2] RUN make',
      '#1 one',
      '#1 two',
      '#1 DONE 2.5s',
      '#2 later',
      '#2 CACHED',
      '',
    ]);
    assert.equal(imageID, 'sha256:2');
  });
});
