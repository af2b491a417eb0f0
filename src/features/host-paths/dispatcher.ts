import { isDeepStrictEqual } from 'node:util';
import type {
  DispatcherContext,
  DispatcherFeature,
  FeatureSession,
} from '../../manager/dispatcher/dispatcher-feature.js';
import { retryOnConflict } from '../../manager/replicated-store/optimistic-updates.js';
import { timestamp } from '../../model/async/clock.js';
import { hasReason } from '../../model/reasons/reasons.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { FromNode, HostPathRequest, Service, Task } from '../../model/types.js';
import { hostMountsOf, inspectedPathsOf } from '../../model/volume/host-mounts.js';
import type { Change, Commit } from '../../store/view.js';
import { mountedPaths, storeReport } from './stored-paths.js';

const retry_ms = 3_000;
const nothing: HostPathRequest = { Paths: [], IsAwaited: false };

const awaitsPath = (task: Task | undefined) =>
  task?.NodeID === '' && isDesiredUp(task) && hasReason(task.Status, 'host-path-missing', 'host-path-ambiguous');

function changesRequest({ kind, before, after }: Change): boolean {
  if (kind === 'Task') return awaitsPath(before as Task) !== awaitsPath(after as Task);
  if (kind !== 'Service') return false;
  const [had, has] = ([before, after] as Service[]).map((one) => (one?.Spec ? inspectedPathsOf(one.Spec) : []));
  return !isDeepStrictEqual(had, has);
}

/** Asks nodes what they have at the paths that services mount, and stores their reports, on any manager. */
export class HostPathExchange implements DispatcherFeature {
  readonly #sent = new WeakMap<FeatureSession, HostPathRequest>();
  #request: HostPathRequest | undefined;

  constructor(private readonly context: DispatcherContext) {}

  sessionOpened({ nodeID }: FeatureSession): void {
    this.#send(nodeID);
  }

  recordCommit({ changes }: Commit): void {
    if (!changes.some(changesRequest)) return;
    this.#request = undefined;
    for (const { ID } of this.context.store.list('Node')) this.#send(ID);
  }

  receive(session: FeatureSession, { HostPathReport }: FromNode): void {
    const { store, proposer, clock, log } = this.context;
    if (!HostPathReport) return;
    retryOnConflict(async () => {
      const Operations = storeReport(store, session.nodeID, HostPathReport.Paths, this.#currentRequest().Paths);
      if (Operations.length > 0) await proposer.propose({ Operations, Origin: 'dispatcher', Time: timestamp(clock) });
    }).catch((error) => {
      log.debug('a report of host paths was not stored', { node: session.nodeID, error });
      this.#sent.delete(session);
      clock.after(retry_ms, () => this.#send(session.nodeID));
    });
  }

  #currentRequest(): HostPathRequest {
    const { store } = this.context;
    const waits = ({ ID, Spec }: Service) =>
      hostMountsOf(Spec?.TaskTemplate).length > 0 && [...store.tasksOfService(ID)].some(awaitsPath);
    this.#request ??= { Paths: [...mountedPaths(store)].sort(), IsAwaited: [...store.list('Service')].some(waits) };
    return this.#request;
  }

  #send(nodeID: string): void {
    const session = this.context.sessionOf(nodeID);
    if (!session) return;
    const HostPathRequest = this.#currentRequest();
    if (!isDeepStrictEqual(HostPathRequest, this.#sent.get(session) ?? nothing)) session.send({ HostPathRequest });
    this.#sent.set(session, HostPathRequest);
  }
}
