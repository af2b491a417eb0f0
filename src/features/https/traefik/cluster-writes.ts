import type { ClusterEffects, ClusterRequest } from '../../../api/objects/cluster-effects.js';
import { applyOperations } from '../../../manager/dry-run/cluster-simulation.js';
import { ShoalError } from '../../../model/errors.js';
import type { HttpRoute, OperationInit, SwarmSpec } from '../../../model/types.js';
import { RejectionError } from '../../../store/rejection.js';
import { Store } from '../../../store/store.js';
import type { View } from '../../../store/view.js';
import { refuseOutage } from '../admission/breaking-changes.js';
import { describeOutage, outagesBetween } from '../admission/outages.js';
import { httpRoutesOf, readsTraefikLabels } from '../routes/http-routes.js';
import { describeRefusal, describeRoute, routerNameOf } from './describe-route.js';
import { planCertificateImport, storeImport } from './import-certificate.js';
import { traefikEntryPointsLabel } from './labels.js';
import { certificateReport } from './migration/certificate-report.js';
import { GivenFiles, traefikFileFlagName } from './migration/given-files.js';
import { planTraefikMigration, type TraefikMigration } from './migration/plan-migration.js';
import { traefikRecordOf, traefikTargetOf } from './record.js';
import { translateTraefik } from './translate.js';

const noTraefik =
  'no service runs Traefik, so the redirects and middlewares of its entry points are not known. web and http count as port 80; websecure, web-secure and https as 443';

/**
 * Takes over Traefik's configuration when its labels are switched on, or the request has `TraefikFiles`. Reports the routes and certificates that
 * result, and what is lost; so does a dry run that leaves the labels on.
 */
export async function traefikEffects(
  view: View,
  spec: SwarmSpec,
  isDryRun: boolean,
  request: ClusterRequest,
): Promise<ClusterEffects> {
  const { api, manager, body } = request;
  const cluster = view.cluster();
  const [was, is] = [cluster, cluster && { ...cluster, Spec: spec }].map(readsTraefikLabels);
  const given = new GivenFiles(body.raw('TraefikFiles') ?? []);
  if (!is && !given.isEmpty)
    throw new ShoalError('invalid-argument', `--${traefikFileFlagName} needs --http-labels traefik`);
  if (!is) return { changes: was ? routeChanges(view, traefikRoutesOf(view), 'Before') : [], warnings: [] };
  const shouldRead = !was || body.has('TraefikFiles');
  const [from, to] = [cluster?.Spec, spec].map((one) => one?.Labels[traefikEntryPointsLabel.name]);
  if (!shouldRead && !isDryRun && from === to) return { changes: [], warnings: [] };

  const migration = shouldRead ? await planTraefikMigration(view, spec.Labels, given, request) : undefined;
  const { after, operations } = simulate(view, spec, migration, api.clock.now());
  const routes = traefikRoutesOf(after);
  const ids = new Set(routes.map(({ ID }) => ID));
  const removed = traefikRoutesOf(view).filter(({ ID }) => !ids.has(ID));
  const isServing = was && !hasTraefikThePorts(view);
  if (migration && isServing) checkNothingBreaks(view, after, migration, api.clock.now());
  else if (isServing) refuseOutage(view, outagesBetween(view, after, api.clock.now()));

  const record = traefikRecordOf(after);
  const serviceName = (id: string) => view.get('Service', id)?.Spec?.Name ?? record.ServiceName;
  const certificates = await certificateReport(after, isServing ? view : undefined, api.clock.now());
  return {
    changes: [
      ...added("Traefik's settings", record.ServiceID ? [`those of service ${record.ServiceName}`] : []),
      ...added("Traefik's files", [...(migration?.files.found ?? [])]),
      ...added(
        'secrets',
        operations.flatMap(({ Secret }) => Secret?.Spec?.Name ?? []),
      ),
      ...routeChanges(view, removed, 'Before'),
      ...routeChanges(after, routes, 'After'),
      ...certificates.changes,
    ],
    warnings: [
      ...(record.ServiceID === '' ? [noTraefik] : []),
      ...record.UnreadFiles.map(
        (why) => `not read, so any routers, access controls and certificates in it are missing: ${why}`,
      ),
      ...routes.filter(({ Refusal }) => Refusal !== '').map(describeRefusal),
      ...(isServing ? [] : unnamedPortWarnings(after, routes)),
      ...(migration?.unusableCertificates ?? []),
      ...certificates.warnings,
      ...translateTraefik(after).notes.map(
        ({ serviceID, label, text }) => `${serviceName(serviceID)}: ${label}: ${text}`,
      ),
      ...(migration?.warnings ?? []),
    ],
    write: migration && {
      labels: migration.labels,
      fields: { Traefik: migration.record },
      operations,
      // Before there are routes, which would order them again.
      async prepare() {
        for (const certificate of migration.certificates) await storeImport(api, manager, certificate);
      },
    },
  };
}

