import assert from 'node:assert/strict';
import { Webhook } from 'standardwebhooks';
import type { NotifiedProblem, ReceiverInfo } from '../../src/model/types.js';
import { eventually } from '../helpers/eventually.js';
import { api, formCluster, shoalOutput } from '../helpers/lab.js';
import { receiverURL, useLabReceiver } from '../helpers/notifications/lab-receiver.js';
import { converged, createService, leaderOf, nodesReady, webSpec } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

describe('notifications on real engines', function () {
  this.timeout(300_000);
  const lab = useSharedLab(3);
  const receivedAt = useLabReceiver(lab);

  before(async () => {
    await formCluster(lab(), 3);
    await nodesReady(lab().hosts[0]!, 3);
  });

  it('tell once that a service fails and once that this is over, though the leader is lost in between', async () => {
    const { hosts } = lab();
    const first = await leaderOf(hosts, hosts[0]!);
    const other = hosts.find((host) => host !== first)!;
    const add = (format: string) =>
      shoalOutput(other, 'notify', 'add', format, '--format', format, '--url', `${receiverURL}/${format}`);
    const key = (await add('webhook')).trim();
    await add('heartbeat');
    const ContainerSpec = { Image: 'shoal/web:1', Command: ['sh', '-c', '[ "$MENDED" ] || exit 3; exec sleep 9999'] };
    // Without restarts, since a task that runs for a moment makes a warning of the error, and that may be told first.
    await createService(
      other,
      webSpec('web', 1, { TaskTemplate: { ContainerSpec, RestartPolicy: { Condition: 'none' } } }),
    );
    assert.match(await shoalOutput(other, 'notify', 'test', 'webhook'), /delivered from/);

    /** By `webhook-id`, which a message keeps if it is repeated. */
    const told = (list: 'Begun' | 'Over') =>
      [...new Map(receivedAt('/webhook').map((one) => [one.headers['webhook-id'], one])).values()].flatMap(
        ({ body, headers, from }) => {
          const { data } = new Webhook(key).verify(body, headers) as { data: Record<typeof list, NotifiedProblem[]> };
          return data[list].filter(({ Facts }) => Facts.service === 'web').map((problem) => ({ ...problem, from }));
        },
      );
    const isTold = (list: 'Begun' | 'Over') =>
      eventually(async () =>
        told(list).length > 0 ? undefined : `nothing is in ${list}: ${JSON.stringify(receivedAt('/webhook'))}`,
      );
    await isTold('Begun');
    assert.match(told('Begun')[0]!.Details, /non-zero exit \(3\)/);

    const lost = await leaderOf(hosts, other);
    const survivor = hosts.find((host) => host !== lost)!;
    const beats = receivedAt('/heartbeat').length;
    await lost.signalDaemon('SIGKILL');
    await eventually(async () =>
      receivedAt('/heartbeat')
        .slice(beats)
        .some(({ from }) => from !== lost.address)
        ? undefined
        : 'no other leader sends a heartbeat',
    );
    // Now with restarts, since its new task may be given to the lost node.
    await shoalOutput(survivor, ...'service update --detach --env-add MENDED=1 --restart-condition any web'.split(' '));
    await lost.startDaemon();
    await converged(survivor, 'web', 1);
    await isTold('Over');
    assert.equal(told('Begun').length, 1);
    assert.deepEqual(
      told('Over').map(({ ID, Since }) => [ID, Since]),
      told('Begun').map(({ ID, Since }) => [ID, Since]),
    );
    const { body } = await api<ReceiverInfo[]>(survivor, 'GET', '/shoal/receivers');
    assert.deepEqual(
      body.map(({ Err }) => Err),
      ['', ''],
    );
  });
});
