import { currentData, type ReplicaData, volumeOfData } from '../../manager/volumes/replica-data.js';
import { namedMountsOf, namedVolumesOf } from '../../manager/volumes/task-volumes.js';
import { concealMountOptions } from '../../model/access/conceal.js';
import { maskedVolumeLabel } from '../../model/access/masked-settings.js';
import { complete } from '../../model/encoding/codec.js';
import { ShoalError } from '../../model/errors.js';
import { abbreviatedNodeList } from '../../model/node/node-names.js';
import { takeoverLabel } from '../../model/service/import-hold.js';
import { volumePlacementOf } from '../../model/service/local-volumes.js';
import { isGlobal } from '../../model/service/service-mode.js';
import type { Node, Service, ServiceInit, Volume } from '../../model/types.js';
import { differsFromRequest, isExternalVolume, isSameDriver } from '../../model/volume/requests.js';
import {
  isGeneratedName,
  nameOfVolume,
  requestedDriverOf,
  requestedStorageOf,
  storageOf,
  type VolumeDriver,
} from '../../model/volume/storage.js';
import { type View, wholeView } from '../../store/view.js';
import type { Caller } from '../access/caller.js';
import { authorizeChange } from '../access/change-rules.js';
import { type MountedNames, mountedNamesOf } from './mounted-names.js';
import { companionClashes, type Finding, volumeClash } from './stack-clashes.js';

// An engine gives a container any volume of the name that it asks for, whatever its options, and an empty one if there is none. So a service's mounts are
// compared with the volumes that the nodes have, before it is stored.

/**
 * Returns warnings about the volumes that a service would get. Throws `failed-precondition` if the change introduces a mount that would get other storage
 * than it asks for; a rollback and a takeover only restore what was there, and are warned. Throws `forbidden` before it tells the caller anything of a
 * volume that is not theirs to mount.
 */
export function checkVolumes(caller: Caller, visible: View, service: ServiceInit, isRollback = false): string[] {
  const view = wholeView(visible);
  const current = view.get('Service', service.ID ?? '');
  authorizeChange(caller, view, [{ Action: current ? 'update' : 'create', Service: service }]);
  const spec = complete('ServiceSpec', service.Spec ?? {});
  const mayRefuse = !isRollback && [spec, current?.Spec].every((one) => one?.Labels[takeoverLabel] === undefined);
  const known = mountedNamesOf(view, current?.Spec);
  const warnings = new Set<string>();
  const report = (findings: readonly (Finding | undefined)[], isIntroduced: boolean) => {
    const grave = findings.flatMap((one) => (one?.isGrave && isIntroduced && mayRefuse ? one.text : []));
    if (grave.length > 0) throw new ShoalError('failed-precondition', grave.join('; '));
    for (const one of findings) if (one !== undefined) warnings.add(one.text);
  };
  if (current === undefined) report(companionClashes(view, spec), true);
  let data: ReadonlyMap<string, ReplicaData> | undefined;
  for (const names of mountedNamesOf(view, spec)) {
    const earlier = known.filter(({ key }) => key === names.key);
    const check = new MountCheck(view, names, () => (data ??= currentData(view)));
    report([volumeClash(view, names)], earlier.length === 0);
    report(check.otherOptions(earlier), true);
    const remarks = isExternalVolume(names.mount, spec.Labels)
      ? [check.absentExternal()]
      : [earlier.length === 0 ? check.unclearData() : undefined, check.unreported(current)];
    for (const remark of remarks) if (remark !== undefined) warnings.add(remark);
  }
  return [...warnings];
}

/** Of one mount: a template can give each of a thousand replicas a volume. */
const findings_max = 3;

class MountCheck {
  /** Those that the service's constraints allow, also if they are down or drained for now. */
  readonly #nodes: ReadonlyMap<string, Node>;
  /** On any node. */
  readonly #volumes: readonly Volume[];
  readonly #name: string;
  readonly #service: string;
  readonly #isGlobal: boolean;
  readonly #followsVolumes: boolean;

