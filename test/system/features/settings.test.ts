import assert from 'node:assert/strict';
import { cli } from '../../helpers/cli.js';
import { ReleasingCluster } from '../../helpers/deployments/releasing-cluster.js';
import { app } from '../../helpers/image-updates/following-cluster.js';
import { argumentsIn } from '../../helpers/suggested-commands.js';

describe("the cluster's settings", () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
    cluster.push('1');
  });
  afterEach(() => cluster.api.stop());
  const create = (name: string, flags = '') => cluster.run(`service create -d --name ${name} ${flags} ${app}:1`);
  const site = '--http-host shop.internal --http-port 80';
  const settingValue = async (name: string) => {
    const rows = (await cluster.run('swarm settings --format json')).trim().split('\n');
    return rows.map((line) => JSON.parse(line)).find(({ Name }) => Name === name).Value;
  };
  /** Expects a refusal that changes nothing, and runs the command that it suggests. */
  async function confirm(args: string[], preparation: RegExp) {
    const before = cluster.store.cluster();
    const { err } = await cli(cluster, ['swarm', 'update', ...args]);
    assert.match(err, preparation);
    assert.equal(cluster.store.cluster(), before);
    const confirmed = await cli(cluster, argumentsIn(err, 'swarm update'));
    assert.equal(confirmed.code, 0, confirmed.err);
  }

  it('are listed with their value, its source and the default', async () => {
    await cluster.run('swarm update --log-rotation off');
    const out = await cluster.run('swarm settings');
    assert.match(out, /^connection-hold +2m +default +2m$/m);
    assert.match(out, /^log-rotation +off +flag +on$/m);
  });

  it('need no confirmation while nothing depends on them', async () => {
    await cluster.run('swarm update --http-proxy-subnet off --http-internal-dns off --volume-on-loss start-empty');
    assert.equal(await settingValue('http-proxy-subnet'), 'off');
  });

  it('change the subnet of the proxy only when confirmed, also back to the default', async () => {
    await create('web', site);
    await confirm(['--http-proxy-subnet', 'off'], /was not changed.*trusted proxies, add the nodes' addresses/);
    assert.equal(await settingValue('http-proxy-subnet'), 'off');
    await confirm(['--http-proxy-subnet', ''], /trusted proxies, add 10\.253\.83\.0\/24/);
    assert.equal(await settingValue('http-proxy-subnet'), '10.253.83.0/24');
  });

  it('never give the proxy the subnet of a network', async () => {
    await cluster.run('network create -d overlay --subnet 192.168.83.0/24 taken');
    const { err } = await cluster.shoal('swarm update --http-proxy-subnet 192.168.83.0/24 --confirm http-proxy-subnet');
    assert.match(err, /was not changed.*network taken/);
  });

  it('change how containers reach a route with an allow list only when confirmed', async () => {
    await create('web', `${site} --http-allow 192.0.2.0/24`);
    await confirm(['--http-internal-dns', 'off'], /by external DNS/);
    await confirm(['--http-internal-dns', 'on'], /IP allow lists/);
  });

  it('give up the data that tasks wait for only when confirmed', async () => {
    await create('db', '--mount source=files,target=/files');
    const [task] = cluster.store.list('Task');
    await cluster.run(`node update --availability drain ${task!.NodeID}`);
    await confirm(['--volume-on-loss', 'start-empty'], /Tasks of db wait for their data/);
  });

  it('set a timeout that a backup would exceed only when confirmed', async () => {
    await create('photos');
    const at = (hours: number) => new Date(cluster.clock.now() + hours * 3_600_000).toISOString();
    const VolumeBackup = { ID: 'b', ServiceName: 'photos', LastGood: { StartedAt: at(-3), EndedAt: at(0) } };
    cluster.api.backend.commit({ Operations: [{ Action: 'create', VolumeBackup }] });
    await cluster.run('swarm update --volume-backup-timeout 4h');
    await confirm(['--volume-backup-timeout', '2h'], /photos has taken 3 h/);
  });

  it('refuse to confirm what is no setting', async () => {
    assert.match((await cluster.shoal('swarm update --confirm firewall')).err, /cannot confirm "firewall"/);
  });
});
