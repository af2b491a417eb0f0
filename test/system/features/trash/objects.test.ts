import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { deployment_bytes_max } from '../../../../src/features/stacks/limits.js';
import { trashLimits } from '../../../../src/features/trash/change-checks.js';
import { findUnusedImages } from '../../../../src/manager/images/needed-images.js';
import { stackLabel } from '../../../../src/model/service/stack-label.js';
import { trash_ms } from '../../../../src/model/trash.js';
import { encodeTransaction } from '../../../../src/store/transaction-codec.js';
import { cli } from '../../../helpers/cli.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';
import { rememberStack } from '../../../helpers/deployments/stack-history.js';
import { commandIn } from '../../../helpers/suggested-commands.js';

describe('the trash', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  /** The removal of a network waits until its tasks have stopped. */
  const run = async (line: string) => {
    const command = cluster.change(line, 3);
    while (await Promise.race([command.then(() => false), sleep(20, true)])) cluster.pass(1);
    return command;
  };
  const deploy = (password: string, more = 'web: {image: web, ports: ["80"], configs: [site]}') => {
    writeFileSync(join(cluster.api.folder, 'password'), password);
    const text = `
      services: {db: {image: db, volumes: ["data:/data"], secrets: [password]}, ${more}}
      volumes: {data: {}}
      secrets: {password: {file: password}}
      configs: {site: {file: password}}`;
    return cluster.change(`${cluster.deployment(text)} -d --prune --accept-data-loss`, 20);
  };
  const entries = async () => (await run('trash ls --format {{.Kind}}:{{.Name}}')).split('\n').slice(0, -1);
  const running = () =>
    [...cluster.store.list('Task')]
      .filter(({ Status }) => Status?.State === 'running')
      .map(({ ServiceName }) => ServiceName)
      .sort();
  const secret = (name: string) => String(cluster.store.byName('Secret', name)?.Spec?.Data);
  const createSecret = (Name: string, text: string) =>
    cluster.api.call('POST', '/secrets/create', { Name, Data: btoa(text) });
  const refusalOf = async (line: string) => {
    const { code, err } = await cluster.shoal(line);
    assert.equal(code, 1);
    return err;
  };
  const followAdvice = async (message: string) => {
    for (const line of commandIn(message).split(' && ')) await run(line.replace('shoal ', ''));
  };
  const asToken = async (Role: string, Stack: string) => {
    const { body } = await cluster.api.call('POST', '/shoal/tokens/create', { Name: `${Role}${Stack}`, Role, Stack });
    assert.ok(body.Token, body.message);
    const headers = { Authorization: `Bearer ${body.Token}` };
    return (method: string, path = '') => cluster.api.call(method, `/shoal/trash${path}`, undefined, headers);
  };

  it('says nothing of a volume that a restored service had given up before', async () => {
    for (const volume of ['wrong', 'data']) {
      const text = `{services: {db: {image: db, volumes: ["${volume}:/data"]}}, volumes: {${volume}: {}}}`;
      await cluster.change(`${cluster.deployment(text)} -d --accept-data-loss`, 20);
    }
    await run('stack rm shop');
    assert.equal(await cluster.change('trash restore shop'), 'Restored stack shop\n');
  });

  it('has a removed stack as one entry, which runs again on its data, with its secrets, ports and history', async () => {
    await deploy('first');
    await deploy('second');
    const nodeOfData = () => [...cluster.store.list('Task')].findLast((one) => one.ServiceName === 'shop_db')!.NodeID;
    const portOfSite = () => cluster.store.byName('Service', 'shop_web')!.Endpoint!.Ports[0]!.PublishedPort;
    const history = () => [...cluster.store.list('Deployment')].map((one) => [one.Number, one.CreatedAt]);
    const state = () => [nodeOfData(), portOfSite(), running(), history()];
    const [before, assertSameStack] = [state(), rememberStack(cluster)];
    await run('stack rm shop');
    assert.deepEqual([await entries(), running(), cluster.store.count('Secret')], [['stack:shop'], [], 0]);
    assert.doesNotMatch(JSON.stringify(await cluster.api.call('GET', '/shoal/trash')), /second|c2Vjb25k/);

    assert.equal(await cluster.change('trash restore shop'), 'Restored stack shop\n');
    assert.deepEqual([state(), await entries()], [before, []]);
    assertSameStack();
    assert.doesNotMatch(await deploy('second'), /Updating|Creating/);
    await cluster.change('stack rollback -d shop');
    assert.equal(secret('shop_password'), 'first');
  });

  it("has a stack that Docker's client has removed object by object, but not what was removed from it earlier", async () => {
    await deploy('first', 'old: {image: web}, pruned: {image: web}, web: {image: web}');
    await cluster.api.call('DELETE', '/services/shop_old');
    cluster.clock.skip(3_600_000);
    await deploy('first', 'web: {image: web}');
    await Promise.all(['db', 'web'].map((key) => cluster.api.call('DELETE', `/services/shop_${key}`)));
    cluster.pass(3);
    for (const path of ['secrets/shop_password', 'networks/shop_default'])
      assert.equal((await cluster.api.call('DELETE', `/${path}`)).status, 204);
    assert.deepEqual(await entries(), ['stack:shop', 'service:shop_pruned', 'service:shop_old']);
    await cluster.change('trash restore shop');
    assert.deepEqual(running(), ['shop_db', 'shop_web']);
    await cluster.change('trash restore shop_old');
    assert.deepEqual(running(), ['shop_db', 'shop_old', 'shop_web']);
  });

  it('leaves the name of a stack free, and says how to exchange the new stack for the removed one', async () => {
    await deploy('first');
    await run('stack rm shop');
    await deploy('second');
    await followAdvice(await refusalOf('trash restore shop'));
    assert.deepEqual([secret('shop_password'), await entries()], ['first', ['stack:shop']]);
    await run('stack rm shop');
    await run('trash restore shop_db');
    assert.equal(secret('shop_password'), 'first');
  });

  it('says how to exchange a secret that a service uses for the removed one of its name', async () => {
    await createSecret('key', 'first');
    await run('secret rm key');
    await createSecret('key', 'second');
    await run('service create -d --name web --secret key web');
    await followAdvice(await refusalOf('trash restore key'));
    assert.deepEqual([secret('key'), await entries()], ['first', ['secret:key']]);
  });

  it('restores a service with the removed objects that it needs, or with their successors', async () => {
    for (const name of ['key', 'token']) await createSecret(name, 'first');
    await run('network create -d overlay net');
    await run('service create -d --name web --secret key --secret token --network net web');
    for (const line of ['service rm web', 'secret rm key token', 'network rm net', 'trash empty token'])
      await run(line);
    assert.match(await refusalOf('trash restore web'), /needs the secret token, which is neither/);
    await createSecret('token', 'second');
    assert.match(await run('trash restore web'), /secret key was restored too.*network net was restored too/s);
    assert.deepEqual([running(), secret('key'), secret('token'), await entries()], [['web'], 'first', 'second', []]);
  });

  it("restores a stack whose configs are larger than an entry of Raft's log", async () => {
    await deploy('first');
    const [Labels, Data] = [{ [stackLabel]: 'shop' }, Buffer.alloc(450_000).toString('base64')];
    for (let at = 0; at < 40; at++) await cluster.api.call('POST', '/configs/create', { Name: `c${at}`, Labels, Data });
    await run('stack rm shop');
    const { proposer } = cluster.api.backend;
    const propose = proposer.propose.bind(proposer);
    proposer.propose = (transaction) => {
      assert.ok(encodeTransaction(transaction).length < deployment_bytes_max);
      return propose(transaction);
    };
    await cluster.change('trash restore shop');
    assert.deepEqual([cluster.store.count('Config'), running(), await entries()], [41, ['shop_db', 'shop_web'], []]);
  });

  it('asks for an ID if entries of different kinds have the name, and deletes no stack for the name of a part', async () => {
    await deploy('first');
    await createSecret('shop', 'x');
    await run('secret rm shop');
    await run('stack rm shop');
    const [, id] = /(\w+): secret, removed/.exec(await refusalOf('trash restore shop'))!;
    assert.equal(await run(`trash restore ${id!.slice(0, 12)}`), 'Restored secret shop\n');
    await followAdvice(await refusalOf('trash empty shop_password'));
    assert.equal(cluster.store.count('TrashedObject'), 0);
    await followAdvice(await refusalOf('trash restore shop'));
  });

  it("shows a stack's token only its own part, and lets a viewer change nothing", async () => {
    await deploy('first');
    await createSecret('key', 'x');
    await run('secret rm key');
    await run('stack rm shop');
    const [other, viewer, own] = [
      await asToken('operate', 'bank'),
      await asToken('view', 'shop'),
      await asToken('operate', 'shop'),
    ];
    for (const method of ['GET', 'DELETE']) assert.deepEqual((await other(method)).body, { Entries: [] });
    assert.equal((await other('POST', '/shop/restore')).status, 404);
    assert.deepEqual(
      (await viewer('GET')).body.Entries.map(({ Name }: { Name: string }) => Name),
      ['shop'],
    );
    for (const answer of [await viewer('DELETE'), await viewer('POST', '/shop/restore')])
      assert.equal(answer.status, 403);
    const { status, body } = await own('POST', '/shop/restore');
    assert.equal(status, 200, body.message);
    await own('DELETE');
    assert.deepEqual(await entries(), ['secret:key']);
  });

  it('has a removed receiver with its signing key, which only admins see', async () => {
    writeFileSync(join(cluster.api.folder, 'url'), 'https://hooks.test/ops');
    const add = () => run(`notify add --format webhook --url-file ${cluster.api.folder}/url ops`);
    const key = () => cluster.store.byName('Receiver', 'ops')?.Spec?.SigningKey;
    await add();
    const first = key();
    await run('notify rm ops');
    const operator = await asToken('operate', '');
    for (const method of ['GET', 'DELETE']) assert.deepEqual((await operator(method)).body, { Entries: [] });
    assert.deepEqual(await entries(), ['receiver:ops']);
    await add();
    assert.notEqual(key(), first);
    await followAdvice(await refusalOf('trash restore ops'));
    assert.equal(key(), first);
  });

  it("refuses a plugin's volume without a name, which it could not take", async () => {
    const create = 'service create -d --name db --mount target=/data,volume-driver=rexray';
    assert.match(await refusalOf(`${create} db`), /deleted with each task.*unpinned=\/data.*give the mount a source/s);
    await run(`${create} --label shoal.volume.unpinned=/data db`);
    await run(`${create.replace('db', 'named')},source=data db`);
  });

  it('does not give a token what only an admin may give a service', async () => {
    await run(
      'service create -d --name shop_web -l com.docker.stack.namespace=shop --mount type=bind,src=/,dst=/host web',
    );
    await run('service rm --accept-data-loss shop_web');
    const own = await asToken('operate', 'shop');
    assert.match((await own('POST', '/shop/restore')).body.message, /needs the role admin/);
    await run('trash restore shop');
  });

  it('asks at a terminal before it is emptied', async () => {
    await createSecret('key', 'x');
    await run('secret rm key');
    const type = (input: string) =>
      cli({ host: `unix://${cluster.api.socket}` }, ['trash', 'empty'], { input, isTyped: true });
    assert.match((await type('\n')).err, /^Delete everything in the trash permanently\?.*Nothing was deleted/);
    assert.deepEqual(await entries(), ['secret:key']);
    assert.equal((await type('y\n')).out, 'Deleted secret key\n');
  });

  it('refuses new objects while it is too large, until the suggested commands have made room', async () => {
    const ID = 'large';
    const TrashedObject = { ID, SizeBytes: trashLimits.MiB * 2 ** 20 + 1, Config: { ID, Spec: { Name: ID } } };
    await run('service create -d --name old web');
    cluster.api.backend.commit({
      Operations: [{ Action: 'create', TrashedObject }],
      Time: new Date(cluster.clock.now()).toISOString(),
    });
    await run('service rm old');
    await run('trash restore old');
    const refusal = await refusalOf('service create -d --name web web');
    await followAdvice(refusal);
    await run(commandIn(refusal, 'trash empty').replace('shoal ', '').replace('NAME', ID));
    await run('service create -d --name web web');
  });

  it('keeps an entry and its image for seven days, also under a new leader', async () => {
    await run('service create -d --name web --no-resolve-image built:1');
    await run('service rm web');
    const unused = () => findUnusedImages(cluster.store, ['built:1']).Names;
    cluster.clock.skip(trash_ms - 60_000);
    cluster.changeLeader();
    assert.deepEqual([await entries(), unused()], [['service:web'], []]);
    cluster.pass(60);
    assert.deepEqual([await entries(), unused()], [[], ['built:1']]);
  });
});
