import { requireManager } from '../../../api/http/request-context.js';
import type { Route } from '../../../api/http/router.js';
import { withHostPaths } from '../../../manager/volumes/shown-text.js';
import { ShoalError } from '../../../model/errors.js';

/** The routes, with errors that name directories by their paths. */
export const withPathsInErrors = (routes: readonly Route[]): readonly Route[] =>
  routes.map((route) => ({
    ...route,
    async handle(api, context) {
      try {
        await route.handle(api, context);
      } catch (thrown) {
        if (thrown instanceof ShoalError && thrown.status < 500 && !route.isProxied)
          thrown.message = withHostPaths(await requireManager(api).read(), thrown.message);
        throw thrown;
      }
    },
  }));