  constructor(
    private readonly view: View,
    private readonly names: MountedNames,
    /** Takes a pass over all tasks, which the mounts of a service share. */
    private readonly currentData: () => ReadonlyMap<string, ReplicaData>,
  ) {
    const { Name, Labels, Mode } = names.spec;
    const nodes = [...view.list('Node')].filter((node) => names.mayBeOn(node));
    this.#nodes = new Map(nodes.filter(({ SuccessorID }) => !SuccessorID).map((node) => [node.ID, node]));
    this.#volumes = names.volumes().filter(({ IsMissing }) => !IsMissing);
    this.#name = names.mount.Source;
    this.#service = Name;
    this.#isGlobal = isGlobal(Mode);
    this.#followsVolumes = volumePlacementOf(Labels) !== 'ignore';
  }

  /** A finding for each volume and each of its settings that is not as the mount asks. `earlier`: the service's mounts of it so far. */
  otherOptions(earlier: readonly MountedNames[]): Finding[] {
    const groups = new Map<string, { name: string; settings: string; volumes: Volume[]; isGrave: boolean }>();
    for (const volume of this.#volumes.filter(({ NodeID }) => this.#nodes.has(NodeID))) {
      const [name, actual, mount] = [nameOfVolume(volume), volume.Description!, this.names.mountOf(volume)];
      const requested = requestedDriverOf(mount);
      const before = earlier.map((names) => requestedDriverOf(names.mountOf(volume)));
      const isNew = !before.some((one) => isSameDriver(one, requested));
      const differs = differsFromRequest(actual, mount);
      // A mount without options takes any volume; but who takes the options away may expect them to be gone.
      const hasDroppedOptions = isNew && before.some((one) => isSameDriver(one, actual));
      if (!differs && (!hasDroppedOptions || isExternalVolume(mount, this.names.spec.Labels))) continue;
      const [has, wants] = [
        describeDriver(actual, actual.Labels),
        describeDriver(requested, mount.VolumeOptions?.Labels),
      ];
      const settings = `has ${has}, but ${this.#service} asks for ${has === wants ? 'another secret in these options' : wants}`;
      const group = groups.getOrInsert(name + settings, { name, settings, volumes: [], isGrave: false });
      group.volumes.push(volume);
      group.isGrave ||= differs && isNew && this.#isInTheWay(volume);
    }
    const gravestFirst = [...groups.values()].sort((a, b) => Number(b.isGrave) - Number(a.isGrave));
    return gravestFirst.slice(0, findings_max).map(({ name, settings, volumes, isGrave }) => ({
      text: `the volume ${name} on ${this.#placesOf(volumes)} ${settings}. An existing volume keeps its options: give the volume another name, or first remove the services that use it and then the volume (shoal volume rm ${name})`,
      isGrave,
    }));
  }

