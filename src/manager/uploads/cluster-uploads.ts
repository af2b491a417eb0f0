import { DeadlineTimer } from '../../model/async/deadline-timer.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import type { NodeEndpoint } from '../../model/encoding/rpc.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import type { Runtime } from '../../model/runtime.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { isFinal } from '../../model/task/task-states.js';
import type { BlobBatch, BlobRequest, MissingBlobs, Node, ServiceSpec, UploadsHandlers } from '../../model/types.js';
import { hasOwnPlace, uploadDigestsOf } from '../../model/volume/project-mounts.js';
import { blobDigest } from '../../model/volume/upload-format.js';
import { callOnce, unaryHandler } from '../../security/grpc-calls.js';
import type { IdentityOf } from '../../security/identity.js';
import { trashedSpecs } from '../../store/restorable-specs.js';
import type { Commit, View } from '../../store/view.js';
import { blobBatch_count } from './blob-packs.js';
import type { UploadStore } from './upload-store.js';

interface UploadsManager {
  view: View;
  read(): Promise<View>;
  nodes: { endpointOf(node: Node): NodeEndpoint };
}

/** How long an upload is kept for its deployment, which may build images first. */
const lease_ms = 2 * 3_600_000;
const delay_ms = { afterChange: 2_000, afterFailure: 30_000, routine: 3_600_000 };
const timeouts_ms = { Read: 60_000, Replicate: 900_000 };
/** A backup is held in memory, so it has only about this much of earlier deployments. */
const backupHistory_bytes = 64 * 1024 ** 2;

/** Keeps the uploads that the replicated state refers to on every manager, and serves them to nodes. */
export class ClusterUploads {
  /** By stack and digest: when each ends. */
  readonly #leases = new Map<string, Map<string, number>>();
  readonly #fetches = new Map<string, SerialQueue>();
  readonly #reviews = new SerialQueue();
  /** Digests by stack, as of the last review that found them all here. */
  readonly #complete = new Map<string, ReadonlySet<string>>();
  /** Leases do not survive a restart, so nothing is removed at first. */
  #cleanUpAt_ms: number;
  readonly #timer: DeadlineTimer;

