import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { packBuildContext, readBuildContext } from '../../../../src/features/stacks/cli/build/build-context.js';
import { BuildOutput } from '../../../../src/features/stacks/cli/build/build-output.js';
import type { Builder } from '../../../../src/features/stacks/cli/build/dockerignore.js';
import { encode } from '../../../../src/model/encoding/codec.js';
import { readTar } from '../../../../src/model/encoding/read-tar.js';

describe('the context of a build', () => {
  const directory = mkdtempSync(join(tmpdir(), 'shoal-context-'));
  const write = (name: string, content: string) => {
    mkdirSync(join(directory, name, '..'), { recursive: true });
    writeFileSync(join(directory, name), content);
  };
  after(() => rmSync(directory, { recursive: true, force: true }));

  const read = (dockerfile: string, inline?: string, builder: Builder = 'classic') =>
    readBuildContext(join(directory, 'app'), { dockerfile, inline, builder });
  const packed = async (dockerfile: string, inline?: string) => {
    const context = await packBuildContext(await read(dockerfile, inline));
    const files: Record<string, string> = {};
    await readTar(context.archive, async ({ name, type }, content) => {
      const data = await buffer(content);
      if (type === 'file') files[name] = data.toString();
    });
    return { dockerfile: context.dockerfile, files };
  };
  const paths = ['.env', 'a/b/x.env', 'a/b/y.go', 'a/z.go', 'ab'];

  beforeEach(() => {
    rmSync(join(directory, 'app'), { recursive: true, force: true });
    for (const name of paths) write(`app/${name}`, name);
    write('app/Dockerfile', 'FROM a');
  });

  for (const [rules, ignored, builder = 'buildkit'] of [
    ['**.env', '.env a/b/x.env'],
    ['**/.env', '.env'],
    ['*.env', '.env'],
    ['\uFEFF/a/b/ \r\n#ab\n', 'a/b/x.env a/b/y.go'],
    ['a**', 'a/b/x.env a/b/y.go a/z.go ab'],
    ['a/**/[[:lower:]].g?\n! ./a/z.go', 'a/b/y.go'],
    ['a/*/[^x]\\.go\nAB\n{ab}\n*]', 'a/b/y.go'],
    ['a\n!a/z.go\na', 'a/b/x.env a/b/y.go'],
    ['a\n!**/*.go', 'a/b/x.env'],
    ['a\n!**/*.go', 'a/b/x.env a/b/y.go a/z.go', 'classic'],
  ] as const)
    it(`of ${builder} with the rules ${JSON.stringify(rules)} lacks ${ignored}`, async () => {
      write('app/.dockerignore', rules);
      const { names } = await read('Dockerfile', undefined, builder);
      assert.equal(paths.filter((path) => !names.includes(path)).join(' '), ignored);
    });

  it("follows the Dockerfile's own rules, and has the parents of an exception", async () => {
    write('app/.dockerignore', 'a');
    write('app/Dockerfile.dockerignore', '*\n!a/b/y.go');
    assert.deepEqual((await read('Dockerfile')).names, ['a', 'a/b', 'a/b/y.go']);
  });

  it('of BuildKit has no content of a file that a later rule for its directory ignores', async () => {
    write('app/.dockerignore', 'a\n!a/z.go\na');
    const { files } = await read('Dockerfile', undefined, 'buildkit');
    assert.deepEqual(await Array.fromAsync(files(['a/z.go', 'ab']), ({ size }) => size), [0, 2]);
  });

  it('is refused if a pattern is invalid', async () => {
    for (const rules of ['[a', '!', '!/', 'a\\']) {
      write('app/.dockerignore', rules);
      await assert.rejects(read('Dockerfile'), /app\/\.dockerignore: the pattern .* is invalid/);
    }
  });

  it('has an ignored Dockerfile under a name that the classic builder deletes', async () => {
    write('app/.dockerignore', '*\n!ab');
    const { dockerfile, files } = await packed('Dockerfile');
    assert.deepEqual(files, { [dockerfile]: 'FROM a', '.dockerignore': `.dockerignore\n${dockerfile}\n`, ab: 'ab' });
  });

  it('has a Dockerfile that is elsewhere, behind a link, or in the compose file', async () => {
    write('app/.dockerignore', 'a');
    write('other/web.Dockerfile', 'FROM b');
    symlinkSync('a/z.go', join(directory, 'app/linked'));
    const [elsewhere, linked] = [await packed('../other/web.Dockerfile'), await packed('linked')];
    assert.deepEqual([elsewhere.files[elsewhere.dockerfile], linked.files[linked.dockerfile]], ['FROM b', 'a/z.go']);
    const inline = await packed('Dockerfile', 'FROM c');
    assert.equal(inline.files[inline.dockerfile], 'FROM c');
    assert.equal(inline.files['.dockerignore'], 'a\n.dockerfile.shoal\n');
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
