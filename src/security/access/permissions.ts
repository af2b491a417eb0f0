import type { NodeRole } from '../../model/types.js';

/** Role of a caller. `anonymous`: without a client certificate; it can only present a join token. */
export type CallerRole = NodeRole | 'anonymous';

const managers: readonly CallerRole[] = ['manager'];
const nodes: readonly CallerRole[] = ['worker', 'manager'];
const anyone: readonly CallerRole[] = ['anonymous', 'worker', 'manager'];

/** The only method for nodes whose certificate is outside its validity period. */
export const renewalMethod = '/shoal.CertificateAuthority/Renew';

/** All methods of the cluster port. Methods that are not listed are refused for everyone. */
const allowedRoles: ReadonlyMap<string, readonly CallerRole[]> = new Map([
  ['/shoal.CertificateAuthority/GetRoot', anyone],
  ['/shoal.CertificateAuthority/Join', anyone],
  [renewalMethod, nodes],
  ['/shoal.Dispatcher/AttachNetwork', nodes],
  ['/shoal.Dispatcher/Session', nodes],
  ['/shoal.Doctor/DiagnoseCaller', nodes],
  ['/shoal.Doctor/FindFirewallRule', managers],
  ['/shoal.Doctor/FinishCounting', managers],
  ['/shoal.Doctor/Inspect', managers],
  ['/shoal.Doctor/ReadClock', managers],
  ['/shoal.Doctor/SendProbes', managers],
  ['/shoal.Doctor/StartCounting', managers],
  ['/shoal.ImageDirectory/Find', nodes],
  ['/shoal.ImageDirectory/FindSkippable', managers],
  ['/shoal.ImageDirectory/FindUnused', nodes],
  ['/shoal.ImageSource/Describe', nodes],
  ['/shoal.ImageSource/Offer', managers],
  ['/shoal.ImageSource/Read', nodes],
  ['/shoal.ImageSource/SaveSpare', managers],
  ['/shoal.ManagerDiscovery/Announce', managers],
  ['/shoal.ManagerPeers/Drained', managers],
  ['/shoal.Membership/JoinRaft', managers],
  ['/shoal.Membership/LeaveRaft', managers],
  ['/shoal.Membership/Drain', nodes],
  ['/shoal.NodeDisk/Measure', managers],
  ['/shoal.NodeDisk/Prune', managers],
  ['/shoal.NodeDisk/RecordBuild', managers],
  ['/shoal.NodeLogs/Read', managers],
  ['/shoal.NodeProjects/Compare', managers],
  ['/shoal.NodeProjects/Recognise', managers],
  ['/shoal.NodeUsage/Read', managers],
  ['/shoal.NodeUsage/ReadLoad', managers],
  ['/shoal.PeerTasks/Watch', nodes],
  ['/shoal.PortRelay/Start', managers],
  ['/shoal.Raft/Messages', managers],
  ['/shoal.Raft/Stream', managers],
  ['/shoal.StateCopy/Read', managers],
  ['/shoal.Tunnel/Connect', managers],
  ['/shoal.UpgradeTransfer/Describe', managers],
  ['/shoal.UpgradeTransfer/Install', managers],
  ['/shoal.UpgradeTransfer/Receive', managers],
  ['/shoal.Uploads/Read', nodes],
  ['/shoal.Uploads/Replicate', managers],
  ['/shoal.VolumeTransfer/Fill', nodes],
]);

/** Whether only managers may call the method. Their certificate is not sufficient: they must not have been demoted since. */
export function isForManagers(path: string): boolean {
  return allowedRoles.get(path) === managers;
}

/** Whether a role may call a method (gRPC path, `/package.Service/Method`). */
export function mayCall(caller: CallerRole, path: string): boolean {
  return allowedRoles.get(path)?.includes(caller) ?? false;
}
