import type {
  DispatcherContext,
  DispatcherFeature,
  FeatureSession,
} from '../../../manager/dispatcher/dispatcher-feature.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { timestamp } from '../../../model/async/clock.js';
import type { ComposeTakeover, FromNode } from '../../../model/types.js';
import type { Commit } from '../../../store/view.js';
import { endUndoneTakeover } from './former-stack.js';

const retry_ms = 1_000;
const errorLength_max = 2_000;

const awaitsNode = ({ Phase, Err }: ComposeTakeover) => Phase === 'restoring' || (Phase === 'stopping' && Err === '');

/** Has a node stop or restore the containers of a Compose project, and stores the outcome. */
export class TakeoverExchange implements DispatcherFeature {
  constructor(private readonly context: DispatcherContext) {}

  sessionOpened({ nodeID }: FeatureSession): void {
    for (const { ID, NodeID } of this.context.store.list('ComposeTakeover')) if (NodeID === nodeID) this.#send(ID);
  }

  recordCommit({ changes }: Commit): void {
    for (const { kind, id } of changes) if (kind === 'ComposeTakeover') this.#send(id);
  }

  receive({ nodeID }: FeatureSession, { TakeoverReport: report }: FromNode): void {
    const { store, proposer, clock } = this.context;
    const takeover = report && store.get('ComposeTakeover', report.ID);
    if (!takeover || takeover.NodeID !== nodeID || takeover.Version?.Index !== report.Version || !awaitsNode(takeover))
      return;
    const Err = report.Err.slice(0, errorLength_max);
    const Operations =
      takeover.Phase === 'restoring'
        ? endUndoneTakeover(store, { ...takeover, RestoreErr: Err }, clock.now())
        : [updateIfUnchanged('ComposeTakeover', { ...takeover, ...(Err ? { Err } : { Phase: 'starting' }) })];
    proposer
      .propose({ Operations, Origin: 'dispatcher', Time: timestamp(clock) })
      .catch(() => clock.after(retry_ms, () => this.#send(takeover.ID)));
  }

  #send(stack: string): void {
    const takeover = this.context.store.get('ComposeTakeover', stack);
    // The former services have registry credentials.
    if (takeover && awaitsNode(takeover))
      this.context.sessionOf(takeover.NodeID)?.send({ ComposeTakeover: { ...takeover, Former: null } });
  }
}
