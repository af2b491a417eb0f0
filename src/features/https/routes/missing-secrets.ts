import type { LabelRow } from '../../../model/labels/label-row.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import { secretNamesFor } from '../../../model/service/stack-label.js';
import type { ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { certificateFromSecret } from '../certificates/secrets.js';
import { type DeclaredRoute, declaredRoutes, hostsWithPaths, namedRoutesPrefix } from './declared-routes.js';
import { readPasswordFile } from './password-lines.js';
import { routeLabels } from './route-labels.js';
import { secretFor } from './route-secrets.js';

/**
 * One for each label that names a secret which its routes do not get. None for a caller who is limited to stacks: they may add only secrets that they
 * see, and must not learn whether one that an admin has named for them exists.
 */
export function missingSecretWarnings(spec: ServiceSpec, view: View): string[] {
  if (view.stackLimit) return [];
  const byName = (name: string) => view.byName('Secret', name);
  const missing = new Map<string, { name: string; effect: string; routes: DeclaredRoute[] }>();
  for (const route of declaredRoutes(spec.Labels)) {
    for (const { row, name, effect } of secretsOfRoute(route)) {
      if (name === undefined || secretFor(spec.Labels, name, byName)) continue;
      missing
        .getOrInsertComputed(writtenLabel(spec, route, row), () => ({ name, effect, routes: [] }))
        .routes.push(route);
    }
  }
  return Array.from(missing, ([label, { name, effect, routes }]) => {
    const meant = secretNamesFor(spec.Labels, name);
    const why = meant.some(byName)
      ? 'belongs to another stack; until the label names a usable secret'
      : `does not exist${meant.length > 1 ? `, nor does ${meant[0]}` : ''}; until it is created`;
    const addresses = abbreviatedList(hostsWithPaths(routes));
    return `the label ${label} of ${spec.Name} names the secret ${name}, which ${why}, requests for ${addresses} get ${effect}`;
  });
}

/** Of secrets that exist, and that the caller sees. */
export function unusableSecretWarnings(spec: ServiceSpec, view: View): string[] {
  const find = (name?: string) => name && secretFor(spec.Labels, name, (one) => view.byName('Secret', one))?.Spec;
  const warnings = declaredRoutes(spec.Labels).flatMap(({ labels, hosts }) => {
    const passwords = find(routeLabels.passwords.read(labels));
    const certificate = find(routeLabels.certificate.read(labels).secret);
    const read = passwords && readPasswordFile(passwords.Data);
    return [
      read && 'problem' in read && `secret ${passwords.Name} cannot be used for basic authentication: ${read.problem}`,
      ...(certificate ? hosts.map((Name) => certificateFromSecret(view, { Name, Secret: certificate.Name })) : []),
    ];
  });
  return [...new Set(warnings.filter((warning) => typeof warning === 'string'))];
}

function secretsOfRoute({ labels }: DeclaredRoute) {
  const { passwords, certificate } = routeLabels;
  return [
    { row: passwords, name: passwords.read(labels), effect: '503' },
    // Another route may bring a certificate for the host.
    { row: certificate, name: certificate.read(labels).secret, effect: '503, or no TLS handshake' },
  ];
}

/** The route's own label, or that of the main route if it inherits the value. */
function writtenLabel({ Labels }: ServiceSpec, route: DeclaredRoute, { name }: LabelRow): string {
  const own = `${namedRoutesPrefix}${route.name}.${name.split('.').at(-1)}`;
  return own in Labels ? own : name;
}
