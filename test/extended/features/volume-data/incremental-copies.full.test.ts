import assert from 'node:assert/strict';
import type { Host } from '../../../../src/lab/hosts/host.js';
import { packageRoot } from '../../../../src/model/package-root.js';
import type { VolumeCopyDetails } from '../../../../src/model/types.js';
import { copyVolumeName } from '../../../../src/model/volume/copies.js';
import { eventually } from '../../../helpers/eventually.js';
import { api, docker, formCluster, shoalOutput, useTestLab } from '../../../helpers/lab.js';
import { nodesReady } from '../../../helpers/service.js';

const image = 'shoal/web:1';
const size_bytes = 40e6;

describe('a volume with a standby copy, on real engines', function () {
  this.timeout(300_000);
  const lab = useTestLab(2, { installation: packageRoot() });
  const [manager, worker] = [() => lab().host('node1'), () => lab().host('node2')];
  const run = (line: string) => shoalOutput(manager(), ...line.split(' '));
  let standby: VolumeCopyDetails | undefined;

  async function shell(host: Host, volume: string, script: string): Promise<string> {
    const flags = ['--rm', '--network=none', `--volume=${volume}:/data`, '--entrypoint=sh'];
    const { code, stdout, stderr } = await docker(host, 'engine', 'run', ...flags, image, '-ec', script);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  /** Waits until a new standby is complete and the previous one is removed. */
  const standbyReplaced = () =>
    eventually(async () => {
      const { body } = await api<{ Copies?: VolumeCopyDetails[] }>(manager(), 'GET', '/shoal/volume-copies');
      const [copy, ...others] = (body.Copies ?? []).filter(({ Purpose }) => Purpose === 'standby');
      if (!copy?.IsPromotable || copy.ID === standby?.ID || others.length > 0) return JSON.stringify(body);
      standby = copy;
      return undefined;
    }, 180_000);

  /** In both directions, as the worker's kernel counts it. */
  async function traffic_bytes(): Promise<number> {
    const sum = '$1 == "eth0:" { printf "%.0f", $2 + $10 }';
    return Number.parseInt((await worker().exec(['awk', sum, '/proc/net/dev'])).stdout, 10);
  }

  /** Changes the volume, and checks the standby that follows `action`. Resolves with the traffic as a share of the volume's size. */
  async function trafficOf(action: () => Promise<unknown>): Promise<number> {
    const change = 'head -c 100000 /dev/urandom 1<> /data/table; md5sum /data/table';
    const expected = await shell(lab().host(standby!.SourceNode), 'data', change);
    const before = await traffic_bytes();
    await action();
    await standbyReplaced();
    const used = (await traffic_bytes()) - before;
    const { Node, ID } = standby!;
    assert.equal(await shell(lab().host(Node), copyVolumeName(ID, 'data'), 'md5sum /data/table'), expected);
    console.log(`      ${used} bytes for a volume of ${size_bytes}`);
    return used / size_bytes;
  }

  async function restart(host: Host): Promise<void> {
    await host.signalDaemon('SIGKILL');
    await host.startDaemon();
    await nodesReady(manager(), 2);
  }

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    await shell(manager(), 'data', `head -c ${size_bytes} /dev/urandom > /data/table`);
    await run('node update --availability pause node2');
    await run(`service create --no-resolve-image --name db --mount source=data,target=/data ${image}`);
    await run('node update --availability active node2');
    await run('service update --detach --volume-copies 1 --volume-interval 1h db');
    await standbyReplaced();
  });

  it('is not sent in full after a restart of the sending daemon', async () => {
    assert.ok((await trafficOf(() => restart(manager()))) < 0.05);
  });

  it('is not sent in full after a restart of the receiving daemon', async () => {
    const restartBeforeRound = async () => {
      await restart(worker());
      await run('service update --detach --volume-interval 10s db');
    };
    assert.ok((await trafficOf(restartBeforeRound)) < 0.05);
  });

  it('is not sent in full by a move to the node of its standby, nor for the standby on the node that it left', async () => {
    assert.ok((await trafficOf(() => run('volume move data node2'))) < 0.05);
  });
});
