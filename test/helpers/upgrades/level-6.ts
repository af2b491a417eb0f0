import assert from 'node:assert/strict';
import type { OperationInit, TransactionInit } from '../../../src/model/types.js';
import type { View } from '../../../src/store/view.js';
import { relaxedHeartbeat } from '../lab.js';
import { nodesReady } from '../service.js';
import type { Recording } from './use-features.js';

// What only the fixture of 0.5.0 has: see test/data/stored-state/README.md.

/** Backs up a cluster that went from the defaults of 0.3 to those of 0.4, and kept values for itself and for the service `site`. */
export async function recordOldDefaults({ manager, shoal }: Recording, backup: () => Promise<unknown>): Promise<void> {
  await shoal(`swarm init --defaults 0.3 ${relaxedHeartbeat}`);
  await nodesReady(manager, 1);
  await shoal('service create --name site --http-host site.test --http-certificate off shoal/web:1');
  await shoal('service create --name shop -p 8080:80 --mount type=bind,source=/srv,target=/data shoal/web:1');
  assert.match(await shoal('swarm update --defaults 0.4 --yes'), /http-default-port stays "fixed" for site/);
  await backup();
  await shoal('service rm site shop');
  await shoal('swarm leave --force');
}

/** Sets the fields that 0.5.0 only sends, or stores only after failures that a lab cannot cause at will. */
export function rareFieldsOf(view: View): TransactionInit {
  const first = <T>(objects: Iterable<T>) => [...objects][0]!;
  const [node, task, volume] = [first(view.list('Node')), first(view.list('Task')), first(view.list('Volume'))];
  const deployment = first(view.list('Deployment'));
  const backup = [...view.list('VolumeBackup')].find(({ Last }) => Last)!;
  const ImageError = 'shoal/web:1: the backup was interrupted';
  const Operations: OperationInit[] = [
    { Action: 'check', Kind: 'Node', ID: node.ID, ExpectedNodeState: node.Status!.State },
    { Action: 'update', Task: { ...task, VerifiesPulls: true, ChecksData: true, ReportsUse: true } },
    {
      Action: 'create',
      Task: { ...task, ID: 'checked', DataCheckAt: task.UpdatedAt, Status: { ...task.Status, IsDataUnchanged: true } },
    },
    { Action: 'update', Volume: { ...volume, PartlyRestored: { '/': 'shoal volume restore --in-place notes' } } },
    {
      Action: 'update',
      Deployment: { ...deployment, Steps: deployment.Steps.map((step) => ({ ...step, Strategy: ['stop-first'] })) },
    },
    {
      Action: 'update',
      VolumeBackup: { ...backup, ExceededPauseMilliseconds: 30_000, Last: { ...backup.Last, ImageError } },
    },
    {
      Action: 'create',
      VolumeWork: {
        ID: 'oversized',
        Action: 'backup',
        NodeID: node.ID,
        Backup: { Series: 'notes', Suspicion: 'a restore in place has ended halfway', HasExceededPause: true },
        Status: { State: 'failed', ImageError, OversizedVolume: 'notes', HasExceededPause: true },
      },
    },
  ];
  return { Origin: 'api', Time: new Date().toISOString(), Operations };
}
