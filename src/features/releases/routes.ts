import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendEmpty } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { propose } from '../../api/objects/propose.js';
import { retryOnConflict, updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { ShoalError } from '../../model/errors.js';
import { servicesOfRelease } from './status.js';

export const releaseRoutes: readonly Route[] = [
  { method: 'POST', pattern: '/shoal/stacks/{name}/accept', access: 'operators', handle: accept },
];

async function accept(api: Api, context: RequestContext): Promise<void> {
  const [manager, stack] = [requireManager(api), context.params.name!];
  await retryOnConflict(async () => {
    const view = await manager.read();
    const open = [...view.list('Release')].filter(
      (one) => one.Stack === stack && one.Phase !== 'reverting' && servicesOfRelease(view, one).length > 0,
    );
    if (open.length === 0)
      throw new ShoalError('not-found', `stack ${stack} has no release that is watched or has paused`);
    await propose(
      api,
      manager,
      open.map((release) => updateIfUnchanged('Release', { ...release, IsAccepted: true })),
    );
  });
  sendEmpty(context, 204);
}
