import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { onHost } from '../helpers/host-firewalls.js';
import {
  api,
  docker,
  formCluster,
  getFromClient,
  relaxedHeartbeat,
  shoal,
  shoalOutput,
  useTestLab,
} from '../helpers/lab.js';
import { receiverURL, useLabReceiver } from '../helpers/notifications/lab-receiver.js';
import { converged } from '../helpers/service.js';
import { diskOf, fillScript, statusShows } from '../helpers/small-server.js';
import { argumentsIn } from '../helpers/suggested-commands.js';

describe('the only manager, on a disk that fills up', function () {
  this.timeout(300_000);
  const lab = useTestLab(2, {
    disks: true,
    daemonFlags: ['--metrics-addr', '127.0.0.1:9323', '--dashboard-addr', '127.0.0.1:8443'],
  });
  const receivedAt = useLabReceiver(lab);
  const alerts = (text: RegExp) =>
    eventually(() => receivedAt('/hook').some(({ body }) => text.test(body)), `an alert with ${text}`);
  let token: string;
  const [manager, worker] = [() => lab().host('1'), () => lab().host('2')];
  const disk = () => diskOf(manager());
  const serves = (host: Host, port: number) =>
    eventually(async () => ((await getFromClient(lab(), host.address, port)) ? undefined : `no response at ${port}`));
  const containerOf = async (host: Host, name: string) =>
    (await docker(host, 'engine', 'ps', '-q', '-f', `name=${name}`)).stdout.trim();
  let configs = 0;
  const createConfig = () =>
    api<{ message?: string }>(manager(), 'POST', '/configs/create', {
      Name: `config${++configs}`,
      Data: Buffer.alloc(400_000, 'x').toString('base64'),
    });

  before(async () => {
    await formCluster(lab(), 1);
    for (const [name, role, port] of [
      ['site', 'manager', 8080],
      ['hog', 'manager', 8081],
      ['remote', 'worker', 8082],
    ] as const) {
      const flags = ['--name', name, '--constraint', `node.role==${role}`, '-p', `${port}:80`];
      await shoalOutput(manager(), 'service', 'create', '--detach', ...flags, 'shoal/web:1');
      await converged(manager(), name, 1);
    }
    await shoalOutput(manager(), 'notify', 'add', 'hook', '--format', 'webhook', '--url', `${receiverURL}/hook`);
    token = (await shoalOutput(manager(), 'token', 'create', '--role', 'view', 'viewer')).trim();
  });

  it('names the largest consumers, and restarts its tasks after a power cut, with 160 MiB free', async () => {
    await onHost(
      manager(),
      `fallocate -l $(($(df -m --output=avail ${disk()} | tail -1) - 160))M ${disk()}/filler; sync -f ${disk()}`,
    );
    await statusShows(manager(), /Largest consumers: host directories and other files \(1\d.*GiB\)/);
    await alerts(/node-disk-low.*Largest consumers/);
    await manager().crash();
    await manager().start();
    await serves(manager(), 8080);
    await converged(manager(), 'hog', 1);
  });

  it('leaves the worker to restart its tasks when no space is left, and recovers by the removal of a service', async () => {
    const leased = ['--name', 'leased', '--at-most-one', '--constraint', 'node.role==worker'];
    await shoalOutput(manager(), 'service', 'create', ...leased, 'shoal/web:1');
    const holder = await containerOf(worker(), 'leased');
    const hog = await containerOf(manager(), 'hog');
    await docker(manager(), 'engine', 'exec', hog, 'sh', '-c', 'head -c 100000000 /dev/zero >/large');
    await manager().exec(['sh', '-c', fillScript(disk())]);
    while ((await createConfig()).status === 201);
    assert.ok(configs > 10, `the reserve has taken ${configs} configs`);
    await statusShows(manager(), /The disk of this manager is full/);
    const { stdout } = await shoal(manager(), 'status');
    assert.match((await shoal(manager(), ...argumentsIn(stdout, 'system df'))).stdout, /^node1 /m);
    assert.match((await shoal(manager(), 'doctor')).stdout, /A disk of node1 is nearly full/);
    assert.match(await onHost(manager(), 'curl -sS http://127.0.0.1:9323/metrics'), /^shoal_node_disk_low.* 1$/m);
    const dashboard = `curl -ksN -m 5 -H 'Authorization: Bearer ${token}' https://127.0.0.1:8443/shoal/live || true`;
    assert.match(await onHost(manager(), dashboard), /manager-disk-full/);
    await alerts(/manager-disk-full/);

    await docker(worker(), 'engine', 'kill', await containerOf(worker(), 'remote'));
    await eventually(async () => ((await containerOf(worker(), 'remote')) ? undefined : 'not restarted'));
    await serves(worker(), 8082);
    await serves(manager(), 8080);

    await shoalOutput(manager(), 'system', 'prune', '--force');
    await shoalOutput(manager(), 'service', 'rm', 'hog');
    await eventually(async () => {
      const free_MiB = Number(await onHost(manager(), `stat -f -c %f ${disk()}`)) / 256;
      return free_MiB > 50 ? undefined : `${free_MiB} MiB are free`;
    });
    await eventually(async () => (await createConfig()).body.message);
    await converged(manager(), 'remote', 1);
    assert.equal(await containerOf(worker(), 'leased'), holder);
  });
});

const allClear = /Nothing needs your attention$/m;

for (const [flag, statusAfterMove] of [
  ['--advertise-addr', allClear],
  ['--listen-addr', /1 of 1 \w+ up.*has lost the address of its cluster port/s],
] as const)
  describe(`a single server with a given ${flag}`, function () {
    this.timeout(180_000);
    const uplink = 'br-ex';
    const lab = useTestLab(1, { uplink });

    it('serves at a new address, and returns to the given one when that is back', async () => {
      const host = lab().host('1');
      await shoalOutput(host, 'swarm', 'init', flag, host.address, relaxedHeartbeat);
      await shoalOutput(host, 'service', 'create', '--name', 'web', '-p', '8080:80', 'shoal/web:1');
      const moved = host.address.replace(/\d+$/, (last) => String(Number(last) + 20));
      const gateway = (await onHost(host, 'ip route show default')).split(' ')[2];
      async function isAt(address: string, status: RegExp): Promise<void> {
        await eventually(async () => {
          const { stdout, stderr } = await shoal(host, 'swarm', 'join-token', 'worker');
          return stdout.includes(`${address}:2377`) ? undefined : stdout + stderr;
        });
        await eventually(async () =>
          (await getFromClient(lab(), address, 8080)) ? undefined : `${address} is silent`,
        );
        await statusShows(host, status);
      }

      await host.signalDaemon('SIGTERM');
      await onHost(
        host,
        `ip addr del ${host.address}/24 dev ${uplink}; ip addr add ${moved}/24 dev ${uplink}; ip route replace default via ${gateway}`,
      );
      await host.startDaemon();
      await isAt(moved, statusAfterMove);
      await onHost(host, `ip addr add ${host.address}/24 dev ${uplink}`);
      await isAt(host.address, allClear);
    });
  });
