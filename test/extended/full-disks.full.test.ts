import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import type { Problem, StatusReport } from '../../src/model/status/report.js';
import { eventually } from '../helpers/eventually.js';
import { onHost } from '../helpers/host-firewalls.js';
import { api, formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import { converged, leaderOf, nodesReady, webSpec } from '../helpers/service.js';
import { argumentsIn } from '../helpers/suggested-commands.js';

/** Waits for the problem, and returns the command that it suggests. */
async function suggestedFor(at: Host, code: string): Promise<string> {
  let problem: Problem | undefined;
  await eventually(async () => {
    const { body } = await api<Partial<StatusReport>>(at, 'GET', '/shoal/status');
    problem = body.Problems?.find(({ Code }) => Code === code);
    return problem ? undefined : JSON.stringify(body);
  });
  return problem!.Command;
}

describe('a node with less free disk space than its limit', function () {
  this.timeout(120_000);
  const lab = useTestLab(1, { daemonFlags: ['--min-free-disk', '100t'] });

  it('suggests a command that shows what the engine stores', async () => {
    const host = lab().hosts[0]!;
    await formCluster(lab(), 1);
    const command = await suggestedFor(host, 'node-disk-low');
    assert.match(await shoalOutput(host, ...argumentsIn(command)), /^node1 +[1-9]/m);
  });
});

describe('a separate disk with the bind mount of a service', () => {
  const lab = useTestLab(1);

  it('is named by status while it is full', async () => {
    const host = lab().hosts[0]!;
    const disk = join(dirname(host.daemonLog), 'photos');
    await formCluster(lab(), 1);
    await onHost(host, `mkdir ${disk} && mount -t tmpfs -o size=8m tmpfs ${disk}`);
    await shoalOutput(host, 'service', 'create', '--name=album', `--mount=type=bind,src=${disk},dst=/d`, 'shoal/web:1');
    const untilReported = (isWanted: boolean) =>
      eventually(async () => {
        const status = JSON.stringify((await api(host, 'GET', '/shoal/status')).body);
        return status.includes(`${disk} is low on space`) === isWanted ? undefined : status;
      });
    await onHost(host, `fallocate -l 8M ${disk}/filler`);
    await untilReported(true);
    await onHost(host, `rm ${disk}/filler`);
    await untilReported(false);
  });
});

describe('one of three managers with a full disk', function () {
  this.timeout(240_000);
  const lab = useTestLab(3);
  const hosts = () => lab().hosts as readonly Host[];
  const stateOf = (host: Host) => join(dirname(host.daemonLog), 'shoal');
  let made = 0;

  before(async () => {
    const onSmallDisk = async (host: Host) => {
      await host.signalDaemon('SIGTERM');
      const { code, stderr } = await host.exec(['mount', '-t', 'tmpfs', '-o', 'size=8m', 'tmpfs', stateOf(host)]);
      assert.equal(code, 0, stderr);
      await host.startDaemon();
    };
    await Promise.all(hosts().map(onSmallDisk));
    await formCluster(lab(), 3);
    await nodesReady(hosts()[0]!, 3);
  });

  const createConfig = (at: Host) =>
    api<{ message?: string }>(at, 'POST', '/configs/create', {
      Name: `config${++made}`,
      Data: Buffer.alloc(20_000, 'x').toString('base64'),
    });
  const untilCreated = (at: Host) => eventually(async () => (await createConfig(at)).body.message);

  for (const role of ['follower', 'leader']) {
    it(`as the ${role}: answers reads with the latest changes, names the disk, gets tasks, and goes on when there is room`, async () => {
      const leader = await leaderOf(hosts(), hosts()[0]!);
      const full = role === 'leader' ? leader : hosts().find((host) => host !== leader)!;
      const other = hosts().find((host) => host !== full)!;
      await full.exec(['sh', '-c', `cat /dev/zero >${stateOf(full)}/filler`]);
      await untilCreated(other);
      const showsFullDisk = new RegExp(`100% ${stateOf(full)}$`, 'm');
      assert.match(await onHost(full, await suggestedFor(full, 'manager-disk-full')), showsFullDisk);

      for (let round = 0; round < 3; round++) {
        await untilCreated(other);
        // During an election there is no answer, but there is never an outdated one.
        const statuses = new Set<number>();
        await eventually(async () => {
          const { status, body } = await api<{ message?: string }>(full, 'GET', `/configs/config${made}`);
          statuses.add(status);
          return body.message;
        });
        assert.ok(!statuses.has(404));
      }
      const refused = await createConfig(full);
      assert.equal(refused.status, 503);
      assert.match(refused.body.message ?? '', /the disk of this manager is full/);

      const Placement = { Constraints: [`node.hostname==${full.name}`] };
      const spec = webSpec(role, 1, { TaskTemplate: { ...webSpec(role, 1).TaskTemplate, Placement } });
      await eventually(async () => {
        const { status } = await api(other, 'POST', '/services/create', spec);
        return status === 503 ? 'no leader' : undefined;
      });
      await converged(other, role, 1);
      assert.match(await onHost(full, await suggestedFor(other, 'node-disk-low')), showsFullDisk);

      await full.exec(['rm', `${stateOf(full)}/filler`]);
      await untilCreated(full);
    });
  }
});
