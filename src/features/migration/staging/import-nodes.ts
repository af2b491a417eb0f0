import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { hostDirectoriesOf } from '../../../manager/volumes/host-directories.js';
import { volumeLocationID } from '../../../manager/volumes/replica-data.js';
import { complete } from '../../../model/encoding/codec.js';
import { withoutFormerEntries } from '../../../model/node/node-names.js';
import type { ImportedNode, ImportedReplica, ImportedVolume, Node } from '../../../model/types.js';
import { checkObjectLabels } from '../../../model/validate/names.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { created, kept, type StagedCluster } from './staged-cluster.js';

const skip = (Reason: string) => ({ Action: 'skip', Reason });

/** The node with this host name, or why there is none that can be meant. */
function findNode(staged: StagedCluster, hostname: string): Node | string {
  const nodes = [...staged.store.list('Node')];
  const found = withoutFormerEntries(nodes.filter(({ Description }) => Description?.Hostname === hostname));
  if (found.length === 1) return found[0]!;
  return found.length === 0
    ? `${hostname} has not joined this cluster yet: import again after it joins`
    : `several nodes of this cluster have the hostname ${hostname}`;
}

/** Adds the labels to those that the node has here. */
export function importNodeLabels(staged: StagedCluster, { Hostname, Labels }: ImportedNode): void {
  staged.stage('node', Hostname, () => {
    checkObjectLabels('Spec', Labels);
    const node = findNode(staged, Hostname);
    if (typeof node === 'string') return skip(node);
    const present = node.Spec?.Labels ?? {};
    const missing = Object.entries(Labels).filter(([name, value]) => present[name] !== value);
    if (missing.length === 0) return kept;
    const addLabels = () => {
      const Spec = { ...node.Spec!, Labels: { ...present, ...Labels } };
      staged.apply([updateIfUnchanged('Node', complete('Node', { ...node, Spec }))]);
    };
    const changed = missing.map(([name]) => name).filter((name) => present[name] !== undefined);
    if (changed.length > 0)
      return staged.resolveDifference(`different values for the labels ${changed.join(', ')}`, addLabels);
    addLabels();
    return { Action: 'update', Reason: '' };
  });
}

/** The host directories of the replicas, as volumes: other nodes may have old data at the same paths. */
export function directoriesOf({ store }: StagedCluster, replicas: readonly ImportedReplica[]): ImportedVolume[] {
  return replicas.flatMap((replica) =>
    hostDirectoriesOf(store, store.byName('Service', replica.ServiceName)?.Spec).map(({ path }) => ({
      ...replica,
      Volume: directoryVolumeName(path),
    })),
  );
}

/** Records where the data of volumes is, so that the tasks that have used it start there. */
export function importVolumes(staged: StagedCluster, volumes: readonly ImportedVolume[]): void {
  const { store } = staged;
  for (const name of new Set(volumes.map(({ Volume }) => Volume))) {
    staged.stage('volume', name, () => {
      const missing = new Set<string>();
      let isNew = false;
      for (const { Volume, ServiceName, Slot, Hostname } of volumes.filter((one) => one.Volume === name)) {
        const ID = volumeLocationID(Volume, { serviceName: ServiceName, slot: Slot });
        const service = store.byName('Service', ServiceName);
        const hasRun = service && [...store.tasksOfService(service.ID)].some(({ NodeID }) => NodeID !== '');
        if (service === undefined || hasRun) continue;
        const node = findNode(staged, Hostname);
        if (typeof node === 'string') {
          missing.add(node);
          continue;
        }
        // A record may be older than the task's last move in the other swarm.
        const known = store.get('VolumeLocation', ID);
        if (known?.NodeID === node.ID || (known !== undefined && staged.onDifference !== 'overwrite')) continue;
        const VolumeLocation = { ID, Volume, ServiceName, Slot, NodeID: node.ID, TaskIndex: known?.TaskIndex ?? 0 };
        staged.apply([
          known === undefined
            ? { Action: 'create', VolumeLocation }
            : { Action: 'update', ExpectedVersion: known.Version?.Index ?? 0, VolumeLocation },
        ]);
        isNew = true;
      }
      if (missing.size > 0) return skip([...missing].join('; '));
      return isNew ? created : kept;
    });
  }
}
