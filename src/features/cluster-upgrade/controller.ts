import type { FeatureController } from '../../manager/controllers/controller.js';
import type { OperationInit } from '../../model/types.js';
import { isRunAlive, upgradeID, versionsOfNodes } from './run/stored-run.js';

/** Forgets a run that has stopped once all nodes have one version: their owner has finished it in another way, or has gone back. */
export const createClusterUpgradeController: FeatureController = () => ({
  name: 'cluster-upgrade',
  concerns: ({ kind }, view) => kind === 'ClusterUpgrade' || (kind === 'Node' && view.count('ClusterUpgrade') > 0),

  plan(view, now) {
    const run = view.get('ClusterUpgrade', upgradeID);
    if (run === undefined) return { transactions: [] };
    if (isRunAlive(run, now)) return { transactions: [], wakeAt: Date.parse(run.ExpiresAt) };
    const versions = versionsOfNodes(view.list('Node'));
    // Versions tell nothing of a failure before the first node, after the start of the last daemon, or between builds of one version.
    const isFailureOpen = run.State === 'failed' && run.Versions.join() === versions.join();
    if (versions.length > 1 || isFailureOpen) return { transactions: [] };
    const ExpectedVersion = run.Version?.Index ?? 0;
    const Operations: OperationInit[] = [{ Action: 'remove', Kind: 'ClusterUpgrade', ID: upgradeID, ExpectedVersion }];
    return { transactions: [{ Operations, Origin: 'upgrade', Time: new Date(now).toISOString() }] };
  },
});
