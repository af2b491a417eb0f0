import { nodeDisplayName } from '../model/node/node-names.js';
import { type Explanation, explained, hasReason, reason } from '../model/reasons/reasons.js';
import { joinedNames } from '../model/text.js';
import type { Node, Reason } from '../model/types.js';
import type { Candidate, NodePool } from './nodes.js';

/** The local volumes that the tasks of a group mount. */
export interface VolumeRequirements {
  serviceName: string;
  volumes: readonly string[];
  /** Whether a new replica goes where the others have this volume. */
  isShared(volume: string): boolean;
  /** Whether that service's volume of this name is other data, such as the same host path on a node that constraints have given it. */
  isKeptApart?(volume: string, serviceName: string): boolean;
  displayName?(volume: string): string;
  /** Ids of the nodes that have a volume which the replica would get, whoever wrote to it. */
  nodesWithCopy?(volume: string, slot: number): readonly string[];
  /** How the replica could go on if that node has lost the volume, or is lost itself. */
  wayOut?(volume: string, slot: number, nodeID: string): string | undefined;
  /** The other replicas that run on one node with this one: its sidecars, or the one whose sidecar it is. */
  companionsOf?(slot: number): readonly Companion[];
}

export interface Companion {
  requirements: VolumeRequirements;
  slot: number;
  /** Whether constraints let the unit go to the node. */
  mayRunOn(node: Node): boolean;
}

/** One replica of a service. By its name, so that a service that is removed and created again finds its data. */
export interface Replica {
  serviceName: string;
  slot: number;
}

export interface VolumeData {
  /** '': the data was given up. */
  nodeID: string;
  /** A Raft index: the newest data counts. */
  index: number;
  /** Whether a task runs with it now. */
  isInUse: boolean;
  /** In place of a node that was removed, if tasks are to wait for its data. It is in no pool, and so gets no task. */
  removedNode?: Candidate | undefined;
}

/** A replica's copy of a volume. */
interface VolumeCopy {
  /** Undefined: no task of the replica has run with the volume. */
  data: VolumeData | undefined;
  /** Where a task is that has not run yet, and still may: it may have made the volume. */
  placedOn: string;
}

/** The nodes that a task may go to because of its volumes. */
export interface VolumeRestriction {
  /** Those that have all of the volumes. */
  candidates: readonly Candidate[];
  /** The nodes that have each volume. */
  byVolume: ReadonlyMap<string, readonly Candidate[]>;
  serviceName: string;
  /** Whether the replica has data there itself, or is about to. */
  hasHome: boolean;
  /** Whether other replicas run with the data: then it cannot be given up. */
  isInUse: boolean;
  /** See VolumeRequirements. */
  wayOut(nodeID: string): string | undefined;
  displayName(volume: string): string;
}

/** Where the data of local volumes lies. A node that has left the cluster took its data with it, unless it is a `removedNode`. */
export class VolumeLocations {
  /** By volume, service and slot. */
  readonly #copies = new Map<string, Map<string, Map<number, VolumeCopy>>>();
  /** By volume and service: the slots that were sent to its unused copies. */
  readonly #claims = new Map<string, Set<number>>();

  /** Tasks of the replica have run with the volume. */
  recordData(replica: Replica, volume: string, data: VolumeData): void {
    const copy = this.#copyOf(replica, volume);
    if (copy.data === undefined || data.index > copy.data.index) copy.data = data;
  }

  /** A task of the replica will run with the volumes, or may be about to. */
  recordPlaced(replica: Replica, volumes: readonly string[], nodeID: string): void {
    for (const volume of volumes) this.#copyOf(replica, volume).placedOn = nodeID;
  }

  /** The replica is placed, and so are the volumes of its unit, except those that lie elsewhere. */
  recordUnit(requirements: VolumeRequirements, slot: number, chosen: Candidate, nodePool: NodePool): void {
    const joining = (requirements.companionsOf?.(slot) ?? []).filter(
      (one) => this.#ownRestrictionOf(one.requirements, one.slot, nodePool)?.candidates.includes(chosen) !== false,
    );
    for (const one of [{ requirements, slot }, ...joining]) {
      const { serviceName, volumes } = one.requirements;
      this.recordPlaced({ serviceName, slot: one.slot }, volumes, chosen.node.ID);
    }
  }

