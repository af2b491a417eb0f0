import * as features from '../../features/claims.js';
import { matchesStack } from '../../model/access/roles.js';
import { memoized } from '../../model/collections.js';
import { formatBlock, parseBlocks } from '../../model/network/ip.js';
import { isPerNode } from '../../model/network/per-node-networks.js';
import { repositoryOf } from '../../model/service/image-name.js';
import { imageNameOf } from '../../model/service/image-pin.js';
import { isIngressPort, publishedPortKey } from '../../model/service/published-ports.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import { stackOf, versionOfLabel } from '../../model/service/stack-label.js';
import type { Claim, Network, OperationInit, Service, ServiceSpec } from '../../model/types.js';
import type { ClaimKind, FeatureClaims, HeldClaim } from '../../store/feature-claims.js';
import type { ObjectTypes } from '../../store/kinds.js';
import { withPendingOperations } from '../../store/pending-view.js';
import { memoizedByState, type View } from '../../store/view.js';

// Who has the names, ports and addresses that stacks compete for. What a stack gives up stays reserved for it, so that it survives `stack rm`.

export const reservation_days = 7;

export const claimingKinds = ['Service', 'Network', 'Secret', 'Config'] as const;
export type ClaimingKind = (typeof claimingKinds)[number];

/** In lower case. Placeholders that cannot spell a chosen name are filled with examples; other templates stay. */
export function hostnameOfTasks({ Name, TaskTemplate }: ServiceSpec): string {
  return (TaskTemplate?.ContainerSpec?.Hostname ?? '')
    .replace(/\{\{\s*\.(?:Service|Task)\.Name\s*\}\}/g, Name)
    .replace(/\{\{\s*\.Task\.Slot\s*\}\}/g, '1')
    .replace(/\{\{\s*\.(?:(?:Service|Task|Node)\.ID|Node\.Hostname)\s*\}\}/g, `${Name}-id`)
    .toLowerCase();
}

export function dnsClaimsOf(spec: ServiceSpec): HeldClaim[] {
  return networkAttachmentsOf(spec).flatMap(({ Target, Aliases }) =>
    [spec.Name, hostnameOfTasks(spec), ...Aliases]
      .filter((name) => name !== '')
      .map((name): HeldClaim => ({ Kind: 'dns', Value: name.toLowerCase(), networkID: Target, use: Target })),
  );
}

/** Engines answer hostnames themselves, so those cannot be private. */
export function publicDnsClaimsOf(spec: ServiceSpec, alias: Service['PrivateAlias']): HeldClaim[] {
  return dnsClaimsOf(spec).filter(
    ({ Value, networkID = '' }) =>
      Value !== alias?.Name || !alias.NetworkIDs.includes(networkID) || Value === hostnameOfTasks(spec),
  );
}

/** The endpoint follows the spec with a delay, so only its assigned ports count. */
export function portClaimsOf({ Spec, Endpoint }: Pick<Service, 'Spec' | 'Endpoint'>): HeldClaim[] {
  const requested = Spec?.EndpointSpec?.Ports ?? [];
  const assigned = (Endpoint?.Ports ?? []).filter(({ TargetPort }) =>
    requested.some((port) => port.PublishedPort === 0 && port.TargetPort === TargetPort),
  );
  return [...requested, ...assigned]
    .filter(({ PublishedPort }) => PublishedPort > 0)
    .map((port) => ({
      Kind: 'port',
      Value: publishedPortKey(port),
      isUnique: isIngressPort(port),
      use: port.PublishMode || 'ingress',
    }));
}

/** Without those that the cluster has chosen. */
export const requestedSubnetsOf = ({ Spec }: Network): string[] =>
  isPerNode({ Spec })
    ? []
    : parseBlocks((Spec?.IPAMOptions?.Configs ?? []).map(({ Subnet }) => Subnet)).map(formatBlock);

export const featureClaimsOf = (spec: ServiceSpec): HeldClaim[] =>
  Object.values<FeatureClaims>(features).flatMap((one) => one.claimsOf?.(spec) ?? []);

const claimsOfService = memoized((service: Service): HeldClaim[] => [
  ...portClaimsOf(service),
  ...publicDnsClaimsOf(service.Spec!, service.PrivateAlias),
  ...featureClaimsOf(service.Spec!),
  ...(service.RegistryAuth ? [{ Kind: 'repository' as const, Value: repositoryOf(imageNameOf(service.Spec)) }] : []),
]);

