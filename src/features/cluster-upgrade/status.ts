import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import type { UpgradeState } from '../../model/types.js';
import type {} from './problem-codes.js';
import { isRunAlive, upgradeID } from './run/stored-run.js';

export const clusterUpgradeStatus: FeatureStatus = {
  problems(view, now_ms) {
    const run = view.get('ClusterUpgrade', upgradeID);
    if (run === undefined || isRunAlive(run, now_ms)) return [];
    const [from, node] = [run.FromNodeID, run.NodeID].map((id) => nodeNameByID(view, id)) as [string, string];
    const at = node === '' ? '' : ` at ${node}`;
    const causes: Record<string, string> = {
      running: 'The upgrade command was killed, or lost its connection to the managers.',
      interrupted: 'The upgrade command was interrupted.',
      unconfirmed: 'That node is the last manager: once it is upgraded, managers cannot be downgraded.',
    };
    const firstSteps: Partial<Record<UpgradeState, string>> = {
      failed: 'Fix the cause',
      unconfirmed: 'Check that the cluster is healthy',
    };
    const first = firstSteps[run.State];
    return [
      newProblem('upgrade-stopped', '', {
        Severity: 'warning',
        Message: `The upgrade to ${run.ToVersion} has ${run.State === 'failed' ? 'failed' : 'stopped'}${at}`,
        Details: causes[run.State] ?? run.Cause,
        Remedy: `${first ? `${first}, and continue` : 'Continue'} the upgrade on ${from}:`,
        Command: 'shoal upgrade --all',
        Facts: { version: run.ToVersion, from, ...(view.get('Node', run.NodeID) && { node, nodeID: run.NodeID }) },
      }),
    ];
  },

  summary(view, now_ms) {
    const run = view.get('ClusterUpgrade', upgradeID);
    if (run === undefined || !isRunAlive(run, now_ms)) return {};
    const { ToVersion, NodesDone, Nodes } = run;
    return { Upgrade: { ToVersion, NodesDone, Nodes, Node: nodeNameByID(view, run.NodeID) } };
  },
};
