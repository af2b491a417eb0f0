import type { Caller } from '../../../api/access/caller.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { OperationInit, Service, ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { hostsOf } from '../routes/claims.js';
import { declaredRoutes } from '../routes/declared-routes.js';
import { readsTraefikLabels } from '../routes/http-routes.js';
import { anOperator, labelledUrlsOf, mayName } from './authors.js';
import { isShortName, networkNamesOf } from './service-names.js';
import { parseUpstreamURL } from './url-backend.js';

/**
 * Tells a caller who is no admin at once that a new URL would not be followed; the guard itself is in resolve.ts. A short name passes, since
 * `docker stack deploy` may create its service next. Throws `forbidden`.
 */
export function authorizeUpstreamUrls(
  caller: Caller,
  view: View,
  before: ServiceSpec | null | undefined,
  after: ServiceSpec,
  operations: readonly OperationInit[],
): void {
  if (declaredRoutes(after.Labels).length === 0 && !readsTraefikLabels(view.cluster())) return;
  const known = labelledUrlsOf(before);
  for (const [use, url] of labelledUrlsOf(after)) {
    const host = parseUpstreamURL(url)?.host;
    if (known.has(use) || host === undefined || isShortName(host)) continue;
    const written = operations.flatMap(({ Service }) => (Service?.Spec ? complete('Service', Service) : []));
    const isAllowed = (service: Service) =>
      mayName(caller.stack || anOperator, stackOf(service)) && hasHost(service.Spec!, host);
    if ([...written, ...view.list('Service')].some(isAllowed)) continue;
    throw new ShoalError(
      'forbidden',
      `the token ${caller.name} may only name services and routes of its stacks in the URLs of HTTP routes, not ${host}; an admin can set that label`,
    );
  }
}

const hasHost = (spec: ServiceSpec, host: string) => networkNamesOf(spec).has(host) || hostsOf(spec).includes(host);
