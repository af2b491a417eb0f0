import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import type { StatusReport } from '../../src/model/status/report.js';
import { eventually } from '../helpers/eventually.js';
import { api, formCluster, useTestLab } from '../helpers/lab.js';
import { converged, leaderOf, nodesReady, webSpec } from '../helpers/service.js';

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
  const untilProblem = (at: Host, code: string) =>
    eventually(async () => {
      const { body } = await api<Partial<StatusReport>>(at, 'GET', '/shoal/status');
      return body.Problems?.some(({ Code }) => Code === code) ? undefined : JSON.stringify(body);
    });

  for (const role of ['follower', 'leader']) {
    it(`as the ${role}: answers reads with the latest changes, names the disk, gets tasks, and goes on when there is room`, async () => {
      const leader = await leaderOf(hosts(), hosts()[0]!);
      const full = role === 'leader' ? leader : hosts().find((host) => host !== leader)!;
      const other = hosts().find((host) => host !== full)!;
      await full.exec(['sh', '-c', `cat /dev/zero >${stateOf(full)}/filler`]);
      await untilCreated(other);
      await untilProblem(full, 'manager-disk-full');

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
      await untilProblem(other, 'node-disk-low');

      await full.exec(['rm', `${stateOf(full)}/filler`]);
      await untilCreated(full);
    });
  }
});
