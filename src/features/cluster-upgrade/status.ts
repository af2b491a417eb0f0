import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import { isRunAlive, upgradeID } from './run/stored-run.js';

export const clusterUpgradeStatus: FeatureStatus = {
  problems(view, now_ms) {
    const run = view.get('ClusterUpgrade', upgradeID);
    if (run === undefined || isRunAlive(run, now_ms)) return [];
    const [from, node] = [run.FromNodeID, run.NodeID].map((id) => nodeNameByID(view, id)) as [string, string];
    const at = node === '' ? '' : ` at ${node}`;
    const causes: Record<string, string> = {
      running: 'Its command was killed, or has lost the managers.',
      interrupted: 'Its command was interrupted.',
      unconfirmed: 'That is the last manager: after it no manager can go back.',
    };
    const first = { failed: 'Mend the cause', unconfirmed: 'See that all is well' }[run.State];
    return [
      newProblem('upgrade-stopped', '', {
        Severity: 'warning',
        Message: `The upgrade to ${run.ToVersion} has ${run.State === 'failed' ? 'failed' : 'stopped'}${at}`,
        Details: causes[run.State] ?? run.Cause,
        Remedy: `${first ? `${first}, and continue` : 'Continue'} it on ${from}:`,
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
