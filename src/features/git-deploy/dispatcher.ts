import type { DispatcherContext, DispatcherFeature } from '../../manager/dispatcher/dispatcher-feature.js';
import { retryOnConflict, updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { timestamp } from '../../model/async/clock.js';
import type { FromNode } from '../../model/types.js';

/** Passes a node's webhooks on to the leader, through the store. The next poll makes up for one that is lost. */
export class WebhookReceiver implements DispatcherFeature {
  constructor(private readonly context: DispatcherContext) {}

  receive(_session: unknown, { WebhookReport }: FromNode): void {
    const { store, proposer, clock, log } = this.context;
    if (!WebhookReport) return;
    retryOnConflict(async () => {
      const source = [...store.list('GitSource')].find(({ WebhookID }) => WebhookID === WebhookReport.ID);
      if (source === undefined) return;
      const Time = timestamp(clock);
      const Operations = [updateIfUnchanged('GitSource', { ...source, PollRequestedAt: Time })];
      await proposer.propose({ Operations, Origin: 'dispatcher', Time });
    }).catch((error) => log.debug('a webhook was not stored', { error }));
  }
}