function claimsOf(kind: ClaimingKind, object: ObjectTypes[ClaimingKind] | undefined): HeldClaim[] {
  if (!object?.Spec) return [];
  const name: HeldClaim = { Kind: kind, Value: object.Spec.Name, isUnique: true, use: 'name' };
  if (kind === 'Service') return [name, ...claimsOfService(object as Service)];
  if (kind !== 'Network') return versionOfLabel in object.Spec.Labels ? [] : [name];
  return [name, ...requestedSubnetsOf(object as Network).map((Value): HeldClaim => ({ Kind: 'subnet', Value }))];
}

const keyOf = ({ Kind, Value }: Claim | HeldClaim) => `${Kind} ${Value.toLowerCase()}`;

/** The owners of all claims in one state of the cluster. Each index is built at its first use. */
export class ClaimOwners {
  static readonly of = memoizedByState((view) => new ClaimOwners(view));

  #held: Map<string, { stack: string; claim: HeldClaim }[]> | undefined;
  #reserved: Map<string, { stack: string; claim: Claim }[]> | undefined;
  #usersOfNetworks: Map<string, Set<string>> | undefined;
  readonly #view: View;

  private constructor(view: View) {
    this.#view = view;
  }

  /** Whether a stack outside the pattern has the claim, or had it last. Duplicates that the store refuses are left to its message. */
  belongsToOthers(stacks: string, wanted: HeldClaim): boolean {
    const holders = this.holdersOf(wanted);
    if (wanted.isUnique && holders.some(({ claim }) => claim.isUnique)) return false;
    const reserved = this.#reservedClaims().get(keyOf(wanted)) ?? [];
    const own = this.#ownReservation(stacks, wanted);
    const hasShared = (first: string, second: string) =>
      reserved.some(({ stack, claim }) => stack === first && claim.SharedWith.includes(second));
    const isPartner = (stack: string) => own && (hasShared(own.stack, stack) || hasShared(stack, own.stack));
    // Having a DNS name on one network gives no right to it where another stack has reserved it.
    const isHeld = holders.some(({ claim }) => claim.networkID === wanted.networkID);
    const last = isHeld
      ? []
      : reserved.filter(({ claim }) => holders.length === 0 || claim.Use === wanted.use).slice(-1);
    const owners = [...holders, ...last];
    return owners.some(({ stack }) => !matchesStack(stacks, stack) && !isPartner(stack));
  }

  /** Whether these stacks gave up the claim, and no other has got it since. */
  isReservedFor(stacks: string, wanted: HeldClaim): boolean {
    return this.#ownReservation(stacks, wanted) !== undefined && !this.belongsToOthers(stacks, wanted);
  }

  holdersOf(wanted: HeldClaim) {
    return (this.#heldClaims().get(keyOf(wanted)) ?? []).filter(({ claim }) => this.isContested(claim));
  }

  /** The values that nobody has now, and whose last owner passes the test. */
  reserved(kind: ClaimKind, isOwner: (stack: string) => boolean): string[] {
    return Array.from(this.#reservedClaims().values(), (all) => all.at(-1)!)
      .filter(({ stack, claim }) => claim.Kind === kind && isOwner(stack) && !this.#heldClaims().has(keyOf(claim)))
      .map(({ claim }) => claim.Value);
  }

  /** The IDs of the removed services of this name that were in another stack at their end. */
  removedServicesOfOthers(stack: string, name: string): string[] {
    const reserved = this.#reservedClaims().get(keyOf({ Kind: 'Service', Value: name })) ?? [];
    return reserved.filter((one) => one.stack !== stack).map(({ claim }) => claim.ServiceID);
  }

  /** False for a DNS name on a network that only one stack uses. */
  isContested({ networkID }: HeldClaim): boolean {
    if (networkID === undefined) return true;
    const stacks = this.stacksOn(networkID);
    return stacks.size > 1 || stacks.has('');
  }

  /** The network's own stack, and those of its services. Empty for a network of the engine, which has no names. */
  stacksOn(networkID: string): ReadonlySet<string> {
    if (this.#usersOfNetworks === undefined) {
      this.#usersOfNetworks = new Map([...this.#view.list('Network')].map((one) => [one.ID, new Set([stackOf(one)])]));
      for (const service of this.#view.list('Service'))
        for (const { Target } of networkAttachmentsOf(service.Spec))
          this.#usersOfNetworks.get(Target)?.add(stackOf(service));
    }
    return this.#usersOfNetworks.get(networkID) ?? new Set();
  }

  #heldClaims() {
    this.#held ??= Map.groupBy(
      claimingKinds.flatMap((kind) =>
        [...this.#view.list(kind)].flatMap((one) =>
          claimsOf(kind, one).map((claim) => ({ stack: stackOf(one), claim })),
        ),
      ),
      ({ claim }) => keyOf(claim),
    );
    return this.#held;
  }

  /** An admin's removal ends the earlier ones. */
  #ownReservation(stacks: string, wanted: HeldClaim) {
    const last = this.#reservedClaims()
      .get(keyOf(wanted))
      ?.findLast(({ stack, claim }) => matchesStack(stacks, stack) && ['', wanted.use].includes(claim.Use));
    return last?.claim.Use ? last : undefined;
  }

  /** Oldest first. */
  #reservedClaims() {
    this.#reserved ??= Map.groupBy(
      [...this.#view.list('Reservation')].flatMap(({ Stack: stack, Claims }) =>
        Claims.map((claim) => ({ stack, claim })),
      ),
      ({ claim }) => keyOf(claim),
    );
    return this.#reserved;
  }
}