  /**
   * The nodes that have the volumes of the replica and its unit; undefined if they may start with new ones on any node. A companion whose data is out
   * of the unit's reach waits alone: it must not stop the others.
   */
  restrictionOf(requirements: VolumeRequirements, slot: number, nodePool: NodePool): VolumeRestriction | undefined {
    let joint = this.#ownRestrictionOf(requirements, slot, nodePool);
    const others = (requirements.companionsOf?.(slot) ?? []).flatMap((one) => {
      const other = this.#ownRestrictionOf(one.requirements, one.slot, nodePool);
      if (other === undefined || other.hasHome) return other ?? [];
      return { ...other, candidates: other.candidates.filter(({ node }) => one.mayRunOn(node)) };
    });
    for (const other of others.sort((a, b) => Number(b.hasHome) - Number(a.hasHome))) {
      const known = joint;
      const candidates = other.candidates.filter((candidate) => known?.candidates.includes(candidate) ?? true);
      if (candidates.length === 0) continue;
      const byVolume = new Map([...other.byVolume, ...(known?.byVolume ?? [])]);
      joint = {
        candidates,
        byVolume,
        serviceName: requirements.serviceName,
        hasHome: known?.hasHome ?? false,
        isInUse: other.isInUse || Boolean(known?.isInUse),
        wayOut: wayOutOf(requirements, [...byVolume.keys()], slot),
        displayName: (volume) => (known?.byVolume.has(volume) ? known : other).displayName(volume),
      };
    }
    return joint;
  }

  #ownRestrictionOf(requirements: VolumeRequirements, slot: number, nodePool: NodePool): VolumeRestriction | undefined {
    const { serviceName, volumes, displayName = String } = requirements;
    const byVolume = new Map<string, readonly Candidate[]>();
    const homeOf = (volume: string) => this.#homeOf({ serviceName, slot }, volume, nodePool);
    const hasHome = volumes.some(homeOf); // then a volume that is added is created there, whatever lies unused elsewhere
    let isInUse = false;
    for (const volume of volumes) {
      const nodes = new Set<Candidate>();
      const ownNode = homeOf(volume);
      if (ownNode !== undefined) nodes.add(ownNode);
      else {
        for (const copy of this.#otherCopies(volume, requirements, nodePool)) {
          nodes.add(nodeOf(copy, nodePool)!);
          isInUse ||= copy.data?.isInUse ?? true;
        }
      }
      if (nodes.size === 0 && !hasHome)
        for (const node of this.#unusedCopies(volume, requirements, slot, nodePool)) nodes.add(node);
      if (nodes.size > 0) byVolume.set(volume, [...nodes]);
    }
    const [first, ...rest] = byVolume.values();
    if (first === undefined) return undefined;
    const candidates = first.filter((candidate) => rest.every((nodes) => nodes.includes(candidate)));
    const wayOut = wayOutOf(requirements, volumes, slot);
    return { candidates, byVolume, serviceName, hasHome, isInUse, wayOut, displayName };
  }

  /**
   * What a replica without data uses: the volume of other services, unless other replicas have copies apart from those; or else, if it shares, of the
   * other replicas.
   */
  #otherCopies(volume: string, requirements: VolumeRequirements, nodePool: NodePool): VolumeCopy[] {
    const { serviceName, isKeptApart } = requirements;
    const isShared = requirements.isShared(volume);
    const others: VolumeCopy[] = [];
    const siblings: VolumeCopy[] = [];
    const isTemplate = volume.includes('{{'); // which names another volume in each service
    const services = this.#copies.get(volume);
    for (const [name, copies] of services ?? []) {
      if (name === serviceName || isTemplate || isKeptApart?.(volume, name)) continue;
      for (const copy of copies.values()) if (nodeOf(copy, nodePool) !== undefined) others.push(copy);
    }
    if (others.length === 0 && !isShared) return [];
    for (const copy of services?.get(serviceName)?.values() ?? [])
      if (nodeOf(copy, nodePool) !== undefined) siblings.push(copy);
    const there = new Set(others.map((copy) => nodeOf(copy, nodePool)));
    const isApart = siblings.some((copy) => copy.data !== undefined && !there.has(nodeOf(copy, nodePool)));
    if (others.length > 0 && !isApart) return others;
    return isShared ? siblings : [];
  }

  /** The nodes with a volume that is no replica's: one that was filled by hand, or that a machine had before it joined. */
  #unusedCopies(volume: string, requirements: VolumeRequirements, slot: number, nodePool: NodePool): Candidate[] {
    const nodes = new Set(requirements.nodesWithCopy?.(volume, slot).flatMap((id) => nodePool.get(id) ?? []));
    if (nodes.size === 0 || volume.includes('.Task.')) return [...nodes]; // each slot has another name
    for (const [name, copies] of this.#copies.get(volume) ?? []) {
      if (name !== requirements.serviceName && volume.includes('.Service.')) continue;
      for (const copy of copies.values()) nodes.delete(nodeOf(copy, nodePool)!);
    }
    if (requirements.isShared(volume)) return [...nodes];
    // Each copy is for one replica: the others do not wait with it for a node that is down.
    const { serviceName } = requirements;
    const claims = this.#claims.getOrInsertComputed(`${volume}/${serviceName}`, () => new Set<number>());
    for (const other of claims) if (this.#homeOf({ serviceName, slot: other }, volume, nodePool)) claims.delete(other);
    if (claims.size < nodes.size) claims.add(slot);
    return claims.has(slot) ? [...nodes] : [];
  }

  #homeOf({ serviceName, slot }: Replica, volume: string, nodePool: NodePool): Candidate | undefined {
    const own = this.#copies.get(volume)?.get(serviceName)?.get(slot);
    return own && nodeOf(own, nodePool);
  }

  #copyOf({ serviceName, slot }: Replica, volume: string): VolumeCopy {
    const services = this.#copies.getOrInsertComputed(volume, () => new Map<string, Map<number, VolumeCopy>>());
    const replicas = services.getOrInsertComputed(serviceName, () => new Map<number, VolumeCopy>());
    return replicas.getOrInsertComputed(slot, () => ({ data: undefined, placedOn: '' }));
  }
}

