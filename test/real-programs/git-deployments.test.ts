// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import Docker from 'dockerode';
import { run } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { type GiteaRepository, useGitea } from '../helpers/git/gitea.js';
import { outcomeOf, pageOf, shopFiles, shopRelease } from '../helpers/git/shop.js';
import { useSops } from '../helpers/git/sops.js';
import { docker, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { itInFull } from '../helpers/seeds.js';
import { argumentsIn } from '../helpers/suggested-commands.js';

describe('deployments from a real Gitea, on a real engine', function () {
  this.timeout(300_000);
  const sops = useSops();
  const gitea = useGitea(() => lab());
  const lab = useTestLab(1);
  const host = () => lab().hosts[0]!;
  const must = (line: string) => shoalOutput(host(), ...line.split(' '));
  const tasks = (service: string) => must(`service ps --quiet --filter desired-state=running ${service}`);
  const inspected = async (field: string, stack = 'shop') =>
    (await must(`git inspect --format {{.${field}}} ${stack}`)).trim();
  let shop: GiteaRepository;
  const push = async (...args: Parameters<GiteaRepository['push']>) =>
    outcomeOf(host(), 'shop', await shop.push(...args));
  async function refusal(line: string | string[]): Promise<string> {
    const { code, stderr } = await shoal(host(), ...(typeof line === 'string' ? line.split(' ') : line));
    assert.equal(code, 1, stderr);
    return stderr;
  }

  before(async () => {
    await Promise.all([gitea.start(), formCluster(lab(), 1)]);
    shop = await gitea.createRepository('shop');
    writeFileSync(gitea.at('token'), `${gitea.token}\n`);
  });

  it('build a private repository over HTTPS, and each push after its webhook', async () => {
    await shop.push(shopFiles('shop'));
    const refused = await refusal(`stack deploy --git ${shop.https} --watch shop`);
    assert.match(refused, /the server needs credentials/);
    const output = await must(`stack deploy --git ${shop.https} --watch --git-credentials ${gitea.at('token')} shop`);
    assert.match(output, /may now build images.*Building image shop-web.*https:\/\/shop.test/s);
    assert.deepEqual([await pageOf(lab(), 'shop'), await pageOf(lab(), 'shop', 'banner')], ['1', 'Welcome']);
    await must('exec shop_db touch /data/orders');
    const database = await tasks('shop_db');

    await shop.addWebhook('shop');
    assert.equal((await push(shopRelease('2'))).State, 'succeeded');
    assert.deepEqual([await pageOf(lab(), 'shop'), await tasks('shop_db')], ['2', database]);
    assert.doesNotMatch(readFileSync(host().daemonLog, 'utf8'), new RegExp(gitea.token));
  });

  itInFull('restart only the service whose mounted file has changed, without a build, and keep ./data', async () => {
    const [web, database] = [await tasks('shop_web'), await tasks('shop_db')];
    assert.equal((await push({ 'README.md': 'Read me' })).State, 'unchanged');
    assert.equal(await tasks('shop_web'), web);
    assert.equal((await push({ 'banner.txt': 'Sale' })).State, 'succeeded');
    assert.doesNotMatch(await must('git logs shop'), /Building/);
    assert.deepEqual([await pageOf(lab(), 'shop', 'banner'), await tasks('shop_db')], ['Sale', database]);
    assert.equal(await must('exec shop_db ls /data'), 'orders\n');
  });

  itInFull('keep the site up if a commit does not build or does not start, and say why', async () => {
    assert.match((await push(shopRelease('3', 'RUN echo no widgets && false'))).Error, /the build failed/);
    assert.match(await must('git logs shop'), /^no widgets$/m);
    assert.match(
      (await push({ ...shopRelease('4', 'CMD ["false"]'), 'banner.txt': 'Closed' }, 'Crash')).Error,
      /exit code 1/,
    );
    assert.match(
      (await shoal(host(), 'status')).stdout,
      /Stack shop has failed to deploy commit \w+ by Alice Ünal: Crash/,
    );
    assert.deepEqual([await pageOf(lab(), 'shop'), await pageOf(lab(), 'shop', 'banner')], ['2', 'Sale']);
    assert.equal((await push(shopRelease('5'))).State, 'succeeded');
  });

  itInFull("build on another service's image by its name in the file, and again when that changes", async () => {
    const files = shopFiles('shop');
    const base = '  base: {build: base, image: team/base, deploy: {replicas: 0}}\n';
    const commit = (mark: string) => ({ 'base/Dockerfile': `FROM shoal/web:1\nRUN echo -n ${mark} >/www/cart` });
    await push({ ...commit('old'), 'compose.yaml': files['compose.yaml'] + base, 'web/Dockerfile': 'FROM team/base' });
    assert.equal(await pageOf(lab(), 'shop'), 'old');
    await push(commit('new'));
    assert.equal(await pageOf(lab(), 'shop'), 'new');
    await push({ ...files, ...shopRelease('5') });
  });

  itInFull("cannot build on another stack's image", async () => {
    const client = new Docker({ socketPath: host().apiSocket });
    const container = await client.createContainer({ Image: 'shoal/web:1', Labels: { 'shoal.build': 'bank' } });
    await container.commit({ repo: '127.0.0.1:1/bank', tag: '1' });
    await container.remove();
    const mixed = await push(shopRelease('9', 'COPY --from=127.0.0.1:1/bank:1 /www /taken'));
    assert.match(mixed.Error, /could read the images of other stacks/);
    await shop.push({ 'web/Dockerfile': 'FROM 127.0.0.1:1/bank:1' });
    assert.match(await refusal('git redeploy shop'), /the build failed: .*127\.0\.0\.1:1/);
    await shop.push(shopRelease('5'));
    await must('git redeploy shop');
  });

  itInFull('decrypt env files and secrets of SOPS, which reach no build context and no log', async () => {
    const recipient = await inspected('AgeRecipient');
    const encrypted = (name: string, text: string) => ({
      [`web/${name}`]: sops(['--encrypt', '--age', recipient], name, text),
    });
    const files = shopFiles('shop', 'env_file: web/app.env\n    secrets: [key]');
    const { State, Error: error } = await push({
      ...files,
      'compose.yaml': `${files['compose.yaml']}secrets: {key: {file: web/key.txt}}\n`,
      ...encrypted('app.env', 'GREETING=open-sesame\n'),
      ...encrypted('key.txt', 'skeleton-key'),
      ...shopRelease('6', 'COPY . /context'),
    });
    assert.equal(State, 'succeeded', error);
    const inWeb = (script: string) => shoalOutput(host(), 'exec', 'shop_web', 'sh', '-c', script);
    assert.equal(await inWeb('echo $GREETING; cat /run/secrets/key'), 'open-sesame\nskeleton-key');
    assert.equal(await inWeb('ls -A /context'), 'Dockerfile\napp.env\nkey.txt\nrelease\n');
    assert.doesNotMatch(await inWeb('cat /context/*'), /sesame|skeleton/);

    const quoting = await push({
      '.env': sops(['--encrypt', '--age', recipient], '.env', 'PORT=open-sesame\n'),
      ...shopFiles('shop', 'mem_limit: ${PORT}'),
    });
    assert.equal(quoting.State, 'failed');
    assert.doesNotMatch(await must('git logs shop'), /sesame/);
  });

  itInFull(
    'run in a container without mounts or credentials in its settings, and refuse a checkout above its size',
    async () => {
      const commit = await shop.push({ ...shopFiles('shop'), '.env': null, ...shopRelease('7', 'RUN sleep 5') });
      await eventually(async () => (await must('git logs shop')).includes('sleep 5'), 'the build runs');
      const [id = ''] = (await docker(host(), 'engine', 'ps', '-q', '--filter=name=git-')).stdout.split('\n');
      const [container] = JSON.parse((await docker(host(), 'engine', 'inspect', id)).stdout);
      assert.deepEqual([container.Mounts, container.HostConfig.CapAdd, container.Config.User], [[], [], '65534:65534']);
      assert.doesNotMatch(JSON.stringify(container), new RegExp(gitea.token));
      assert.match(
        (await docker(host(), 'engine', 'exec', id, 'sh', '-c', 'echo /work/*')).stdout,
        /^\/work\/repository\n$/,
      );
      assert.equal((await outcomeOf(host(), 'shop', commit)).State, 'succeeded');

      const copies = Array.from({ length: 130 }, (_, at) => [`large/${at}`, Buffer.alloc(4 * 1024 ** 2, 1)]);
      assert.match((await push(Object.fromEntries(copies))).Error, /the checkout is larger than the limit of 512 MiB/);
    },
  );

  itInFull(
    'generate a deploy key for SSH, pin the host key, and refuse another one until the owner accepts it',
    async () => {
      const blog = await gitea.createRepository('blog');
      await blog.push({ 'compose.yaml': 'services: {web: {image: "shoal/web:1"}}' });
      const deploy = `stack deploy --git ${blog.ssh}#main --watch blog`;
      const refused = await refusal(deploy);
      await blog.addDeployKey(/Permission denied.*deploy key:\n(.*?)\n/s.exec(refused)?.[1] ?? assert.fail(refused));
      await must(deploy);
      const fingerprint = (await run('ssh-keygen', ['-l', '-f', gitea.at('host-key.pub')])).split(' ')[1]!;
      assert.ok((await inspected('HostKeys', 'blog')).includes(fingerprint));

      await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', gitea.at('unknown')]);
      assert.match(
        await refusal(`git redeploy --git-credentials ${gitea.at('unknown')} blog`),
        /--git-credentials "" blog/,
      );
      await shoalOutput(host(), 'git', 'redeploy', '--git-credentials', '', 'blog');

      await gitea.stop();
      for (const name of ['host-key', 'host-key.pub']) rmSync(gitea.at(name));
      await gitea.start();
      const changed = await refusal('git redeploy blog');
      assert.match(changed, /the server's host key has changed to SHA256:/);
      await shoalOutput(host(), ...argumentsIn(changed, 'git redeploy --reset'));
      assert.ok(!(await inspected('HostKeys', 'blog')).includes(fingerprint));
    },
  );
});
