import { isIP } from 'node:net';
import { timestamp } from '../../model/async/clock.js';
import { ShoalError } from '../../model/errors.js';
import { newID } from '../../model/ids.js';
import { addressPart, familyOf, parseIP } from '../../model/network/ip.js';
import type { Runtime } from '../../model/runtime.js';
import { isNetworkAttachment } from '../../model/task/network-attachment.js';
import { isFinal } from '../../model/task/task-states.js';
import type { AttachNetworkRequest, AttachNetworkResponse, OperationInit, Task } from '../../model/types.js';
import type { Commit, Proposer, View } from '../../store/view.js';

export interface NetworkAttachmentsOptions extends Pick<Runtime, 'clock' | 'random'> {
  store: View & { watch(call: (commit: Commit) => void): () => void };
  proposer: Proposer;
  checkServing(): void;
}

/** How long to wait for the leader's next plan. */
const addressTimeout_ms = 15_000;
// Attachments are stored: the limit is above what any correct node needs, and low enough for the state.
const attachmentsOfNode_max = 1_024;
/** Each request is a Raft entry. */
const pendingByNode_max = 32;
const name_max = 255;
const list_max = 64;

/**
 * Gives containers of `docker run` an address on an overlay network: creates a task that holds the address, and waits until the leader has
 * allocated it.
 */
export class NetworkAttachments {
  private readonly pendingByNode = new Map<string, number>();

  constructor(private readonly options: NetworkAttachmentsOptions) {}

  /**
   * The task of this container on this network with its address, an existing or a new one. Throws `not-found`, `forbidden` for a network
   * that is not attachable, and `failed-precondition` when no address is available, with Docker's texts.
   */
  async attach(nodeID: string, request: AttachNetworkRequest): Promise<AttachNetworkResponse> {
    const pending = this.pendingByNode.get(nodeID) ?? 0;
    if (pending >= pendingByNode_max) {
      throw new ShoalError('overloaded', `node ${nodeID} already has ${pending} attachment requests in progress`);
    }
    this.pendingByNode.set(nodeID, pending + 1);
    try {
      return { Task: await this.findOrCreateTask(nodeID, request) };
    } finally {
      const left = (this.pendingByNode.get(nodeID) ?? 1) - 1;
      if (left > 0) this.pendingByNode.set(nodeID, left);
      else this.pendingByNode.delete(nodeID);
    }
  }

  private async findOrCreateTask(nodeID: string, request: AttachNetworkRequest): Promise<Task> {
    const { store, checkServing } = this.options;
    checkServing();
    validateRequest(request);
    const network = store.get('Network', request.NetworkID);
    if (network === undefined) throw new ShoalError('not-found', `network ${request.NetworkID} not found`);
    if (network.Spec?.Attachable !== true) {
      throw new ShoalError(
        'forbidden',
        `rpc error: code = PermissionDenied desc = network ${network.Spec?.Name} not manually attachable`,
      );
    }
    const attached = [...store.tasksOfNode(nodeID)].filter(isNetworkAttachment);
    const same = attached.find((task) => matchesRequest(task, request));
    if (same === undefined && attached.length >= attachmentsOfNode_max) {
      throw new ShoalError('overloaded', `node ${nodeID} already has ${attached.length} network attachments`);
    }
    const id = same?.ID ?? (await this.createTask(nodeID, request));
    return this.waitForAddress(id);
  }

  private async createTask(nodeID: string, request: AttachNetworkRequest): Promise<string> {
    const { clock, random } = this.options;
    const ID = newID(random);
    const { NetworkID, ContainerID, ContainerName, Hostname, Aliases, Nameservers, Address, Address6 } = request;
    const Addresses = [Address, Address6].filter((address) => address !== '');
    await this.propose({
      Action: 'create',
      ID,
      Task: {
        ID,
        Name: ContainerName,
        NodeID: nodeID,
        DesiredState: 'running',
        Spec: {
          Runtime: 'attachment',
          NetworkAttachmentSpec: { ContainerID, Hostname, Nameservers },
          Networks: [{ Target: NetworkID, Aliases, Addresses }],
        },
        Status: { Timestamp: timestamp(clock), State: 'new', Message: 'created' },
      },
    });
    return ID;
  }

  /** Waits until the task has an address. Removes it when there is none. */
  private async waitForAddress(id: string): Promise<Task> {
    const { store, clock } = this.options;
    let settle: (() => void) | undefined;
    let isLate = false;
    const unwatch = store.watch(({ changes }) => {
      if (changes.some((change) => change.id === id)) settle?.();
    });
    const cancel = clock.after(addressTimeout_ms, () => {
      isLate = true;
      settle?.();
    });
    try {
      for (;;) {
        const task = store.get('Task', id);
        if (task === undefined)
          throw new ShoalError('not-found', 'the network or the node was removed in the meantime');
        if (task.NetworksAttachments.length > 0) return task;
        const reason = task.Status?.Err || (isLate ? 'context deadline exceeded' : '');
        if (reason !== '') {
          await this.propose({ Action: 'remove', Kind: 'Task', ID: id }).catch(() => {}); // if this fails, its node removes it
          throw new ShoalError(isLate ? 'unavailable' : 'failed-precondition', reason);
        }
        await new Promise<void>((resolve) => {
          settle = resolve;
        });
      }
    } finally {
      unwatch();
      cancel();
    }
  }

  private async propose(operation: OperationInit): Promise<void> {
    const { proposer, clock } = this.options;
    await proposer.propose({ Operations: [operation], Origin: 'dispatcher', Time: timestamp(clock) });
  }
}

/** Whether the task is for this container on this network, and has, or may get, the requested addresses. */
function matchesRequest(task: Task, { NetworkID, ContainerID, Address, Address6 }: AttachNetworkRequest): boolean {
  if (isFinal(task.Status?.State ?? '') || task.Spec?.NetworkAttachmentSpec?.ContainerID !== ContainerID) return false;
  if (task.Spec.Networks[0]?.Target !== NetworkID) return false;
  const has = task.NetworksAttachments[0]?.Addresses.map(addressPart);
  return has === undefined || [Address, Address6].every((address) => address === '' || has.includes(address));
}

/** Throws `invalid-argument` naming the field. */
function validateRequest(request: AttachNetworkRequest): void {
  const fail = (field: string, what: string): never => {
    throw new ShoalError('invalid-argument', `AttachNetwork.${field}: ${what}`);
  };
  if (!/^[0-9a-f]{64}$/.test(request.ContainerID)) fail('ContainerID', 'must be 64 hexadecimal digits');
  for (const [field, family] of [
    ['Address', 4],
    ['Address6', 6],
  ] as const) {
    const address = parseIP(request[field]);
    if (request[field] === '' || (address !== undefined && familyOf(address) === family)) continue;
    fail(field, `must be an IPv${family} address`);
  }
  const names = { ContainerName: [request.ContainerName], Hostname: [request.Hostname], Aliases: request.Aliases };
  for (const [field, list] of Object.entries(names)) {
    if (list.length > list_max) fail(field, `must be at most ${list_max}`);
    for (const name of list) {
      if (!/^[\x21-\x7e]*$/.test(name) || name.length > name_max) {
        fail(field, `must be at most ${name_max} ASCII characters without spaces`);
      }
    }
  }
  if (request.Nameservers.length > list_max || request.Nameservers.some((one) => isIP(one) === 0)) {
    fail('Nameservers', `must be at most ${list_max} addresses`);
  }
}