  /** Nobody can remove a volume from a node that is down; unless it has the data itself, that must not block a change. */
  #isInTheWay({ NodeID, Description, IsGivenUp }: Volume): boolean {
    return this.#nodes.get(NodeID)?.Status?.State === 'ready' || (storageOf(Description!) === 'local' && !IsGivenUp);
  }

  /** Of nodes where the service's tasks have had the volume with other options, and that have not said what they have. */
  unreported(current: Service | undefined): string | undefined {
    const requested = requestedDriverOf(this.names.mount);
    const nodes = new Set<Node>();
    for (const task of current === undefined ? [] : this.view.tasksOfService(current.ID)) {
      const node = this.#nodes.get(task.NodeID);
      if (node === undefined || task.Status?.State !== 'running') continue;
      const isChanged = task.Spec?.ContainerSpec?.Mounts.some(
        (mount) => mount.Source === this.#name && !isSameDriver(requestedDriverOf(mount), requested),
      );
      const isUnknown = namedVolumesOf(this.view, task).some(({ source, volume }) => source === this.#name && !volume);
      if (isChanged && isUnknown) nodes.add(node);
    }
    if (nodes.size === 0) return undefined;
    return `the volume ${this.#name} has not been reported by ${abbreviatedNodeList([...nodes])}: where it exists already, it keeps its earlier options and does not get ${describeDriver(requested, this.names.mount.VolumeOptions?.Labels)}. Give it another name, or remove it there`;
  }

  absentExternal(): string | undefined {
    if (isGeneratedName(this.#name)) return undefined; // reported only while a container has it
    const places = new Set(this.#volumes.map(({ NodeID }) => NodeID));
    const without = [...this.#nodes.values()].filter(({ ID }) => !places.has(ID));
    const needsAll = this.#isGlobal || !this.#followsVolumes;
    if (without.length === 0 || (!needsAll && without.length < this.#nodes.size)) return undefined;
    const subject = `the external volume ${this.#name}`;
    const others = this.#volumes.filter(({ NodeID }) => !this.#nodes.has(NodeID));
    return [
      `${subject} does not exist on ${abbreviatedNodeList(without)}`,
      others.length > 0 ? ` (the constraints exclude ${this.#placesOf(others)}, where it does)` : '',
      this.#followsVolumes
        ? `: no task of ${this.#service} starts there until you create it (docker volume create ${this.#name})`
        : `: tasks of ${this.#service} get an empty one there`,
    ].join('');
  }

  /** Of a mount that is new: whether the service may start with other data than its owner expects. */
  unclearData(): string | undefined {
    if (requestedStorageOf(this.names.mount) !== 'local' || !this.#followsVolumes) return undefined;
    const copies = this.#volumes.filter(
      ({ Description, IsGivenUp }) => !IsGivenUp && storageOf(Description!) === 'local',
    );
    const allowed = copies.filter(({ NodeID }) => this.#nodes.has(NodeID));
    if (copies.length === 0) return undefined;
    const allData = [...this.currentData().values()];
    const data = allData.filter(({ source }) => source === this.#name);
    const recorded = copies.filter((volume) => data.some((one) => volumeOfData(this.view, one) === volume));
    if (allowed.length === 0) {
      const outcome =
        recorded.length > 0 && !this.#isGlobal
          ? 'its tasks wait for that data'
          : 'its tasks start with an empty volume';
      return `the volume ${this.#name} exists on ${this.#placesOf(copies)}, which the constraints of ${this.#service} exclude: ${outcome}`;
    }
    if (this.#isGlobal) return undefined;
    const homes = this.#homesIn(allData);
    if (homes.length > 0) {
      if (copies.some(({ NodeID }) => homes.some(({ ID }) => ID === NodeID))) return undefined;
      const waits = recorded.length > 0;
      return `the volume ${this.#name} exists on ${this.#placesOf(copies)}, but ${this.#service} has its other data on ${abbreviatedNodeList(homes)}: its tasks ${waits ? 'wait, as no node has both' : 'stay there, and start with an empty one'}`;
    }
    if (recorded.length > 0) return undefined;
    const twins = allowed.filter((one) =>
      allowed.some((other) => other !== one && nameOfVolume(other) === nameOfVolume(one)),
    );
    const hasLostData = data.some(({ replica, nodeID }) => replica.serviceName === this.#service && nodeID === '');
    if (twins.length === 0 && !hasLostData) return undefined;
    if (twins.length === 0)
      return `the volume ${this.#name} that ${this.#service} had was removed or given up: it gets the one on ${this.#placesOf(allowed)}. Remove that one too if it is out of date`;
    return `${this.#placesOf(twins)} each have an unused volume ${this.#name}, and a task of ${this.#service} may get any of them: choose with a constraint, or remove those that are out of date`;
  }

  /** The nodes on which the service's replicas have data in volumes that they keep. */
  #homesIn(data: readonly ReplicaData[]): Node[] {
    const sources = new Set(namedMountsOf(this.names.spec.TaskTemplate).map(({ Source }) => Source));
    const own = data.filter(
      (one) => one.isLocal && one.replica.serviceName === this.#service && sources.has(one.source),
    );
    return [...new Set(own.flatMap(({ nodeID }) => this.#nodes.get(nodeID) ?? []))];
  }

  #placesOf(volumes: readonly Volume[]): string {
    return abbreviatedNodeList(volumes.flatMap(({ NodeID }) => this.view.get('Node', NodeID) ?? []));
  }
}

/** With secrets covered, for every caller: answers end up in the logs of pipelines. */
function describeDriver({ Driver, Options }: VolumeDriver, labels: Record<string, string> | undefined): string {
  const options = Object.entries(concealMountOptions(Options, maskedVolumeLabel.read(labels))).map(
    ([name, value]) => `${name}=${value}`,
  );
  return `the driver ${Driver} ${options.length === 0 ? 'without options' : `with ${options.sort().join(' ')}`}`;
}
