import { isDeepStrictEqual } from 'node:util';
import type { Caller } from '../../api/access/caller.js';
import { takenByOthers } from '../../api/access/name-rules.js';
import { limitedError } from '../../api/access/volume-rules.js';
import { ClaimOwners } from '../../manager/access/claims.js';
import { matchesStack } from '../../model/access/roles.js';
import { stackLabel, stackOf } from '../../model/service/stack-label.js';
import type { OperationInit, ServiceSpec } from '../../model/types.js';
import { withPendingOperations } from '../../store/pending-view.js';
import type { View } from '../../store/view.js';
import { acmeChoiceOf } from './acme/labels.js';
import { traefikMemoryOf } from './admission/breaking-changes.js';
import { meansOwnSecret } from './admission/secret-fallback.js';
import { httpClusterLabels } from './labels.js';
import { hostAlsoOf, hostsOf, traefikHostsOf } from './routes/claims.js';
import { declaredRoutes, hostWithPath, namedSecrets } from './routes/declared-routes.js';
import { overlapTest } from './routes/host-names.js';
import { httpRoutesOf } from './routes/http-routes.js';
import { routeLabels } from './routes/route-labels.js';
import { certificateOfRouters } from './routes/route-secrets.js';
import { withDefaultRules } from './traefik/default-rule.js';
import { definitionsOf } from './traefik/definitions.js';
import { traefikClaimsOf } from './traefik/hosts.js';
import { hostServedByPattern } from './traefik/pattern-claims.js';

type Before = ServiceSpec | null | undefined;

/**
 * For a caller who is limited to stacks. Whoever has any path of a host gets its cookies, and a say in its certificate, so no other stack may have
 * the host. A service keeps what an admin has given it. Throws `forbidden`. `operations`: of the change, which may create the secrets.
 */
export function authorizeHttpLabels(
  caller: Caller,
  view: View,
  stored: Before,
  written: ServiceSpec,
  operations: readonly OperationInit[],
): void {
  if (caller.stack === '') return;
  const before = stored && withDefaultRules(stored, view.cluster()?.Traefik);
  const after = withDefaultRules(written, view.cluster()?.Traefik);
  const given = new Set(fileServicesOf(before));
  if (fileServicesOf(after).some((label) => !given.has(label)) && servesRoutes(view))
    throw limitedError(caller, "only an admin can route requests to a service defined in Traefik's files (NAME@file)");
  const hasOtherRouters = !isDeepStrictEqual(reachOfRouters(before), reachOfRouters(after)) && servesRoutes(view);
  if (hasOtherRouters && traefikClaimsOf(after).isForAnyHost)
    throw limitedError(caller, "each rule of Traefik's routers must name its hosts with Host(…)");

  const kept = new Set(ownClaimsOf(before).map(({ key }) => key));
  const hosts = ownClaimsOf(after).flatMap(({ key, host }) => (kept.has(key) ? [] : host));
  if (hasOtherRouters) hosts.push(...traefikHostsOf(after));
  const services = hosts.length > 0 ? [...view.list('Service')] : [];
  const isOthers = (stack: string) => !matchesStack(caller.stack, stack);
  const taken =
    hostAlsoOf(
      services.filter((service) => isOthers(stackOf(service))),
      hosts,
    ) ?? hostServedByPattern(view, isOthers, hosts, traefikMemoryOf(view));
  if (taken !== undefined)
    throw limitedError(caller, `a service of another stack has the host ${taken}, or one that overlaps it`);
  const added = hostsOf(after).filter((host) => !hostsOf(before).includes(host));
  const reserved = added.length > 0 && added.find(overlapTest(ClaimOwners.of(view).reserved('host', isOthers)));
  if (reserved) throw limitedError(caller, `the host ${reserved} ${takenByOthers}; ask an admin to add it`);

  const withSecrets = withPendingOperations(
    view,
    operations.filter(({ Secret, Kind }) => Secret || Kind === 'Secret'),
  );
  const known = new Set(secretUsesOf(before).map(({ key }) => key));
  for (const { key, name } of secretUsesOf(after)) {
    if (!known.has(key) && !meansOwnSecret(withSecrets, caller.stack, after, name))
      throw limitedError(caller, `the labels shoal.http.* may only name existing secrets of one of them, not ${name}`);
  }
}

/** Until then Traefik's labels are Traefik's business alone, and tokens may write any. */
const servesRoutes = (view: View) =>
  httpClusterLabels.labels.read(view.cluster()?.Spec?.Labels) === 'traefik' || httpRoutesOf(view).length > 0;

/** The labels that name such a service. They could bypass the guards of the files' own router. */
function fileServicesOf(spec: Before): string[] {
  return [...((spec && definitionsOf(spec)?.labels) || [])]
    .filter(([name, value]) => /\.(?:service|name|fallback)$/.test(name) && /@file/i.test(value))
    .map((label) => label.join('='));
}

function ownClaimsOf(spec: Before) {
  const ofRouters = certificateOfRouters(spec?.Labels);
  if (ofRouters) return traefikHostsOf(spec!).map((host) => ({ host, key: JSON.stringify([host, ofRouters]) }));
  return declaredRoutes(spec?.Labels).flatMap(({ hosts, path, labels }) =>
    hosts.map((host) => ({
      host,
      key: `${hostWithPath(host, path)} ${labels[routeLabels.certificate.name] ?? 'auto'} ${JSON.stringify(acmeChoiceOf(labels))}`,
    })),
  );
}

/** A secret that an admin has given is for its purpose and its hosts: a wildcard's certificate would vouch for other names too. */
function secretUsesOf(spec: Before) {
  const name = certificateOfRouters(spec?.Labels)?.secret;
  // Also without a host, the label keeps the secret from being removed.
  if (name)
    return ['', ...traefikHostsOf(spec!)].map((host) => ({
      name,
      key: [spec!.Labels[stackLabel], name, true, host].join(' '),
    }));
  return declaredRoutes(spec?.Labels).flatMap((route) =>
    namedSecrets([route]).flatMap((name) => {
      const isCertificate = routeLabels.certificate.read(route.labels).secret === name;
      return route.hosts.map((host) => ({
        name,
        key: [spec?.Labels[stackLabel], name, isCertificate, host].join(' '),
      }));
    }),
  );
}

/** All that decides which requests Traefik's routers take. It counts while their labels are switched off too, since that can change at any time. */
function reachOfRouters(spec: Before) {
  const labels = (spec && definitionsOf(spec)?.labels) || [];
  return new Map(
    [...labels].filter(([name]) => /^(?:enable$|http\.routers\.(?!.*\.(?:middlewares|service)$))/.test(name)),
  );
}
