import { codeOf, ShoalError } from '../../model/errors.js';
import type { RaftStatus } from '../../raft/node.js';
import type { NodeState } from '../state/state-directory.js';

/** Errors that may not occur with another manager or later: not reachable, or no leader yet. */
const temporaryErrors: ReadonlySet<string> = new Set(['unavailable', 'no-leader', 'overloaded', 'not-a-manager']);

export function isTemporary(error: unknown): boolean {
  return temporaryErrors.has(codeOf(error));
}

const isRefusal = (error: unknown) => ['forbidden', 'node-removed', 'unauthorized'].includes(codeOf(error));

/** The managers that a node can call: the members of the Raft group while it is one of them, else those that were last reported to it. */
export class KnownManagers {
  /** The manager that last called this node while it had no session, until the managers are reported again. */
  announced: { nodeID: string; address: string } | undefined;

  constructor(
    private readonly state: () => Pick<NodeState, 'nodeID' | 'advertiseAddress' | 'managers'>,
    /** Undefined while this node is no manager. */
    private readonly raftStatus: () => Pick<RaftStatus, 'role' | 'leader' | 'members'> | undefined,
    /** Where to connect for an advertised address. */
    private readonly dialAddress = (address: string) => address,
  ) {}

  /** Addresses of every manager but this node. One that announced itself comes first: the others may be gone for good. */
  otherAddresses(): string[] {
    const { nodeID, advertiseAddress } = this.state();
    const announced = this.announced === undefined ? [] : [this.announced];
    const known = [...announced, ...(this.raftStatus()?.members ?? []), ...this.reported()];
    const others = new Set(known.filter((one) => one.nodeID !== nodeID).map(({ address }) => address));
    others.delete(advertiseAddress);
    return [...others];
  }

  /**
   * Whether the Raft group knows this manager by an address that it no longer has. Its own log tells that only while it has a leader. If the leader has
   * moved too, neither can call the other, and only the node's session with a third manager tells.
   */
  haveFormerAddress(hasSession: boolean): boolean {
    const { nodeID, advertiseAddress } = this.state();
    const status = this.raftStatus();
    if (status === undefined) return false;
    const current = [...(status.leader === 0 ? [] : status.members), ...(hasSession ? this.reported() : [])];
    return current.some((one) => one.nodeID === nodeID && one.address !== advertiseAddress);
  }

  /** Whether this node's manager hears from no leader, and is not among the managers that were last reported. */
  seemToLackThisNode(): boolean {
    return this.raftStatus()?.leader === 0 && !this.reported().some(({ nodeID }) => nodeID === this.state().nodeID);
  }

  private reported(): { nodeID: string; address: string }[] {
    return this.state().managers.map(({ NodeID, Addr }) => ({ nodeID: NodeID, address: Addr }));
  }

  /** This node's own manager comes last, unless it leads and has moved: the others would forward the call to its former address. */
  private addressesToCall(): string[] {
    const [own, others, status] = [this.state().advertiseAddress, this.otherAddresses(), this.raftStatus()];
    if (status === undefined) return others;
    return status.role === 'leader' && this.haveFormerAddress(false) ? [own, ...others] : [...others, own];
  }

  /** Returns the first response of any manager. Throws the last error, but a refusal rather than a missing response. */
  async callAny<T>(call: (address: string) => Promise<T>): Promise<T> {
    let failure: unknown = new ShoalError('unavailable', 'no manager is known');
    const tried = new Set<string>();
    for (;;) {
      // Chosen anew each time: a lost manager takes seconds to fail, and another may announce itself meanwhile.
      const address = this.addressesToCall().find((one) => !tried.has(one));
      if (address === undefined) throw failure;
      tried.add(address);
      try {
        return await call(this.dialAddress(address));
      } catch (error) {
        if (!isRefusal(failure)) failure = error;
      }
    }
  }
}