const traefikRoutesOf = (view: View) => httpRoutesOf(view).filter(({ Source }) => Source === 'traefik');

/** Traefik's Swarm provider ignores a service without a port label, so the migration may make it public. */
function unnamedPortWarnings(view: View, routes: readonly HttpRoute[]): string[] {
  const served = routes.filter(({ Backend }) => Backend && !Backend.Upstream);
  return [...new Set(served.map(({ ServiceID }) => ServiceID))].flatMap((id) => {
    const spec = view.get('Service', id)?.Spec;
    const names = Object.keys(spec?.Labels ?? {}).filter((name) => /^traefik\./i.test(name));
    const isUnnamed = names.length > 0 && !names.some((name) => /\.server\.(?:port|url)$/i.test(name));
    return isUnnamed
      ? `${spec!.Name} has no port label, so Traefik may not serve it today; Shoal will, at its lowest exposed port`
      : [];
  });
}

const added = (Field: string, values: readonly string[]) =>
  values.length > 0 ? [{ Field, Before: '', After: values.join(', ') }] : [];

function routeChanges(view: View, routes: readonly HttpRoute[], side: 'Before' | 'After') {
  // An entry point's redirect leaves no request to the routers below it.
  const redirect = routes.find(({ ID, Plain }) => Plain && ID.includes('/traefik/@'));
  const isRedirected = ({ Secure, Priority }: HttpRoute) => redirect && !Secure && Priority < redirect.Priority;
  return routes
    .filter(({ Refusal }) => Refusal === '')
    .map((route) => ({
      Field: `route ${routerNameOf(route)}`,
      Before: '',
      After: '',
      [side]: describeRoute(view, isRedirected(route) ? { ...route, Steps: redirect!.Steps } : route),
    }));
}

/** The state after the change, and the operations on secrets that belong to it. */
function simulate(view: View, spec: SwarmSpec, migration: TraefikMigration | undefined, now_ms: number) {
  const after = Store.copyOf(view);
  const apply = (operations: OperationInit[]) => applyOperations(after, operations, 'api', now_ms);
  const cluster = view.cluster()!;
  const Spec = { ...spec, Labels: migration?.labels ?? spec.Labels };
  const Cluster = { ...cluster, Spec, Traefik: migration?.record ?? traefikRecordOf(view) };
  const operations = [...(migration?.secrets.creations ?? [])];
  apply([{ Action: 'update', ID: cluster.ID, ExpectedVersion: cluster.Version!.Index, Cluster }, ...operations]);
  for (const certificate of migration?.certificates ?? [])
    apply(planCertificateImport(after, certificate, now_ms).operations);
  for (const ID of migration?.secrets.obsolete() ?? []) {
    const removal = { Action: 'remove', Kind: 'Secret', ID, ToTrash: true };
    try {
      apply([removal]);
      operations.push(removal);
    } catch (thrown) {
      // It is gone, or the owner has found a use for it.
      if (!(thrown instanceof RejectionError)) throw thrown;
    }
  }
  return { after, operations };
}

function hasTraefikThePorts(view: View): boolean {
  const spec = view.get('Service', traefikRecordOf(view).ServiceID)?.Spec;
  return !!spec && [80, 443].some((port) => traefikTargetOf(view, spec, port) > 0);
}

/** Once Shoal serves the routes, a mistake in a file would take sites down at once. */
function checkNothingBreaks(before: View, after: View, migration: TraefikMigration, now_ms: number): void {
  const { record, unusableCertificates } = migration;
  const [outage] = outagesBetween(before, after, now_ms);
  const last = traefikRecordOf(before);
  const unread = last.HasReadFiles && record.UnreadFiles.length > last.UnreadFiles.length;
  const kept = record.Certificates.flatMap(({ Names }) => Names);
  const losesCertificate = last.Certificates.some(({ Names }) => Names.some((name) => !kept.includes(name)));
  const why =
    (outage && `this would take ${describeOutage(before, outage)}`) ||
    (unread && `these are not read: ${record.UnreadFiles.join('; ')}`) ||
    (losesCertificate && unusableCertificates[0]);
  if (why) throw new ShoalError('invalid-argument', `nothing was changed, because ${why}`);
}
