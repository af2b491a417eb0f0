import assert from 'node:assert/strict';
import { linkSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { GitFiles } from '../../../../src/cli/base/files/git-files.js';
import { BuildContext } from '../../../../src/features/stacks/cli/build/build-context.js';
import { BuildOutput, BuildProgress } from '../../../../src/features/stacks/cli/build/build-output.js';
import { replaceImages } from '../../../../src/features/stacks/cli/build/dockerfile-images.js';
import { encode } from '../../../../src/model/encoding/codec.js';

describe('the context of a build', () => {
  const directory = mkdtempSync(join(tmpdir(), 'shoal-context-'));
  const write = (name: string, content: string) => {
    mkdirSync(join(directory, name, '..'), { recursive: true });
    writeFileSync(join(directory, name), content);
  };
  after(() => rmSync(directory, { recursive: true, force: true }));

  const app = join(directory, 'app');
  const list = async (...wanted: string[]) =>
    new BuildContext(app, new GitFiles({}), join(app, 'Dockerfile')).list(wanted);
  const listNames = async (...wanted: string[]) => (await list(...wanted)).map(({ name }) => String(name));
  const paths = ['.env', 'a/b/x.env', 'a/b/y.go', 'a/z.go', 'ab'];

  beforeEach(() => {
    rmSync(join(directory, 'app'), { recursive: true, force: true });
    for (const name of paths) write(`app/${name}`, name);
    write('app/Dockerfile', 'FROM a');
  });

  for (const [rules, ignored] of [
    ['**.env', '.env a/b/x.env'],
    ['**/.env', '.env'],
    ['*.env', '.env'],
    ['\uFEFF/a/b/ \r\n#ab\n', 'a/b/x.env a/b/y.go'],
    ['a**', 'a/b/x.env a/b/y.go a/z.go ab'],
    ['a/**/[[:lower:]].g?\n! ./a/z.go', 'a/b/y.go'],
    ['a/*/[^x]\\.go\nAB\n{ab}\n*]', 'a/b/y.go'],
    ['a\n!a/z.go\na', 'a/b/x.env a/b/y.go'],
    ['a\n!**/*.go', 'a/b/x.env'],
  ] as const)
    it(`with the rules ${JSON.stringify(rules)} lacks ${ignored}`, async () => {
      write('app/.dockerignore', rules);
      const names = await listNames();
      assert.equal(paths.filter((path) => !names.includes(path)).join(' '), ignored);
    });

  it("follows the Dockerfile's own rules, and has the parents of an exception", async () => {
    write('app/.dockerignore', 'a');
    write('app/Dockerfile.dockerignore', '*\n!a/b/y.go');
    assert.deepEqual(await listNames(), ['a', 'a/b', 'a/b/y.go']);
  });

  it('has no content of a file that a later rule for its directory ignores', async () => {
    write('app/.dockerignore', 'a\n!a/z.go\na');
    assert.deepEqual(
      (await list('a/z.go', 'ab')).map(({ size }) => size),
      [0, 0, 2],
    );
  });

  it('is refused if a pattern is invalid', async () => {
    for (const rules of ['[a', '!', '!/', 'a\\']) {
      write('app/.dockerignore', rules);
      await assert.rejects(list(), /app\/\.dockerignore: the pattern .* is invalid/);
    }
  });

  it('has only the paths that the Dockerfile copies, unless one passes a link', async () => {
    assert.deepEqual(await listNames('/a/b/*.go', './ab'), ['a', 'a/b', 'a/b/y.go', 'ab']);
    assert.deepEqual(await listNames('a/**/z.go'), ['a', 'a/b', 'a/b/x.env', 'a/b/y.go', 'a/z.go']);
    symlinkSync('a/b', join(app, 'link'));
    assert.deepEqual(await listNames('ab'), ['ab']);
    assert.deepEqual(await listNames('link/y.go'), await listNames());
  });

  it('has the later names of a file as links to the first', async () => {
    linkSync(join(app, 'ab'), join(app, 'copy'));
    const files = await list('ab', 'copy');
    assert.deepEqual(
      files.map(({ size, link }) => [size, link?.toString()]),
      [
        [2, undefined],
        [0, 'ab'],
      ],
    );
  });
});

describe('the images of a Dockerfile', () => {
  it('are replaced after FROM and from=, through arguments, and nowhere else', () => {
    const dockerfile = (name: string, byArgument: string) => `\uFEFFARG TAG=1 NAME
arg BASE="\${NAME:-other}:$TAG"\r
# FROM base
FROM --platform=$BUILDPLATFORM \\
  # a comment
  ${name} AS Build
RUN --mount=type=bind,from=${name},target=/a --mount=from=build echo --from=base
RUN python <<'END'
from base import x
END
from ${byArgument}
COPY --chmod=1 \\
  --from=${name} base base
`;
    const seen: string[] = [];
    const replaced = replaceImages(dockerfile('base', '$BASE'), { args: { NAME: 'given' } }, (name, isStage) => {
      seen.push(isStage ? `stage ${name}` : name);
      return isStage ? undefined : `new-${name}`;
    });
    assert.equal(replaced, dockerfile('new-base', 'new-given:1'));
    assert.deepEqual(seen, ['base', 'base', 'stage build', 'given:1', 'base']);
  });
});

describe('the output of a build', () => {
  const read = (...messages: object[]) => {
    let text = '';
    const progress = new BuildProgress((part) => {
      text += part;
    });
    const output = new BuildOutput(progress, 'web');
    for (const message of messages) output.add(JSON.stringify(message));
    return { text, output };
  };
  const trace = (status: object) => ({ aux: Buffer.from(encode('BuildStatus', status)).toString('base64') });
  const step = { Digest: 'a', Name: '[1/2] RUN make', Started: { Seconds: 10 } };
  const log = trace({ Logs: [{ Step: 'a', Text: Buffer.from('one\ntwo\n') }] });

  it('is printed step by step, with the name of the service', () => {
    const { text, output } = read(
      trace({ Steps: [step, { Digest: 'b', Name: 'later' }] }),
      log,
      trace({
        Steps: [{ ...step, Completed: { Seconds: 12, Nanos: 500_000_000 } }],
        Transfers: [{ Step: 'a', ID: 'transferring context:', Current: 2048, Completed: { Seconds: 12 } }],
      }),
      trace({ Steps: [{ Digest: 'b', Name: 'later', Cached: true }] }),
      { id: 'moby.image.id', aux: { ID: 'sha256:2' } },
    );
    assert.deepEqual(text.split('\n'), [
      '#1 [web 1/2] RUN make',
      '#1 one',
      '#1 two',
      '#1 transferring context: 2KiB done',
      '#1 DONE 2.5s',
      '#2 [web] later',
      '#2 CACHED',
      '',
    ]);
    assert.equal(output.imageID, 'sha256:2');
  });

  it('has the last lines of the step that has failed', () => {
    const failed = trace({ Steps: [{ ...step, Completed: { Seconds: 12 }, Error: 'exit code: 2' }] });
    const { output } = read(trace({ Steps: [step] }), log, failed, { errorDetail: { message: 'make has failed' } });
    assert.equal(output.describeFailedSteps(), '------\n > [web 1/2] RUN make:\none\ntwo\n------\n');
    assert.equal(output.error, 'make has failed');
  });
});
