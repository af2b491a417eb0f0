// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { GitCluster } from '../../../helpers/git/git-cluster.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

type Files = Record<string, string | Buffer>;

const optional = (path: string) => `env_file: [{path: ${path}, required: false}]`;
const services = (web: string, db = 'init: true') =>
  `services: {web: {image: "web:1", ${web}}, db: {image: "db:1", ${db}}}`;

describe('env files that are stored with a git stack', () => {
  const cwd = process.cwd();
  let cluster: GitCluster;
  /** The uncommitted files, by their names on the command line. */
  let local: Files;
  beforeEach(async () => {
    cluster = await new GitCluster(1).start();
    process.chdir(cluster.tree.directory);
  });
  afterEach(() => {
    process.chdir(cwd);
    return cluster.stop();
  });

  const variablesOf = (stack: string) => ['web', 'db'].map((name) => cluster.containerOf(`${stack}_${name}`)!.Env);
  const shoal = (line: string | string[]) => cluster.tryShoal(line, { folder: cluster.tree.directory, files: local });

  /** Returns the flags that name them. */
  function leaveUncommitted(files: Files): string {
    local = files;
    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, content);
    }
    return Object.keys(files)
      .map((path) => `--env-file ${path}`)
      .join(' ');
  }

  async function assertAsFromLaptop(stored: Files, expected: string[][], directory = '.'): Promise<void> {
    const flags = leaveUncommitted(stored);
    for (const [stack, source] of [
      ['laptop', `-c ${resolve(directory, 'compose.yaml')}`],
      ['shop', `--git ${cluster.url}#:${directory}`],
    ]) {
      const { code, err } = await shoal(`stack deploy ${source} ${flags} ${stack}`);
      assert.equal(code, 0, err);
      assert.deepEqual(variablesOf(stack!), expected, stack);
    }
  }

  it('reach only the services that name them, and all give the Compose file its variables', async () => {
    const web = 'env_file: .env, environment: ["LAST=${PORT}"]';
    cluster.tree.commit({ 'compose.yaml': services(web, optional('config/db.env')) });
    const expected = [['LAST=5432', 'PORT=80'], ['PORT=5432']];
    await assertAsFromLaptop({ '.env': 'PORT=80', 'config/db.env': 'PORT=5432' }, expected);
  });

  it('do not reach a service that names a committed .env', async () => {
    cluster.tree.commit({ 'compose.yaml': services(optional('.env.production'), 'env_file: .env'), '.env': 'A=1' });
    await assertAsFromLaptop({ '.env.production': 'B=2' }, [['B=2'], ['A=1']]);
  });

  it("are found from the top of the repository, and from the project's directory", async () => {
    cluster.tree.commit({ 'app/compose.yaml': services(optional('web.env'), optional('../db.env')) });
    await assertAsFromLaptop({ 'app/web.env': 'A=1' }, [['A=1'], []], 'app');
    process.chdir('app');
    const flags = leaveUncommitted({ 'web.env': 'A=2', '../db.env': 'B=3' });
    await shoal(`git redeploy ${flags} shop`);
    assert.deepEqual(variablesOf('shop'), [['A=2'], ['B=3']]);
  });

  const text = '# für alle\nA=1\nB="two words"\n';
  const forms: Files = {
    CRLF: text.replaceAll('\n', '\r\n'),
    'carriage returns': text.replaceAll('\n', '\r'),
    'a byte order mark': `\uFEFF${text}`,
    'UTF-16 LE': Buffer.from(`\uFEFF${text}`, 'utf16le'),
    'UTF-16 BE': Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(),
    'Latin-1 in a comment': Buffer.from(text, 'latin1'),
  };
  for (const [name, content] of Object.entries(forms))
    it(`may have ${name}, as may the committed file to which they are added`, async () => {
      cluster.tree.commit({ 'compose.yaml': services('env_file: .env', optional('db.env')) });
      const both = ['A=1', 'B=two words'];
      await assertAsFromLaptop({ '.env': content, 'db.env': content }, [both, both]);
      cluster.tree.commit({ '.env': content });
      await shoal(`stack deploy --git ${cluster.url} ${leaveUncommitted({ 'other.env': 'A=2' })} shop`);
      assert.deepEqual(variablesOf('shop'), [['A=2', 'B=two words'], []]);
    });

  it('are refused in the words of a deployment from a laptop, with their own name and line', async () => {
    cluster.tree.commit({ 'compose.yaml': services('init: true') });
    for (const content of ['\nB="open', Buffer.from('\nB=für', 'latin1')]) {
      const flags = leaveUncommitted({ 'a.env': 'A=1', 'b.env': content, 'c.env': 'C=x"' });
      const { err } = await shoal(`stack deploy --git ${cluster.url} ${flags} shop`);
      assert.match(err, /b\.env:2/);
      assert.equal(err, (await shoal(`stack deploy -c ${resolve('compose.yaml')} ${flags} laptop`)).err);
    }
  });

  it('are suggested for an optional file that the repository lacks, by a command that keeps the others', async () => {
    cluster.tree.commit({ 'compose.yaml': services(optional('.env.production'), 'env_file: .env') });
    leaveUncommitted({ '.env': 'B=2', '.env.production': 'A=1' });
    const { out } = await shoal(`stack deploy --git ${cluster.url} --env-file .env shop`);
    assert.doesNotMatch((await shoal(argumentsIn(out, 'git redeploy'))).out, /Skipping/);
    assert.deepEqual(variablesOf('shop'), [['A=1'], ['B=2']]);
  });
});