/** An empty reservation, which tokens write with each new claim. It never expires. */
export const claimsVersionID = 'claims';

export const claimsVersionOf = (view: View): number => view.get('Reservation', claimsVersionID)?.Version?.Index ?? 0;

/** Operations that make the store reject a change with new claims if a token has claimed anything since `view`, through any manager. */
export function serializeNewClaims(view: View, operations: readonly OperationInit[]): OperationInit[] {
  const after = withPendingOperations(view, operations);
  const addsClaim = (operation: OperationInit) => {
    const kind = claimingKinds.find((one) => operation[one]);
    if (kind === undefined) return false;
    const keysIn = (state: View) =>
      claimsOf(kind, state.get(kind, operation[kind]!.ID ?? '')).map((one) => keyOf(one) + one.use);
    const held = new Set(keysIn(view));
    return keysIn(after).some((key) => !held.has(key));
  };
  if (!operations.some(addsClaim)) return [];
  const [ID, ExpectedVersion] = [claimsVersionID, claimsVersionOf(view)];
  return [
    { Action: 'check', Kind: 'Reservation', ID, ExpectedVersion },
    { Action: ExpectedVersion === 0 ? 'create' : 'update', ID, Reservation: { ID } },
  ];
}

/** Operations that reserve what a user's change gives up. `view`: the state before it. `time`: of the change. */
export function reserveReleasedClaims(
  view: View,
  operations: readonly OperationInit[],
  time: string,
  isAdmin: boolean,
): OperationInit[] {
  const owners = ClaimOwners.of(view);
  const byStack = new Map<string, { ID: string; claims: Map<string, Claim> }>();
  let after: View | undefined;
  for (const operation of operations) {
    const kind = claimingKinds.find((one) => operation[one] || operation.Kind === one);
    const before = kind && view.get(kind, operation[kind]?.ID || operation.ID || '');
    if (!kind || !before || operation.Action === 'check') continue;
    after ??= withPendingOperations(view, operations);
    const kept = new Set(claimsOf(kind, after.get(kind, before.ID)).map((one) => keyOf(one) + one.use));
    for (const claim of claimsOf(kind, before)) {
      if (kept.has(keyOf(claim) + claim.use) || !owners.isContested(claim)) continue;
      const ID = `${before.ID}.${view.index}.${time}`;
      const { claims } = byStack.getOrInsertComputed(stackOf(before), () => ({ ID, claims: new Map() }));
      const Use = isAdmin && operation.Action !== 'remove' ? '' : (claim.use ?? 'other');
      const holders = new Set(claim.use ? owners.holdersOf(claim).map(({ stack }) => stack) : []);
      holders.delete(stackOf(before));
      const ServiceID = claim.Kind === 'Service' ? before.ID : '';
      claims.set(keyOf(claim) + Use, {
        Kind: claim.Kind,
        Value: claim.Value,
        Use,
        SharedWith: [...holders],
        ServiceID,
      });
    }
  }
  return Array.from(byStack, ([Stack, { ID, claims }]) => ({
    Action: 'create',
    ID,
    Reservation: { ID, Stack, Claims: [...claims.values()] },
  }));
}
