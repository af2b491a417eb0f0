import type { Random } from '../../model/random.js';

export interface ManagerCandidate {
  nodeID: string;
  /** host:port of its cluster port. */
  address: string;
  preferred: boolean;
}

/**
 * Selects the manager to connect to: the preferred one first, then the others in random order, and the node itself last, because a manager
 * that is its own dispatcher would not be missed when both go down. Managers that did not respond come after all that did: otherwise half
 * of the attempts after a host's failure would be spent on it.
 */
export class ManagerSelector {
  private managers: readonly ManagerCandidate[];
  /** Addresses that failed since their last success. */
  private readonly failedSince = new Set<string>();
  /** Addresses that did not respond to the last attempt. */
  private readonly unresponsive = new Set<string>();

  /** Throws if no manager is known. */
  constructor(
    private readonly self: string,
    known: readonly { nodeID: string; address: string }[],
    private readonly random: Random,
  ) {
    if (known.length === 0) throw new Error('a node must know at least one manager');
    this.managers = known.map((one) => ({ ...one, preferred: false }));
  }

  /** Updates the list of managers. An empty list is ignored. */
  setManagers(managers: readonly ManagerCandidate[]): void {
    if (managers.length === 0) return;
    this.managers = [...managers];
    const known = new Set(managers.map((one) => one.address));
    for (const past of [this.failedSince, this.unresponsive]) {
      for (const address of past) if (!known.has(address)) past.delete(address);
    }
  }

  /** Adds a manager that announced itself, until the next list. */
  add(nodeID: string, address: string): void {
    if (this.managers.every((one) => one.address !== address))
      this.managers = [...this.managers, { nodeID, address, preferred: false }];
    this.succeeded(address);
  }

  next(): ManagerCandidate {
    if (this.haveAllFailed()) this.failedSince.clear();
    const untried = this.managers.filter((one) => !this.failedSince.has(one.address));
    const answering = untried.filter((one) => !this.unresponsive.has(one.address));
    const left = answering.length > 0 ? answering : untried;
    const preferred = left.find((one) => one.preferred);
    if (preferred !== undefined) return preferred;
    const others = left.filter((one) => one.nodeID !== this.self);
    const candidates = others.length > 0 ? others : left;
    return candidates[this.random.below(candidates.length)]!;
  }

  /** `answered`: the manager responded, but refused. */
  failed(address: string, { answered }: { answered: boolean }): void {
    this.failedSince.add(address);
    if (answered) this.unresponsive.delete(address);
    else this.unresponsive.add(address);
  }

  succeeded(address: string): void {
    this.failedSince.delete(address);
    this.unresponsive.delete(address);
  }

  /** If the manager at `address` is this node itself: another one, preferably one that answers. */
  replacementForSelf(address: string): ManagerCandidate | undefined {
    if (this.managers.find((one) => one.address === address)?.nodeID !== this.self) return undefined;
    const others = this.managers.filter((one) => one.address !== address);
    return others.find((one) => !this.failedSince.has(one.address) && !this.unresponsive.has(one.address)) ?? others[0];
  }

  /** Whether all managers have failed since the last time all of them had. */
  haveAllFailed(): boolean {
    return this.managers.every((one) => this.failedSince.has(one.address));
  }

  /** Whether a manager has responded to its last attempt, or was never tried. */
  isAnyResponsive(): boolean {
    return this.managers.some((one) => !this.unresponsive.has(one.address));
  }

  /** The preferred manager, unless it is the one at `address`. */
  preferredOver(address: string): (ManagerCandidate & { failed: boolean }) | undefined {
    const preferred = this.managers.find((one) => one.preferred);
    if (preferred === undefined || preferred.address === address) return undefined;
    return { ...preferred, failed: this.failedSince.has(preferred.address) };
  }
}
