import { type LabelMap, type LabelRow, valueProblem } from '../../../model/labels/label-row.js';
import { middlewaresConflict } from './middleware-labels.js';
import { routeLabels } from './route-labels.js';

// What the labels of one service say, without looking at the cluster. The store reads this as it applies an entry.

const prefix = 'shoal.http.';
export const namedRoutesPrefix = `${prefix}routes.`;
export const routes_max = 200;

const rows: readonly LabelRow[] = Object.values(routeLabels);
export const routeKeys = rows.map(({ name }) => name.slice(prefix.length));
export const namedRouteForm = new RegExp(`^shoal\\.http\\.routes\\.([\\w-]{1,63})\\.(${routeKeys.join('|')})$`);

/** They say which requests a route takes and where it sends them. The others, and so all that protect, pass from the main route to named ones. */
const notInherited = [
  routeLabels.path,
  routeLabels.stripPrefix,
  routeLabels.rewritePath,
  routeLabels.redirect,
  routeLabels.permanentRedirect,
];

export interface DeclaredRoute {
  /** '' for the main route. */
  name: string;
  hosts: readonly string[];
  path: string;
  /** Under the names of the main route's labels, to be read with `routeLabels`. */
  labels: LabelMap;
  /** A label that cannot be understood. The API refuses such, but stored state may have one. */
  problem: string | undefined;
}

const none: readonly DeclaredRoute[] = [];
type Labels = LabelMap;
const cache = new WeakMap<Labels, readonly DeclaredRoute[]>();

export function declaredRoutes(labels: LabelMap | undefined): readonly DeclaredRoute[] {
  if (labels?.[routeLabels.host.name] === undefined) return none;
  return cache.getOrInsertComputed(labels, readRoutes);
}

/** As `declaredRoutes`, of labels that may still change. */
function readRoutes(all: LabelMap): DeclaredRoute[] {
  const main = Object.fromEntries(rows.flatMap(({ name }) => (name in all ? [[name, all[name]!]] : [])));
  const inherited = { ...main };
  for (const { name } of notInherited) delete inherited[name];
  const byName = new Map([['', main]]);
  let unknown: string | undefined;
  for (const label of Object.keys(all).sort()) {
    if (!label.startsWith(prefix) || label in main) continue;
    const [, name, key] = namedRouteForm.exec(label) ?? [];
    if (name === undefined) {
      unknown ??= `the label ${label} is not known`;
      continue;
    }
    const labels = byName.getOrInsertComputed(name, () => ({ ...inherited }));
    if (all[label] === '') delete labels[prefix + key];
    else labels[prefix + key] = all[label]!;
  }
  return [...byName].map(([name, labels]) => ({
    name,
    hosts: routeLabels.host.read(labels) ?? [],
    path: routeLabels.path.read(labels),
    labels,
    problem: unknown ?? problemOf(labels),
  }));
}

function problemOf(labels: LabelMap): string | undefined {
  for (const row of rows) {
    const problem = row.name in labels ? valueProblem(row, labels[row.name]!) : undefined;
    if (problem !== undefined) return `${row}: ${problem}`;
  }
  return undefined;
}

/** A host and path, as users write it: it belongs to one route of one service. */
export const hostWithPath = (host: string, path: string) => (path === '/' ? host : host + path);

export const hostsWithPaths = (routes: readonly DeclaredRoute[]): string[] =>
  routes.flatMap(({ hosts, path }) => hosts.map((host) => hostWithPath(host, path)));

const rowOfNamedLabel = (label: string) => rows.find(({ name }) => name === prefix + namedRouteForm.exec(label)?.[2]);

/** What is wrong with the value of a label of a named route. */
export function namedValueProblem(label: string, text: string): string | undefined {
  const row = rowOfNamedLabel(label);
  return row === undefined || (text === '' && row !== routeLabels.host) ? undefined : valueProblem(row, text);
}

/** Why the routes of a service cannot all take effect. */
export function routesConflict(labels: LabelMap): string | undefined {
  const routes = readRoutes(labels).filter(({ problem }) => problem === undefined);
  const title = ({ name }: DeclaredRoute) => (name === '' ? 'the main route' : `the route ${name}`);
  const owners = new Map<string, DeclaredRoute>();
  for (const route of routes) {
    for (const address of hostsWithPaths([route])) {
      const owner = owners.get(address);
      if (owner)
        return `${title(owner)} and ${title(route)} both have ${address}; change the host or path of one of them`;
      owners.set(address, route);
    }
    const conflict = middlewaresConflict(route.labels);
    if (conflict) return `${title(route)} ${conflict}`;
    if (redirectsToItself(route)) return `${title(route)} would redirect to itself; choose another host or path`;
  }
  return owners.size > routes_max
    ? `has ${owners.size} pairs of host and path; a service may have ${routes_max}`
    : undefined;
}

function redirectsToItself({ hosts, path, labels }: DeclaredRoute): boolean {
  const target = routeLabels.redirect.read(labels);
  if (target === undefined) return false;
  const { host, pathname } = new URL(target);
  const isKept = !routeLabels.stripPrefix.read(labels) && !routeLabels.rewritePath.read(labels) && pathname === '/';
  return hosts.includes(host) && (path === '/' || isKept || `${pathname}/`.startsWith(`${path}/`));
}

/** The secrets that routes name, as their labels do. */
export function namedSecrets(routes: readonly DeclaredRoute[]): string[] {
  const names = routes.flatMap(({ labels }) => [
    routeLabels.passwords.read(labels) ?? [],
    routeLabels.certificate.read(labels).secret ?? [],
  ]);
  return [...new Set(names.flat())];
}
