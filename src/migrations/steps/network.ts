import { dataPathAddressOf } from '../../model/network/data-path.js';
import { isPublicAddress } from '../../model/network/node-encryption.js';
import { chosenValueOf, type FormerSettingName, formerSettings, formerValueOf } from '../former-settings.js';
import type { Migration, MigrationStep } from '../migration.js';

/** Clusters of 0.1.0 all had this subnet, and did not store it. */
function storeTunnelSubnet(migration: Migration): void {
  if (migration.view.cluster()?.TunnelSubnet === '') migration.updateCluster({ TunnelSubnet: '100.96.0.0/14' });
}

const notesOfRemovedSettings: [FormerSettingName, string][] = [
  [
    'task-ports',
    'Tasks are now reachable only at their published ports. Nodes close the ports from 32768 up, and restart no task for that.',
  ],
  [
    'firewall-match',
    "On each upgraded node, firewall rules in DOCKER-USER see the published port, not the task's. Check your own rules there.",
  ],
  [
    'tunnel-sources',
    'The VXLAN tunnel now accepts packets only from the addresses of nodes. "shoal doctor" finds a node whose NAT gives it another one.',
  ],
  [
    'outbound-proxy',
    "ACME, notifications and backups now use the daemons' HTTP_PROXY and HTTPS_PROXY, if those are set.",
  ],
  [
    'log-archive',
    'Nodes now keep the logs of ended tasks, and an HTTP access log with client addresses, for 7 days. "shoal swarm update --log-archive off" ends that.',
  ],
];

function noteChangedBehaviour({ stored, notes }: Migration): void {
  const cluster = stored.cluster();
  if (cluster === undefined) return;
  const hadOldValue = (name: FormerSettingName) => formerValueOf(name, cluster) !== formerSettings[name].today;
  for (const [name, note] of notesOfRemovedSettings) if (hadOldValue(name)) notes.push(note);
  const isPublic = [...stored.list('Node')].some((node) => isPublicAddress(dataPathAddressOf(node)));
  const wasLeftOff = hadOldValue('node-encryption') && chosenValueOf('node-encryption', cluster) === undefined;
  if (isPublic && wasLeftOff && !cluster.NodeEncryption)
    notes.push(
      'Nodes have public addresses, so WireGuard will encrypt the traffic between them once every node and path has passed its check. New nodes then need wireguard-tools.',
    );
}

export const networkSteps: readonly MigrationStep[] = [storeTunnelSubnet, noteChangedBehaviour];
