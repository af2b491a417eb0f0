// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { GitCommand } from '../../../../src/features/git-deploy/program/git-command.js';
import { GitCluster } from '../../../helpers/git/git-cluster.js';
import type { TreeChanges } from '../../../helpers/git/work-tree.js';
import { itInFull } from '../../../helpers/seeds.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';
import { tokenClient } from '../../../helpers/token-client.js';

const web = (settings = '', image = 'web:1') => ({
  'compose.yaml': `services:\n  web:\n    image: ${image}\n    ${settings}\n`,
});

describe('a deployment from git', () => {
  let cluster: GitCluster;
  beforeEach(async () => {
    cluster = await new GitCluster(1).start();
  });
  afterEach(() => cluster.stop());

  const deploy = (rest = '') => `stack deploy --git ${cluster.url}${rest} shop`;
  const image = () => cluster.containerOf('shop_web')?.Image.split('@')[0];
  const variables = () => cluster.containerOf('shop_web')?.Env;
  async function refusal(line = deploy()): Promise<string> {
    const { code, err } = await cluster.tryShoal(line);
    assert.notEqual(code, 0);
    return err;
  }

  itInFull('takes a branch, a tag or a commit, and a branch rather than a tag of its name', async () => {
    const first = cluster.tree.commit(web());
    cluster.tree.commit(web('', 'web:2'));
    cluster.tree.git('tag', '--annotate', '--message', 'Release', 'v2');
    cluster.tree.git('tag', 'main');
    cluster.tree.commit(web('', 'web:3'));
    for (const [ref, expected] of [
      [first, 'web:1'],
      ['v2', 'web:2'],
      ['main', 'web:3'],
    ]) {
      await cluster.shoal(deploy(`#${ref}`));
      assert.equal(image(), expected);
    }
  });

  itInFull('reads repositories with either hash, whichever is the default of git', async () => {
    const { env } = process;
    try {
      for (const [hash, other] of [
        ['sha1', 'sha256'],
        ['sha256', 'sha1'],
      ]) {
        process.env = { ...env, GIT_DEFAULT_HASH: other };
        const tree = cluster.newRepository(`shop-${hash}`, hash);
        const first = tree.commit(web('', `${hash}:1`));
        tree.commit(web('', `${hash}:2`));
        await cluster.shoal(deploy(`-${hash}`));
        assert.equal(image(), `${hash}:2`);
        await cluster.shoal(deploy(`-${hash}#${first}`));
        assert.equal(image(), `${hash}:1`);
      }
    } finally {
      process.env = env;
    }
  });

  itInFull("takes GitLab's signing token as the webhook's secret, and keeps the credentials", async () => {
    cluster.tree.commit(web());
    await cluster.shoal(deploy(' --watch'));
    const secrets = () => cluster.store.get('GitSource', 'shop')!.Secrets!;
    const [before, WebhookSecret] = [secrets(), `whsec_${Buffer.alloc(32, 251).toString('base64')}`];
    await cluster.shoal('git redeploy --git-credentials token shop', { files: { token: `${WebhookSecret}\r\n` } });
    assert.deepEqual({ ...secrets() }, { ...before, WebhookSecret });
  });

  itInFull('names the branches if the first ref is mistyped', async () => {
    cluster.tree.commit(web());
    assert.match(
      await refusal(deploy('#master')),
      /the repository has no branch or tag master. Its branches: main.*To change it: shoal stack deploy --git/s,
    );
  });

  itInFull('says how to trust a server that has its own CA', async () => {
    const [key, cert] = ['key', 'cert'].map((name) => join(cluster.api.folder, name)) as [string, string];
    const subject = ['-subj', '/CN=git', '-addext', 'subjectAltName=IP:127.0.0.1'];
    execFileSync(
      'openssl',
      ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', cert, ...subject],
      { stdio: 'ignore' },
    );
    const server = createServer({ key: readFileSync(key), cert: readFileSync(cert) });
    try {
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/shop`;
      assert.match(
        await refusal(`stack deploy --git ${url} shop`),
        /certificate.*\.\nIf the server has its own CA.*update-ca-certificates/s,
      );
    } finally {
      server.close();
    }
  });

  it('grants no builds by itself once an admin has denied them', async () => {
    cluster.tree.commit({ ...web('build: .'), Dockerfile: 'FROM scratch' });
    for (const line of [deploy(' --allow-builds=false'), deploy(), 'git redeploy shop'])
      assert.match(await refusal(line), /the commit has a build, which an admin must allow/, line);
    await cluster.tryShoal('git redeploy --allow-builds shop');
    assert.match(await cluster.shoal('git inspect shop'), /operate, with builds/);
  });

  it('pulls the images of a build, unless they are local ones that the stack may use', async () => {
    const builds = cluster.failBuilds(['local:1', 'bank-web:latest']);
    for (const base of ['bank-web', 'local:1']) {
      cluster.tree.commit({ ...web('build: .'), Dockerfile: `FROM ${base}` });
      assert.match(await refusal(deploy()), /the build failed/);
    }
    assert.deepEqual(
      builds.map((query) => query.get('pull')),
      ['1', null],
    );
  });

  itInFull('advises a .env file only for a project that has variables', async () => {
    cluster.tree.commit(web('volumse: []'));
    assert.doesNotMatch((await cluster.tryShoal(deploy(''))).err, /\.env/);
    cluster.tree.commit(web('environment: ["A=${A:?}"]'));
    assert.match((await cluster.tryShoal(deploy(''))).err, /needs a \.env file/);
  });

  itInFull('masks a secret that follows 20 KiB of other variables', async () => {
    cluster.tree.commit(web('ports: ["${DB_PASSWORD}"]'));
    const padding = Array.from({ length: 400 }, (_, at) => `NOTE_${at}=${'a'.repeat(45)}\n`).join('');
    const files = { '.env': `${padding}DB_PASSWORD=correct-horse-7` };
    const { out, err } = await cluster.tryShoal(deploy(' --env-file .env'), { files });
    assert.match(err, /ports/);
    assert.doesNotMatch(out + err + (await cluster.shoal('git logs shop')), /correct-horse-7/);
  });

  itInFull('merges the Compose files that it is given, and leaves out an override file otherwise', async () => {
    const override = 'services: {web: {environment: [A=1]}}';
    cluster.tree.commit({
      ...web('', 'top:1'),
      'app/compose.yaml': web()['compose.yaml'],
      'app/compose.override.yaml': override,
      'docs/a.md': '',
    });
    assert.match(await cluster.shoal(deploy('#:app')), /Skipping compose.override.yaml/);
    assert.deepEqual([image(), variables()], ['web:1', []]);
    await cluster.shoal(deploy('#:app -c compose.yaml -c compose.override.yaml'));
    assert.deepEqual(variables(), ['A=1']);
    assert.match(await refusal(deploy('#:docs')), /the directory docs has no Compose file/);
    assert.match(await refusal(deploy('#:compose.yaml')), /compose.yaml is a file/);
    assert.match(await refusal(deploy('#:missing')), /the repository has no directory missing/);
  });

  it('stores variables in place of the .env that the repository lacks', async () => {
    cluster.tree.commit(web('env_file: .env', 'web:${TAG:-1}'));
    const advice = argumentsIn(await refusal(), 'git redeploy');
    await cluster.shoal(advice, { files: { '.env': Buffer.from('\uFEFFTAG=2\r\nPASSWORD="a b#c"\r\n', 'utf16le') } });
    assert.deepEqual([image(), variables()], ['web:2', ['PASSWORD=a b#c', 'TAG=2']]);
    cluster.tree.commit({ '.env': 'TAG=3\nCOLOUR=red' });
    await cluster.shoal(deploy());
    assert.deepEqual(variables(), ['COLOUR=red', 'PASSWORD=a b#c', 'TAG=2']);
    assert.match(await cluster.shoal('git inspect shop'), /^Variables: +TAG, PASSWORD$/m);
  });

  itInFull('does not deploy empty values if .env was forgotten, and builds once it is stored', async () => {
    cluster.tree.commit({
      ...web('build: .\n    environment: ["A=${PASSWORD}", "B=${NOTE:-}"]'),
      Dockerfile: 'FROM scratch',
    });
    const refused = await refusal();
    assert.match(refused, /variables are not set: PASSWORD\./);
    const { out } = await cluster.tryShoal(argumentsIn(refused, 'git redeploy'), { files: { '.env': 'PASSWORD=a' } });
    assert.match(out, /may now build images/);
  });

  itInFull('checks out nested submodules, also by relative URLs and at older commits', async () => {
    const [library, inner] = [cluster.newRepository('library'), cluster.newRepository('inner')];
    const pinned = inner.commit({ 'a.env': 'FROM=inner' });
    inner.commit({ 'a.env': 'FROM=later' });
    cluster.tree.commit(web('env_file: vendor/library/inner/a.env'));
    cluster.tree.addSubmodule('vendor/library', '../library', library.addSubmodule('inner', '../inner', pinned));
    await cluster.shoal(deploy());
    assert.deepEqual(variables(), ['FROM=inner']);
  });

  itInFull('refuses a file of Git LFS by name, but only if the stack uses it', async () => {
    const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'a'.repeat(64)}\nsize 12345\n`;
    cluster.tree.commit({ ...web(), 'site/logo.png': pointer });
    await cluster.shoal(deploy());
    cluster.tree.commit(web('volumes: ["./site:/site:ro"]'));
    assert.match(await refusal(), /open site\/logo.png: is stored in Git LFS, which is not supported/);
  });

  itInFull('reads nothing outside the repository', async () => {
    const outside = join(cluster.api.folder, 'outside.yaml');
    writeFileSync(outside, 'services: {web: {image: "stolen:1"}}');
    writeFileSync(join(cluster.api.folder, 'Dockerfile'), 'FROM scratch');
    const cases: TreeChanges[] = [
      web(`env_file: ${outside}`),
      web('env_file: ../../home/key'),
      web(`extends: {file: ${outside}, service: web}`),
      { 'compose.yaml': `include: [${outside}]` },
      { ...web('env_file: link'), link: { link: outside } },
      web('volumes: ["./link:/link:ro"]'),
      web('volumes: ["../../..:/all:ro"]'),
      web(`build: ${cluster.api.folder}`),
      { 'compose.yaml': `secrets: {key: {file: ${outside}}}\n${web('secrets: [key]')['compose.yaml']}` },
      { 'compose.yaml': { link: outside } },
    ];
    for (const changes of cases) {
      cluster.tree.commit(changes);
      assert.match(await refusal(), /is outside the repository/);
    }
    const other = cluster.newRepository('other');
    cluster.tree.commit(web());
    for (const url of [other.directory, `file://${other.directory}`]) {
      cluster.tree.addSubmodule('other', url, other.commit({}));
      assert.match(await refusal(), /submodule other: its URL must name a server/);
    }
    assert.deepEqual(cluster.services(), []);
  });

  itInFull('runs no command from files that look like a bare repository', async () => {
    const [marker, inner] = [join(cluster.api.folder, 'marker'), cluster.newRepository('inner')];
    inner.commit({ ...web(), '.gitattributes': '* filter=x' });
    const names = readdirSync(join(inner.directory, '.git'), { recursive: true, withFileTypes: true });
    const paths = names.filter((one) => one.isFile()).map((one) => join(one.parentPath, one.name));
    const commit = cluster.tree.commit({
      ...Object.fromEntries(paths.map((path) => [`app/${path.split('/.git/')[1]}`, readFileSync(path)])),
      'app/config': `[core]\nrepositoryformatversion = 0\nbare = false\nworktree = .\n[filter "x"]\nclean = "touch ${marker}; cat"\n`,
      'app/.gitattributes': '* filter=x',
      'app/compose.yaml': web()['compose.yaml'],
    });
    await cluster.shoal(deploy('#:app'));
    assert.ok(!existsSync(marker));
    assert.ok((await cluster.shoal('stack history shop')).includes(commit.slice(0, 8)));
  });

  itInFull('sends no token to the target of a redirect', async () => {
    cluster.tree.commit(web());
    const access = {
      url: cluster.url.replace('shop', 'moved'),
      login: 'me:token',
      sshKey: '',
      knownHosts: '',
      proxy: '',
    };
    const git = new GitCommand(mkdtempSync(join(cluster.api.folder, 'git-')), access);
    await assert.rejects(git.run('ls-remote', access.url), /the server redirects this URL/);
    assert.deepEqual(cluster.requests, ['/moved/info/refs']);
  });

  it('has only the rights of a token for its stack, until an admin grants more', async () => {
    cluster.tree.commit(web('volumes: ["/etc:/host"]'));
    const refused = await refusal();
    assert.match(refused, /needs the role admin; the access token git:shop has the role operate/);
    const { err } = await cluster.tryShoal(argumentsIn(refused, 'git redeploy'));
    assert.match(err, /whoever can push to the repository now has root access/);
    assert.equal(image(), 'web:1');
  });

  itInFull('builds only if an admin has deployed a build, or allows it', async () => {
    cluster.tree.commit(web());
    await cluster.shoal(deploy(' --watch'));
    await cluster.push({ ...web('build: .'), Dockerfile: 'FROM scratch' });
    assert.match((await cluster.problems())[0]!.Details, /an admin must allow: shoal git redeploy --allow-builds shop/);
    assert.match(await refusal('git redeploy shop'), /an admin must allow/);
    assert.match(await refusal(deploy(' --allow-builds=false')), /an admin must allow/);
    assert.ok(!cluster.engine.requests.some(({ url }) => url.includes('/build')));
  });

  describe('with the token of a team', () => {
    async function asTeam(flags = '--role operate --stack shop') {
      const client = await tokenClient(cluster.api, (await cluster.shoal(`token create ${flags} team`)).trim());
      return (line: string, files = {}) => cluster.tryShoal(line, { ...client, files }, client.host);
    }

    itInFull('works for its own stack, and ends with that token', async () => {
      const run = await asTeam();
      cluster.tree.commit(web());
      assert.equal((await run(deploy(' --watch'))).code, 0);
      assert.match((await run(`stack deploy --git ${cluster.url} blog`)).err, /limited to the stacks shop/);
      for (const flag of ['--allow-builds', '--git-role admin'])
        assert.match((await run(`git redeploy ${flag} shop`)).err, /needs the role admin/);
      await cluster.shoal('token rm team');
      await cluster.push(web('', 'web:2'));
      assert.deepEqual([image(), (await cluster.problems()).map(({ Code }) => Code)], ['web:1', ['git-token-revoked']]);
    });

    itInFull(
      "cannot redirect an admin's repository, nor change variables that are used with the role admin",
      async () => {
        const run = await asTeam();
        cluster.tree.commit(web('environment: [A]'));
        await cluster.shoal(deploy(' --watch'));
        for (const line of [deploy('#other'), 'git rm shop', 'git redeploy --reset-host-key shop'])
          assert.match((await run(line)).err, /needs the role admin/);
        assert.equal((await run('git redeploy --env-file a.env shop', { 'a.env': 'A=1' })).code, 0);
        for (const grant of ['--allow-builds', '--git-role admin']) {
          await cluster.shoal(`git redeploy ${grant} shop`);
          assert.match(
            (await run('git redeploy --env-file a.env shop', { 'a.env': 'A=2' })).err,
            /needs the role admin/,
          );
        }
        assert.deepEqual(variables(), ['A=1']);
      },
    );

    itInFull('shows a viewer no secret, and nothing of other stacks', async () => {
      const run = await asTeam('--role view --stack shop');
      cluster.tree.commit(web());
      for (const stack of ['shop', 'blog'])
        await cluster.shoal(`stack deploy --git ${cluster.url} --watch --env-file a.env ${stack}`, {
          files: { 'a.env': 'A=hidden' },
        });
      assert.doesNotMatch((await run('git inspect --format json shop')).out, /hidden|whsec_|PRIVATE|AGE-SECRET/);
      assert.equal((await run('git ls --format {{.Stack}}')).out, 'shop\n');
      assert.match((await run('git logs blog')).err, /not deployed from git/);
    });
  });

  it('refuses flags that it would ignore', async () => {
    assert.match(await refusal(deploy(' --dry-run')), /--dry-run cannot be combined with --git/);
    assert.match(await refusal('stack deploy --watch -c compose.yaml shop'), /--watch needs --git/);
    assert.equal(cluster.store.count('GitSource'), 0);
  });
});
