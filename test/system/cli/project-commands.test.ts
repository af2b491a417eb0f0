import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { join, resolve } from 'node:path';
import { splitWords } from '../../../src/model/shell-words.js';
import { type CliResult, cli } from '../../helpers/cli.js';
import { StackCluster } from '../../helpers/deployments/stack-cluster.js';
import { containerOf, ExecCluster } from '../../helpers/exec-cluster.js';
import { startFakeDaemon } from '../../helpers/fake-daemon.js';
import { useProjects } from '../../helpers/project-directory.js';
import { argumentsIn } from '../../helpers/suggested-commands.js';
import { tokenClient } from '../../helpers/token-client.js';

describe('within a Compose project', () => {
  const start = process.cwd();
  afterEach(() => process.chdir(start));
  const newProject = useProjects();
  const web = (more = '') => `services: {web: {image: "web:1", ${more}}}`;
  /** Changes to a new directory named `shop`. */
  const enter = (files: Record<string, string>) => {
    const project = newProject(Object.fromEntries(Object.entries(files).map(([name, text]) => [`shop/${name}`, text])));
    process.chdir(join(project.path, 'shop'));
    return project;
  };
  const machine = { folder: '/', env: { PATH: process.env.PATH! } };

  describe('shoal deploy', () => {
    let cluster: StackCluster;
    beforeEach(async () => {
      cluster = await new StackCluster(1).start();
    });
    afterEach(() => cluster.api.stop());
    const onSleep = () => cluster.live(1);
    const shoal = (...args: string[]) => cli(cluster, args, { ...machine, onSleep });
    const succeed = async (...args: string[]) => {
      const result = await shoal(...args);
      assert.equal(result.code, 0, result.err);
      return result;
    };
    const refused = async (reason: RegExp) => {
      const before = cluster.services();
      const result = await shoal('deploy');
      assert.match(result.err, reason);
      assert.deepEqual([result.code, cluster.services()], [1, before]);
      return result;
    };
    const follow = ({ err }: CliResult, advice: string) =>
      succeed('deploy', '-d', ...splitWords(new RegExp(`${advice}, add: (.*)`).exec(err)![1]!));
    const userOfWeb = () => cluster.services()[0]!.Spec!.TaskTemplate!.ContainerSpec!.User;

    it('names its cluster and files from a subdirectory, as ps does, and ends with the published ports', async () => {
      enter({ 'compose.yml': web('ports: ["8080:80", "127.0.0.1:5432:5432"]'), 'src/main.py': '' });
      process.chdir('src');
      const heading = `Using cluster ${cluster.host}, stack shop (../compose.yml)\n`;
      const { out, err } = await succeed('deploy');
      assert.ok(err.startsWith(heading), err);
      assert.match(
        out,
        /shoal.http.host: YOUR-DOMAIN\nshop_web: http:\/\/\S+:8080\nshop_web: tcp:\/\/127.0.0.1:5432 \(only from the nodes themselves\)\n$/,
      );
      for (const operands of [[], ['web'], ['shop_web']])
        assert.deepEqual(await shoal('ps', '--format', '{{.Name}}', ...operands), {
          code: 0,
          out: 'shop_web.1\n',
          err: heading,
        });
      const idPrefix = cluster.services()[0]!.ID.slice(0, 2);
      assert.match((await shoal('logs', idPrefix)).err, /no such service: ..\nStack shop has these services: shop_web/);
      for (const kind of ['replica', 'project-service'])
        assert.equal((await shoal('__names', kind)).out, 'shop_web\nweb\n');
      enter({ 'README.md': '' });
      await refused(/^no compose.yaml .* use --file/);
      for (const args of [['-p', 'shop'], ['shop_web']]) assert.match((await succeed('ps', ...args)).out, /shop_web.1/);
    });

    it("ends with each route and its certificate, also with a stack's token", async () => {
      enter({
        'compose.yml': web(
          'deploy: {labels: {shoal.http.host: shop.localhost, shoal.http.port: "80", shoal.http.path: /api}}',
        ),
      });
      const { body } = await cluster.api.call('POST', '/shoal/tokens/create', {
        Name: 'ci',
        Role: 'operate',
        Stack: 'shop',
      });
      const client = await tokenClient(cluster.api, body.Token);
      const withToken = (args: string[]) => cli(client, args, { ...machine, ...client, onSleep });
      const { out, err } = await withToken(['deploy']);
      assert.match(
        out,
        /^shop_web: https:\/\/shop.localhost\/api \(certificate valid until 20\d\d-\d\d-\d\d\)$/m,
        out + err,
      );
      assert.match((await withToken(argumentsIn(out, 'certificate'))).out, /BEGIN CERTIFICATE/);
      assert.match((await withToken(['ps', 'web'])).out, /shop_web.1/);
    });

    for (const flags of [[], ['--detach']])
      it(`warns of the hostnames that a deployment drops${flags.map((flag) => `, with ${flag}`)}`, async () => {
        enter({ 'compose.yml': web() });
        const deploy = async (label: string) => {
          writeFileSync('compose.yml', web(`deploy: {labels: {${label}}}, expose: [80]`));
          return (await succeed('deploy', ...flags)).err;
        };
        const hosts = (names: string) => `shoal.http.host: "${names}", shoal.http.port: "80"`;
        const right = hosts('a.localhost,b.localhost');
        await deploy(right);
        assert.match(
          await deploy(hosts('a.localhost,c.localhost')),
          /no longer serves b.localhost.\n.*deploy again.\n$/,
        );
        assert.match(await deploy(''), /no longer serves a.localhost, c.localhost.\n/);
        assert.doesNotMatch(await deploy(right), /no longer/);
      });

    it('refuses to replace a served hostname with one that leads elsewhere, but renames in two steps', async () => {
      enter({ 'compose.yml': web() });
      const setHosts = (names: string) =>
        writeFileSync('compose.yml', web(`deploy: {labels: {shoal.http.host: "${names}", shoal.http.port: "80"}}`));
      setHosts('a.localhost');
      await succeed('deploy', '-d');
      setHosts('127.0.0.9'); // resolves without a DNS server
      assert.match((await succeed('deploy', '--dry-run')).err, /Warning: .* would stop serving a.localhost/);
      await refused(/would stop serving a.localhost, .* 127.0.0.9 to the cluster. Nothing was changed/);
      for (const names of ['a.localhost,127.0.0.9', '127.0.0.9']) {
        setHosts(names);
        await succeed('deploy', '-d');
      }
    });

    it('quotes a suggested path in a way that cmd.exe understands too', async () => {
      enter({ 'compose.yml': web(), 'my prod.yml': web() });
      await succeed('deploy', '-d', '-f', 'my prod.yml');
      await follow(await refused(/as before, add: --file "my prod.yml"\n/), 'as before');
    });

    it('says to stop publishing port 80, before and after a hostname is added', async () => {
      const advice = /remove port 80 from "ports:".*shoal.http.port: "3000"/;
      const labels = 'deploy: {labels: {shoal.http.host: shop.localhost, shoal.http.port: "3000"}}';
      enter({ 'compose.yml': web('ports: ["80:3000", "443:443/udp"]') });
      assert.match((await succeed('deploy')).out, advice);
      writeFileSync('compose.yml', web(`ports: ["80:3000"], ${labels}`));
      assert.match((await succeed('deploy')).out, advice);
      assert.match(
        (await shoal('status')).out,
        /Remove port 80 from "ports:" in the Compose file of stack shop.*shoal service update --publish-rm 3000 shop_web/s,
      );
      writeFileSync('compose.yml', web(labels));
      assert.doesNotMatch((await succeed('deploy')).out, /publishes/);
    });

    it("is suggested for Compose's up, as the stack commands are for its other commands", async () => {
      enter({ 'compose.yml': web() });
      const equivalents = {
        up: 'deploy',
        compose: 'service restart',
        start: 'stack start',
        restart: 'stack restart',
        stop: 'stack stop',
        down: 'stack rm',
      };
      for (const [word, command] of Object.entries(equivalents)) {
        const { err } = await shoal(word, '-d');
        assert.match(err, /^shoal: unknown command: shoal \w+\n\nTo /);
        await succeed(...argumentsIn(err.replaceAll('STACK', 'shop').replace('SERVICE', 'shop_web'), command));
        cluster.settle();
      }
    });

    it('prints no URL in a dry run, or for a stopped stack', async () => {
      enter({ 'compose.yml': web('ports: ["8080:80"]') });
      assert.doesNotMatch((await succeed('deploy', '--dry-run')).out, /http:/);
      assert.deepEqual(cluster.services(), []);
      await succeed('deploy');
      await succeed('stack', 'stop', 'shop');
      assert.match((await succeed('deploy')).out, /shoal stack start 'shop'\n$/);
    });

    it('merges the override file with a warning', async () => {
      enter({ 'compose.yml': web(), 'compose.override.yml': web('user: dev, ports: ["127.0.0.1:81:80"]') });
      assert.match((await succeed('deploy', '-d')).err, /Warning: compose.override.yml may be meant for development/);
      assert.equal(userOfWeb(), 'dev');
    });

    it('publishes the ports of an override file only once that was named', async () => {
      enter({ 'compose.yml': web(), 'compose.override.yml': web('user: dev, ports: [5432]') });
      const refusal = await refused(/would publish ports of web on every node/);
      await follow(refusal, 'without it');
      assert.equal(userOfWeb(), '');
      await refused(/was deployed with compose.yml, but would now get compose.yml, compose.override.yml/);
      await follow(refusal, 'with it');
      await succeed('deploy', '-d');
      assert.equal(userOfWeb(), 'dev');
    });

    it('does not drop the files with which the stack was deployed, or rolled back', async () => {
      enter({ 'compose.yml': web(), 'my prod.yml': web('user: $WHO'), 'prod.env': 'WHO=prod' });
      await succeed(
        'stack',
        'deploy',
        '-c',
        'compose.yml',
        '-c',
        'my prod.yml',
        '--env-file',
        resolve('prod.env'),
        'shop',
      );
      const reason = /was deployed with compose.yml, my prod.yml, prod.env, but would now get compose.yml\./;
      const refusal = await refused(reason);
      const forgotten = await shoal('deploy', '-f', 'compose.yml', '-f', 'my prod.yml');
      assert.match(forgotten.err, /as before, add: --env-file prod.env\n/);
      assert.match((await follow(refusal, 'as before')).out, /shop_web is up to date/);
      await follow(refusal, 'switch files');
      await succeed('deploy');
      assert.equal(userOfWeb(), '');
      await succeed('stack', 'rollback', 'shop');
      await refused(reason);
    });

    it('updates a stack from another clone, but not from another project in a directory of the same name', async () => {
      const enterClone = (remote: string, user: string) => {
        enter({ 'compose.yml': web(`user: ${user}`) }).track();
        execFileSync('git', ['remote', 'add', 'origin', remote]);
      };
      enterClone('git@example.com:acme/shop.git', 'first');
      await succeed('deploy', '-d');
      enterClone('https://ci:password@example.com/acme/shop', 'second');
      await succeed('deploy', '-d');
      enter({ 'compose.yml': web() });
      await refused(/may belong to another project/);
      enterClone('git@example.com:other/shop.git', 'third');
      await follow(await refused(/stack shop was deployed from .*shop, so it may/), 'existing stack');
      assert.equal(userOfWeb(), 'third');
    });

    it('leaves a stack of unknown origin alone until its files are named', async () => {
      await succeed(
        'service',
        'create',
        '-d',
        '--name',
        'shop_blog',
        '-l',
        'com.docker.stack.namespace=shop',
        'blog:1',
      );
      enter({ 'compose.yml': web() });
      await refused(/has services that this project lacks \(shop_blog\)/);
      enter({ 'compose.yml': `name: shop\n${web()}`, 'compose.override.yml': web() });
      await refused(/would apply to a running stack/);
      enter({ 'compose.yml': `name: shop\n${web()}` });
      await follow(await refused(/does not say which files/), 'only one');
      await succeed('deploy', '-d');
    });

    it("does not fall back to the directory's name if the variable in name is not set", async () => {
      enter({ 'compose.yml': `name: $UNSET\n${web()}` });
      await refused(/name "\$UNSET" must result in at least one letter/);
    });

    it('reads standard input if the stack is named', async () => {
      const piped = (...args: string[]) => cli(cluster, ['deploy', '-d', '-f', '-', ...args], { input: web() });
      assert.match((await piped()).err, /name the stack with --project-name/);
      assert.match((await piped('--project-name', 'piped')).out, /Creating service piped_web/);
    });

    it('sends nothing to a Docker Engine', async () => {
      enter({ 'compose.yml': web('build: .') });
      const engine = await startFakeDaemon({
        'GET /_ping': (_: unknown, response: ServerResponse) =>
          void response.setHeader('Server', 'Docker/28.2.2 (linux)').end('OK'),
      });
      const { err } = await cli(engine, ['deploy'], machine).finally(() => engine.close());
      assert.match(err, /not a Shoal cluster.*shoal swarm init ssh:/s);
      assert.deepEqual(
        engine.requests.map(({ path }) => path),
        ['/_ping'],
      );
    });
  });

  describe('the name of a service', () => {
    let cluster: ExecCluster;
    before(async () => {
      cluster = await new ExecCluster().start();
      await cluster.addService('shop_web', { one: {}, two: { Slot: 2 } });
      await cluster.addService('shop_web--v2', { dotted: {} });
      await cluster.addService('shop_db', { own: {} });
      await cluster.addService('db', { shared: {} });
    });
    after(() => cluster.api.stop());
    const reach = async (reference: string, task: string) => {
      const { code, err } = await cluster.exec([reference, 'true'], machine);
      assert.deepEqual([code, cluster.created.at(-1).container], [0, containerOf(task)], err);
      return err;
    };

    it("may lack the stack's prefix, unless another service has that name", async () => {
      enter({ 'compose.yml': web('user: "$UNSET", unknown: key') });
      assert.match(await reach('web', 'one'), /^Using cluster \S+, service shop_web\n$/);
      await reach('web.2', 'two');
      await reach('web.v2.1', 'dotted');
      await reach('two', 'two');
      assert.equal(await reach('shop_db', 'own'), '');
      assert.match(await reach('db', 'shared'), /not this project's shop_db/);
    });

    it('works in full beside a broken Compose file', async () => {
      enter({ 'compose.yml': 'services: [' });
      assert.equal(await reach('shop_db', 'own'), '');
      assert.match(
        (await cluster.exec(['web'], machine)).err,
        /not available: yaml: line 1.*no such service or task: web/s,
      );
    });
  });
});
