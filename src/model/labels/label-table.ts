import * as featureLabels from '../../features/labels.js';
import { maskedLabel, maskedVolumeLabel } from '../access/masked-settings.js';
import { nodeEncryptionLabel } from '../network/node-encryption.js';
import { proxySubnetLabel } from '../network/proxy-subnet.js';
import { tunnelSubnetLabel } from '../network/tunnel-subnet.js';
import { acceptedLimitationLabel } from '../node/accepted-limitations.js';
import { builderLabel } from '../node/builders.js';
import { diskLabels } from '../node/disk-labels.js';
import { massSilenceLabels } from '../node/mass-silence-labels.js';
import { poweredOffLabel } from '../node/powered-off.js';
import { holdLabels } from '../service/connection-hold.js';
import { containerOptions } from '../service/container-options/container-options.js';
import { networkOptionLabels } from '../service/container-options/network-options.js';
import { allowPrivilegedLabel } from '../service/container-options/node-requirements.js';
import { dependsOnLabel } from '../service/depends-on.js';
import { exposeLabel } from '../service/expose-label.js';
import { externalLinksLabel } from '../service/external-links.js';
import { volumeLossLabel, volumePlacementLabel } from '../service/local-volumes.js';
import { priorityLabel, strategyLabel } from '../service/placement-labels.js';
import { discoveryLabel } from '../service/proxy-discovery.js';
import { balancerLabels, portLabels } from '../service/shoal-labels.js';
import { localRestartsLabel } from '../task/local-restarts.js';
import { acceptLossLabels } from '../volume/data-loss.js';
import { unpinnedLabel } from '../volume/host-mounts.js';
import { volumeOverlapLabel } from '../volume/overlap.js';
import { projectLabels } from '../volume/project-mounts.js';
import { type LabelMap, type LabelPlace, type LabelRow, ownLabel, type TrafficOptions } from './label-row.js';

// All labels `shoal.*`. Validation, warnings, feature levels, rights, flags, completion and docs/reference/labels.md follow from these rows.
// Most commands load them, so no row may import a package.

export const labelTable: readonly LabelRow[] = [
  ...Object.values(balancerLabels),
  ...Object.values(holdLabels),
  discoveryLabel,
  ...portLabels,
  externalLinksLabel,
  exposeLabel,
  maskedLabel,
  maskedVolumeLabel,
  dependsOnLabel,
  strategyLabel,
  priorityLabel,
  ...Object.values(massSilenceLabels),
  volumePlacementLabel,
  volumeOverlapLabel,
  volumeLossLabel,
  unpinnedLabel,
  ...acceptLossLabels,
  ...Object.values(projectLabels),
  nodeEncryptionLabel,
  proxySubnetLabel,
  localRestartsLabel,
  ...Object.values(diskLabels),
  ...Object.values(featureLabels).flatMap((rows) => Object.values<LabelRow>(rows)),
  ...containerOptions,
  ...networkOptionLabels,
  allowPrivilegedLabel,
  builderLabel,
  acceptedLimitationLabel,
  poweredOffLabel,
  tunnelSubnetLabel,
  ownLabel('shoal.takeover', 'service', 'The data needed to roll back an unconfirmed takeover'),
  ownLabel('shoal.spec.hash', 'container', "The specification that a task's container was created from"),
  ownLabel('shoal.routed-ports', 'container', "The ports for HTTP routes that a task's container was created with"),
  ownLabel('shoal.one-off', 'container', 'Marks the container of a one-off task'),
  ownLabel('shoal.image', 'container', 'The image that the node resolved for a task whose image is not pinned'),
  ownLabel('shoal.image-digest', 'container', 'The digest of the image in shoal.image'),
  ownLabel('shoal.network.addresses', 'container', 'Overlay IP addresses requested by an unmanaged container'),
  ownLabel('shoal.network.nameservers', 'container', 'DNS servers requested by an unmanaged container'),
  ownLabel('shoal.network.resolvers', 'container', 'DNS servers from --dns or the engine, used on overlay networks'),
  ownLabel('shoal.network.id', 'network', 'The overlay network of a bridge'),
  ownLabel('shoal.network.segment', 'network', 'The subnet of the overlay network that the bridge uses'),
  ownLabel('shoal.build', 'image', 'The stack that the image was built for'),
  ownLabel('shoal.version-of', 'file', "The name that an earlier version of a stack's secret or config had"),
  ownLabel('shoal.version', 'engine', 'The version of Shoal on the node'),
  ownLabel('shoal.feature-level', 'engine', 'The highest feature level that the node supports'),
];

/** The labels that users set on a kind of object. */
export const rowsOn = (place: LabelPlace): LabelRow[] => labelTable.filter(({ on, isOwn }) => on === place && !isOwn);

export const isNameOf = (row: LabelRow, name: string): boolean => row.pattern?.test(name) ?? row.name === name;

/** Those of an object's labels that have a row, in the order of the table. */
export function knownLabels(place: LabelPlace, labels: LabelMap): { row: LabelRow; name: string; text: string }[] {
  const ours = Object.entries(labels).filter(([name]) => name.startsWith('shoal.'));
  return rowsOn(place).flatMap((row) =>
    ours.filter(([name]) => isNameOf(row, name)).map(([name, text]) => ({ row, name, text })),
  );
}

const trafficRows = labelTable.filter(({ traffic }) => traffic !== undefined);

/** What the nodes' balancers do for a service besides balancing; nothing for most. */
export function trafficOptions(labels: LabelMap): TrafficOptions {
  return Object.assign({}, ...trafficRows.map((row) => row.name in labels && row.traffic?.(labels)));
}
