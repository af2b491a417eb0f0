import { isDeepStrictEqual } from 'node:util';
import type { FeatureController } from '../../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { Service } from '../../../model/types.js';
import { readsTraefikLabels } from '../routes/http-routes.js';
import { traefikRecordOf } from './record.js';

/** Keeps what routes need of Traefik's service in the cluster object, so that the service can be removed. */
export const createTraefikController: FeatureController = () => ({
  name: 'traefik',
  concerns({ kind, after }, view) {
    const cluster = view.cluster();
    if (kind === 'Cluster') return readsTraefikLabels(cluster) !== (cluster?.Traefik?.IsPinned ?? false);
    const record = cluster?.Traefik;
    return (
      kind === 'Service' && !!record?.IsPinned && (after as Service | undefined)?.Spec?.Name === record.ServiceName
    );
  },

  plan(view, now) {
    const cluster = view.cluster();
    if (!cluster) return { transactions: [] };
    const stored = cluster.Traefik;
    // It is kept while the labels are off: without it, routes would come back without the guards of their entry points.
    const Traefik = readsTraefikLabels(cluster) ? traefikRecordOf(view) : stored && { ...stored, IsPinned: false };
    if (isDeepStrictEqual(structuredClone(Traefik), structuredClone(stored))) return { transactions: [] };
    const update = updateIfUnchanged('Cluster', { ...cluster, Traefik });
    return { transactions: [{ Operations: [update], Origin: 'traefik', Time: new Date(now).toISOString() }] };
  },
});
