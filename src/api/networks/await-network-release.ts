import { isNetworkAttachment } from '../../model/task/network-attachment.js';
import type { Network } from '../../model/types.js';
import { referencedNetworkIDs } from '../../store/networks.js';
import type { View } from '../../store/view.js';
import type { ManagerBackend } from '../backend.js';
import type { Api, RequestContext } from '../http/request-context.js';

/** How long the removal of a network waits for tasks that are on their way out: a stop takes its grace (10 s unless it is set). */
const stoppingTasks_ms = 60_000;
/** … and for an unmanaged container that has just ended, until its node has reported that. */
const stoppedContainer_ms = 3_000;

/**
 * Waits while the network is used only by tasks of services that were already removed. `docker stack rm` removes networks right after services. In
 * Docker a network is free once those tasks are told to stop; here once they have stopped, since they need their addresses until then.
 */
export async function awaitNetworkRelease(
  api: Api,
  manager: ManagerBackend,
  network: Network,
  { response }: RequestContext,
): Promise<void> {
  const start_ms = api.clock.monotonic();
  let wake = () => {};
  const cancels = [stoppedContainer_ms, stoppingTasks_ms].map((after_ms) => api.clock.after(after_ms, () => wake()));
  const onClose = () => wake();
  response.once('close', onClose);
  const unwatch = manager.watch(() => wake());
  try {
    for (;;) {
      // Made before the look: what is committed during it must not be missed.
      const changed = Promise.withResolvers<void>();
      wake = changed.resolve;
      const view = await manager.read();
      const waited_ms = api.clock.monotonic() - start_ms;
      if (response.destroyed || waited_ms >= releaseTimeout(network.ID, view)) return;
      await changed.promise;
    }
  } finally {
    for (const cancel of cancels) cancel();
    unwatch();
    response.off('close', onClose);
  }
}

/** How long what keeps the network may be waited for: not at all when nothing does, or something that will not go by itself. */
function releaseTimeout(id: string, view: View): number {
  for (const service of view.list('Service')) if (referencedNetworkIDs(service).includes(id)) return 0;
  let longest_ms = 0;
  let isAttached = false;
  for (const task of view.list('Task')) {
    if (!task.NetworksAttachments.some(({ Network }) => Network?.ID === id)) continue;
    if (view.get('Service', task.ServiceID) !== undefined) return 0;
    if (isNetworkAttachment(task)) isAttached = true;
    else longest_ms = stoppingTasks_ms;
  }
  return isAttached ? stoppedContainer_ms : longest_ms;
}