const wayOutOf = (requirements: VolumeRequirements, volumes: readonly string[], slot: number) => (nodeID: string) =>
  volumes.flatMap((volume) => requirements.wayOut?.(volume, slot, nodeID) ?? [])[0];

function nodeOf({ data, placedOn }: VolumeCopy, nodePool: NodePool): Candidate | undefined {
  return nodePool.get(data?.nodeID ?? '') ?? data?.removedNode ?? nodePool.get(placedOn);
}

/** Why a task waits for its volumes, and what to do about it. `explain`: why a node that takes tasks does not take this one. */
export function explainRestriction(
  restriction: VolumeRestriction,
  explain: (candidate: Candidate) => Explanation,
): Explanation {
  const { candidates, byVolume, serviceName, isInUse, displayName } = restriction;
  const namesOf = (nodes: readonly Candidate[]) =>
    joinedNames(nodes.map(({ node }) => nodeDisplayName(node)).sort(), 'or');
  const volumes = [...byVolume.keys()];
  const flag = isInUse ? '--volume-placement ignore' : '--start-empty';
  const remedy = `to start with an empty volume elsewhere: shoal service update ${flag} ${serviceName}`;
  const [first] = candidates;
  if (first === undefined) {
    const places = volumes.map((volume) => `${displayName(volume)} is on ${namesOf(byVolume.get(volume)!)}`);
    const [main, ...others] = volumes.map((volume) =>
      reason('volumes-apart', { volume }, nodesOf(byVolume.get(volume)!)),
    );
    return explained(
      `waits, because no node has all of its volumes: ${places.join(', ')}; ${remedy}`,
      main!,
      ...others,
    );
  }
  const isOne = candidates.length === 1;
  const what = `${isOne ? 'has' : 'have'} the volume${volumes.length === 1 ? '' : 's'} ${joinedNames(volumes.map(displayName), 'and')}`;
  const why = isOne ? (unavailability(first.node) ?? explain(first)) : undefined;
  const wayOut = isOne ? restriction.wayOut(first.node.ID) : undefined;
  // A lack of resources is no reason to give up data.
  const isFull = hasReason({ Reasons: why?.reasons }, 'resources');
  const advice = wayOut ?? (isFull ? 'reserve less, or make room on that node' : remedy);
  return explained(
    `waits for ${namesOf(candidates)}, which ${what}${why ? ` (${why.text})` : ''}; ${advice}`,
    volumeNodeReason(restriction),
    ...(why?.reasons ?? []),
  );
}

const nodesOf = (candidates: readonly Candidate[]) => candidates.map(({ node }) => node);

export function volumeNodeReason({ byVolume, candidates }: VolumeRestriction): Reason {
  return reason('volume-node', { volumes: [...byVolume.keys()].join() }, nodesOf(candidates));
}

/** Why a node takes no tasks at all; undefined if it does. */
function unavailability(node: Node): Explanation | undefined {
  if (hasReason(node.Status, 'node-removed')) return explained('removed', reason('node-unavailable', {}, [node]));
  const text =
    node.Status?.State === 'ready'
      ? { active: undefined, drain: 'drained', pause: 'paused' }[node.Spec?.Availability ?? 'active']
      : 'down';
  return text === undefined ? undefined : explained(text, reason('node-unavailable', {}, [node]));
}