  constructor(
    readonly store: UploadStore,
    private readonly manager: UploadsManager,
    private readonly runtime: Pick<Runtime, 'clock' | 'log' | 'limitations'> & { nodeID: string },
  ) {
    this.#cleanUpAt_ms = runtime.clock.monotonic() + lease_ms;
    this.#timer = new DeadlineTimer(runtime.clock, async () => {
      const isDone = await this.#reviews
        .run(() => this.#review())
        .catch((error) => void runtime.log.debug('uploads were not reviewed', { reason: messageOf(error) }));
      this.#timer.callWithin(isDone ? delay_ms.routine : delay_ms.afterFailure);
    });
    this.#timer.callWithin(delay_ms.afterChange);
  }

  recordCommit({ changes }: Commit): void {
    if (this.manager.view.count('StackProject') > 0 && changes.some(({ kind }) => kind === 'Service'))
      this.#timer.callWithin(delay_ms.afterChange);
  }

  stop(): Promise<void> {
    this.#timer.stop();
    this.runtime.limitations?.set('uploads-missing', undefined);
    return this.store.close();
  }

  /** Keeps the uploads for a deployment that is to come. */
  lease(stack: string, uploads: readonly string[]): void {
    const leases = this.#leases.getOrInsertComputed(stack, () => new Map());
    for (const digest of uploads) leases.set(digest, this.runtime.clock.monotonic() + lease_ms);
  }

  /** Resolves once a quorum of the managers has the uploads on disk. `leaving`: the ID of one that does not count. */
  async replicate(Stack: string, Digests: string[], leaving = ''): Promise<void> {
    this.lease(Stack, Digests);
    await this.#fetch(Stack, Digests);
    const managers = this.#managers().filter(({ ID }) => ID !== leaving);
    const quorum = Math.floor(managers.length / 2) + 1;
    const failures: string[] = [];
    let copies = 0;
    await new Promise<unknown>((resolve) => {
      const copy = async (node: Node) => {
        if (node.ID !== this.runtime.nodeID) await this.#call(node, 'Replicate', { Stack, Digests });
        if (++copies >= quorum) resolve(undefined);
      };
      const record = (node: Node, error: unknown) => failures.push(`${nodeDisplayName(node)}: ${messageOf(error)}`);
      void Promise.all(managers.map((node) => copy(node).catch((error) => record(node, error)))).then(resolve);
    });
    if (copies >= quorum || failures.length === 0) return;
    const what = `the uploaded files of stack ${Stack} did not reach a quorum of managers`;
    throw new ShoalError('failed-precondition', `${what} (${failures.join('; ')})`);
  }

  /** A demoted manager deletes its uploads, which a new manager may not have fetched yet. Those that are lost already hold nothing up. */
  async prepareDemotion({ ID, Spec, Status }: Node): Promise<void> {
    if (Spec?.Role !== 'manager' || Status?.State === 'down') return;
    for (const [stack, digests] of usedUploads(this.manager.view, 'all'))
      for (const digest of digests)
        await this.replicate(stack, [digest], ID).catch((error) => {
          if (!['not-found', 'invalid-argument'].includes(codeOf(error))) throw error;
        });
  }

  /** The blobs for a backup of this state. A lost upload does not prevent the backup: the limitation `uploads-missing` reports it. */
  async *backUp(view: View): AsyncIterable<BlobBatch> {
    const saved = new Map<string, Set<string>>();
    for (const [stack, digests] of usedUploads(view, 'current')) {
      for (const digest of digests) await this.#fetch(stack, [digest]).catch(() => this.#reviewAgain(stack));
      saved.set(stack, await this.store.blobsOf(stack, digests));
      yield* this.store.batches(stack, saved.get(stack)!);
    }
    let room_bytes = backupHistory_bytes;
    for (const [stack, digests] of usedUploads(view, 'all')) {
      const earlier = [...(await this.store.blobsOf(stack, digests))].filter((blob) => !saved.get(stack)?.has(blob));
      for await (const batch of this.store.batches(stack, earlier)) {
        for (const { length } of batch.Blobs) room_bytes -= length;
        if (room_bytes < 0) return;
        yield batch;
      }
    }
  }

  handlers(identityOf: IdentityOf): UploadsHandlers {
    return {
      Read: unaryHandler(async ({ Stack, Digests }: BlobRequest, call) => {
        const [{ nodeID }, { view }] = [identityOf(call), this.manager];
        const hasTask = [...view.tasksOfNode(nodeID)].some(({ ServiceLabels }) => ServiceLabels[stackLabel] === Stack);
        if (!hasTask && view.get('Node', nodeID)?.Spec?.Role !== 'manager')
          throw new ShoalError('forbidden', `the node has no task of stack ${Stack}`);
        const { value } = await this.store.batches(Stack, Digests).next();
        if (value?.Blobs.length) return value;
        this.#reviewAgain(Stack);
        throw lostUploads(Stack);
      }),
      Replicate: unaryHandler(async ({ Stack, Digests }: BlobRequest, call) => {
        this.lease(Stack, Digests);
        await this.#fetch(Stack, Digests, identityOf(call).nodeID);
        return {};
      }),
    };
  }

  #managers(): Node[] {
    return [...this.manager.view.list('Node')].filter(({ RaftID, Spec }) => RaftID > 0 && Spec?.Role === 'manager');
  }

  async #call(node: Node, method: 'Read' | 'Replicate', request: BlobRequest): Promise<BlobBatch> {
    const { address, credentials } = this.manager.nodes.endpointOf(node);
    return callOnce('Uploads', method, address, request, { credentials, timeout_ms: timeouts_ms[method] });
  }

  /** Completes the uploads from other managers, beginning with `holder`. Throws `not-found` if they cannot. */
  #fetch(Stack: string, uploads: readonly string[], holder = ''): Promise<void> {
    const asSet = ({ Lists, Chunks }: MissingBlobs) => new Set([...Lists, ...Chunks]);
    return this.#fetches
      .getOrInsertComputed(Stack, () => new SerialQueue())
      .run(async () => {
        const peers = this.#managers().filter(({ ID }) => ID !== this.runtime.nodeID);
        peers.sort((a, b) => Number(b.ID === holder) - Number(a.ID === holder));
        for (let missing = new Set<string>(); ;) {
          if (missing.size === 0) missing = asSet(await this.store.findMissing(Stack, uploads));
          if (missing.size === 0) return;
          if (peers[0] === undefined) throw lostUploads(Stack);
          const Digests = [...missing].slice(0, blobBatch_count);
          const batch = await this.#call(peers[0], 'Read', { Stack, Digests }).catch(() => undefined);
          const Blobs = batch?.Blobs.filter((blob) => missing.delete(blobDigest(blob))) ?? [];
          if (Blobs.length === 0) peers.shift();
          else await this.store.add({ Stack, Blobs });
        }
      });
  }

  #reviewAgain(stack: string): void {
    if (this.#complete.delete(stack)) this.#timer.callWithin(delay_ms.afterFailure);
  }

  /** Resolves with whether this manager has all that services use. */
  async #review(): Promise<boolean> {
    const view = await this.manager.read();
    const [all, current] = [usedUploads(view, 'all'), usedUploads(view, 'current')];
    if (this.runtime.clock.monotonic() >= this.#cleanUpAt_ms) await this.#cleanUp(all);
    const failures = new Map<string, string>();
    for (const [stack, digests] of all) {
      for (const digest of digests) {
        if (this.#complete.get(stack)?.has(digest)) continue;
        await this.#fetch(stack, [digest]).catch((error) => {
          digests.delete(digest);
          if (current.get(stack)?.has(digest)) failures.set(stack, messageOf(error));
        });
      }
      this.#complete.set(stack, digests);
    }
    if (!this.#timer.isStopped)
      this.runtime.limitations?.set('uploads-missing', [...failures.values()][0], [...failures.keys()]);
    return failures.size === 0;
  }

  async #cleanUp(used: ReadonlyMap<string, ReadonlySet<string>>): Promise<void> {
    const now_ms = this.runtime.clock.monotonic();
    this.#cleanUpAt_ms = now_ms + delay_ms.routine;
    this.#complete.clear();
    for (const leases of this.#leases.values())
      for (const [digest, end_ms] of leases) if (end_ms <= now_ms) leases.delete(digest);
    for (const stack of await this.store.stacks())
      await this.store.keepOnly(stack, [...(used.get(stack) ?? []), ...(this.#leases.get(stack)?.keys() ?? [])]);
  }
}

const lostUploads = (stack: string) =>
  new ShoalError(
    'not-found',
    `no reachable manager has the uploaded files of stack ${stack}; deploy them again from the project`,
  );

/** The digests of uploads by stack. `current`: of services and unfinished tasks. `all`: then those that a rollback or the trash may need, the newest first. */
export function usedUploads(view: View, which: 'current' | 'all'): Map<string, Set<string>> {
  const used = new Map<string, Set<string>>();
  const add = (spec: Pick<ServiceSpec, 'Labels' | 'TaskTemplate'> | null | undefined) => {
    const stack = spec?.Labels[stackLabel] ?? '';
    for (const digest of uploadDigestsOf(spec?.TaskTemplate))
      if (hasOwnPlace(stack)) used.getOrInsertComputed(stack, () => new Set()).add(digest);
  };
  if (view.count('StackProject') === 0) return used;
  for (const { Spec } of view.list('Service')) add(Spec);
  for (const { ServiceLabels, Spec, Status } of view.list('Task'))
    if (!isFinal(Status?.State ?? '')) add({ Labels: ServiceLabels, TaskTemplate: Spec });
  if (which === 'current') return used;
  for (const { PreviousSpec, Release, OpenRelease } of view.list('Service'))
    [PreviousSpec, OpenRelease?.OtherSpec ?? Release?.FormerSpec].forEach(add);
  for (const { Content } of [...view.list('Deployment')].reverse())
    for (const { Spec } of Content?.Services ?? []) add(Spec);
  for (const spec of trashedSpecs(view)) add(spec);
  return used;
}
