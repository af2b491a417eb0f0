import { isDeepStrictEqual } from 'node:util';
import type { FeatureController } from '../../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { compareCodeUnits } from '../../../model/text.js';
import type { Cluster, HttpUpstreamName, OperationInit } from '../../../model/types.js';
import type { Change, View } from '../../../store/view.js';
import { affectsHttpRoutes, readsTraefikLabels, unresolvedRoutesOf } from '../routes/http-routes.js';
import type { TraefikMemory } from '../traefik/translate.js';
import { anAdmin, labelledUrlsOf, withPresumedAuthors } from './authors.js';
import { UpstreamResolver } from './resolve.js';
import { networkNamesOf } from './service-names.js';

/** Bindings that no route uses at present. The oldest go first. */
const unused_max = 500;

/** Stores what the hosts of URLs mean. That binds them to their stacks, gives the tasks behind them a port, and has the routes published again. */
export const createUpstreamController: FeatureController = () => {
  const memory: TraefikMemory = new Map();
  return {
    name: 'http-upstreams',
    concerns,
    plan(view, now) {
      const cluster = view.cluster();
      if (!cluster) return { transactions: [] };
      const writing = (operations: OperationInit[]) => ({
        transactions: operations.map((one) => ({
          Operations: [one],
          Origin: 'reconcile',
          Time: new Date(now).toISOString(),
        })),
      });
      const authorWrites = presumedAuthorWrites(view, cluster);
      if (authorWrites.length > 0) return writing(authorWrites);
      const stored = cluster.HttpUpstreams?.Names ?? [];
      const resolver = new UpstreamResolver(view, unresolvedRoutesOf(view, memory));
      resolver.resolveAll();
      const { used } = resolver.bindings;
      const unused = stored.filter(({ Key }) => !used.has(Key));
      const Names = [
        ...worthKeeping(view, unused),
        ...[...used.values()].sort((a, b) => compareCodeUnits(a.Key, b.Key)),
      ];
      if (isDeepStrictEqual(Names.map(contentOf), stored.map(contentOf))) return { transactions: [] };
      return writing([updateIfUnchanged('Cluster', { ...cluster, HttpUpstreams: { Names } })]);
    },
  };
};

function presumedAuthorWrites(view: View, cluster: Cluster): OperationInit[] {
  const writes = [...view.list('Service')].flatMap((service) => {
    const { Spec, PreviousSpec, UrlAuthors } = service;
    const ByUse = withPresumedAuthors(view, stackOf(service), UrlAuthors?.ByUse, [Spec, PreviousSpec]);
    return ByUse ? updateIfUnchanged('Service', { ...service, UrlAuthors: { ByUse } }) : [];
  });
  const record = cluster.Traefik;
  if (!record || view.get('Service', record.ServiceID)) return writes;
  const UrlAuthors = withPresumedAuthors(view, record.Stack, record.UrlAuthors, [{ Labels: record.Labels }]);
  if (UrlAuthors) writes.push(updateIfUnchanged('Cluster', { ...cluster, Traefik: { ...record, UrlAuthors } }));
  return writes;
}

const contentOf = (one: HttpUpstreamName) => [
  one.Key,
  one.Stack,
  one.ExcludedStacks,
  one.RouteIDs,
  one.NodeID,
  one.NodeAddress,
];

function concerns(change: Change, view: View): boolean {
  const names = view.cluster()?.HttpUpstreams?.Names ?? [];
  if (change.kind === 'Task') return false;
  if (change.kind === 'Node') {
    const address = (change as Change<'Node'>).after?.Status?.Addr;
    return names.some(({ NodeID, NodeAddress }) => NodeID === change.id && NodeAddress !== address);
  }
  if (change.kind === 'Service') {
    const { before, after } = change as Change<'Service'>;
    const [was, is] = [before, after].map((one) => names.length > 0 && one && [stackOf(one), networkNamesOf(one.Spec)]);
    if (!isDeepStrictEqual(was, is) || labelledUrlsOf(after?.Spec).size > 0) return true;
    if (!isDeepStrictEqual(before?.UrlAuthors, after?.UrlAuthors)) return true;
    if (names.length === 0 && !readsTraefikLabels(view.cluster())) return false;
  }
  return affectsHttpRoutes({ index: view.index, changes: [change], origin: '', time: '' });
}

/** A route may be refused for a while, or its stack deployed anew. What is known of other stacks holds for as long as they exist. */
function worthKeeping(view: View, unused: readonly HttpUpstreamName[]): HttpUpstreamName[] {
  if (unused.length === 0) return [];
  const stacks = new Set<string | undefined>(Array.from(view.list('Service'), stackOf));
  const isOfOthers = ({ Stack, ExcludedStacks, OriginStack }: HttpUpstreamName) =>
    [Stack, ...ExcludedStacks].some((stack) => stack !== OriginStack && stacks.has(stack));
  return unused
    .filter((name) => name.Author === anAdmin && (name.NodeID !== undefined || isOfOthers(name)))
    .slice(-unused_max)
    .map((name) => ({ ...name, RouteIDs: [] }));
}
