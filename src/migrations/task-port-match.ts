// With the defaults of 0.3, the owner's rules in DOCKER-USER match the ports of containers, and a change silently opens what they protect. No manager
// can see those rules. So a node of 0.5.0 keeps that behaviour until it is upgraded, and is then checked itself (check/first-start.ts).
import type { Cluster, KeptSetting } from '../model/types.js';

/** Managers of 0.5.0 obey it as one of their own kept values. */
export const keptForPreviousNodes: KeptSetting = {
  Name: 'firewall-match',
  Value: 'task-port',
  Service: '',
  Reason: 'It changes on each node when that node is upgraded.',
};

export const isForPreviousNodes = ({ Reason }: KeptSetting): boolean => Reason === keptForPreviousNodes.Reason;

export const previousNodesMatchTaskPort = (cluster: Cluster | undefined): boolean =>
  cluster?.Defaults?.Kept.some(isForPreviousNodes) ?? false;
