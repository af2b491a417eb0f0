import { tunnelCollision } from '../../manager/ipam/tunnel-collisions.js';
import { isTaskWanted } from '../../manager/status/service-slots.js';
import { dataDirectoriesOf } from '../../manager/volumes/host-directories.js';
import { groupBy } from '../../model/collections.js';
import type { SettingName } from '../../model/defaults/table.js';
import { dataPathAddressOf } from '../../model/network/data-path.js';
import { looksLikeIPv6 } from '../../model/network/ip.js';
import { abbreviatedList, nodeDisplayName } from '../../model/node/node-names.js';
import { hasReason } from '../../model/reasons/reasons.js';
import { canaryPolicyOf } from '../../model/service/canary-policy.js';
import { containerPortOf } from '../../model/service/http-backends.js';
import { listenLabels } from '../../model/service/listen-labels.js';
import { ingressPortKeys } from '../../model/service/published-ports.js';
import type { Cluster, HttpRoute, Service } from '../../model/types.js';
import { formatSpan } from '../../model/units.js';
import type { View } from '../../store/view.js';
import { labelledHttpPorts } from '../https/publishing/labelled-ports.js';
import { routesWithWideLists } from '../https/routes/cluster-sources.js';
import { httpRoutesOf } from '../https/routes/http-routes.js';
import { backupLabels } from '../volume-data/backups/labels.js';
import { backupLabelsOf } from '../volume-data/backups/settings.js';
import { pinningDependency } from '../volume-data/failover/host-paths.js';
import { hasBackupsOrCopies } from '../volume-data/mounts/track-mounts.js';
import { writableMountsOf } from '../volume-data/mounts/writable-mounts.js';
import { runningTasksOf, slowestStart_ms } from './restart-obstacles.js';

/** The state before a change of the settings, and the cluster as it would be if no value were kept. */
export class ImpactContext {
  #routes: ReadonlyMap<string, HttpRoute[]> | undefined;

  constructor(
    readonly view: View,
    readonly wanted: Cluster,
    readonly now_ms: number,
  ) {}

  /** By service ID. */
  get routes(): ReadonlyMap<string, HttpRoute[]> {
    this.#routes ??= groupBy(httpRoutesOf(this.view), ({ ServiceID }) => ServiceID);
    return this.#routes;
  }
}

/** What it means for a cluster to give a setting this value. All texts are whole sentences, and undefined where they do not apply. */
export interface SettingImpact {
  /** Whether the plan names the service. */
  concerns?(context: ImpactContext, service: Service): boolean;
  /** Why the value cannot work in this cluster. */
  conflict?(context: ImpactContext, value: string): string | undefined;
  /** What the owner must check first, because managers cannot see it. */
  preparation?(context: ImpactContext, value: string): string | undefined;
  /** Why the service must keep its value. Whoever reads such a setting passes the service's name. */
  dependency?(context: ImpactContext, value: string, service: Service): string | undefined;
}

type Concern = NonNullable<SettingImpact['concerns']>;
const hasRoutes: Concern = ({ routes }, { ID }) => routes.has(ID);
const isPublished: Concern = (context, service) => ingressPortKeys(service).length > 0 || hasRoutes(context, service);
const hasBackups: Concern = ({ view }, { Spec }) =>
  backupLabelsOf(view, Spec) !== undefined && backupsOf(view, Spec!.Name).length > 0;
const mounts = (view: View, service: Service, kind: string) =>
  runningTasksOf(view, service).some((task) => writableMountsOf(view, task).some((mount) => mount.kind === kind));
const hasVolumes: Concern = ({ view }, service) => mounts(view, service, 'named');
const withKeptVolumes = (view: View) =>
  new Set([...view.list('VolumeLocation')].flatMap(({ IsKept, ServiceName }) => (IsKept ? ServiceName : [])));
const backupsOf = (view: View, name: string) =>
  [...view.list('VolumeBackup')].filter(({ ServiceName }) => ServiceName === name);

/** A setting without an entry changes nothing that already runs. */
export const impacts: { readonly [Name in SettingName]?: SettingImpact } = {
  'connection-hold': { concerns: isPublished },
  'drain-timeout': { concerns: isPublished },
  'on-listen-timeout': { dependency: slowStart },
  'canary-traffic': { concerns: (_, { Spec }) => canaryPolicyOf(Spec) !== undefined },
  'bind-mount-placement': {
    concerns: ({ view }, { Spec }) => dataDirectoriesOf(view, Spec!).length > 0,
    dependency: ({ view }, value, service) => (value === 'pinned' ? pinningDependency(view, service) : undefined),
  },
  'volume-on-loss': { concerns: hasVolumes, preparation: waitingForData },
  'volume-prune-protection': { concerns: hasVolumes },
  'volume-anonymous': {
    concerns: ({ view }, service) => hasBackupsOrCopies(view, service) && mounts(view, service, 'anonymous'),
    preparation({ view }, value) {
      const removed = [...withKeptVolumes(view)].filter((name) => !view.byName('Service', name));
      if (value !== 'discard' || removed.length === 0) return undefined;
      return `Deploy the removed services ${abbreviatedList(removed)} first, or they will lose the data in their anonymous volumes.`;
    },
    dependency: ({ view }, value, { Spec }) =>
      value === 'discard' && withKeptVolumes(view).has(Spec!.Name)
        ? 'Its next task would lose the data in its anonymous volumes.'
        : undefined,
  },
  'anonymous-volume-reuse': { concerns: ({ view }, service) => mounts(view, service, 'anonymous') },
  'volume-backup-keep-within': { concerns: hasBackups },
  'volume-backup-timeout': { concerns: hasBackups, dependency: slowBackup },
  'backup-retries': { concerns: hasBackups },
  'backup-global-services': {
    concerns: (context, service) => Boolean(service.Spec?.Mode?.Global) && hasVolumes(context, service),
  },
  'backup-check': { concerns: hasBackups },
  'task-ports': { concerns: isPublished },
  'firewall-match': {
    concerns: isPublished,
    preparation: ({ view }, value) =>
      view.count('Service') > 0
        ? `If you have added firewall rules to DOCKER-USER on any node ("iptables -S DOCKER-USER"), make them match the ${value === 'task-port' ? "container's port" : "published port, not a container's port or address"}.`
        : undefined,
  },
  'tunnel-sources': { preparation: natPreparation },
  'outbound-proxy': { preparation: proxyPreparation },
  'http-proxy-subnet': {
    concerns: hasRoutes,
    conflict({ view }, value) {
      const collision = tunnelCollision(value, view);
      return (
        collision &&
        `${value} is ${collision}, so HTTP requests could fail. Choose a free subnet with --http-proxy-subnet.`
      );
    },
    preparation: ({ routes }, value) =>
      routes.size > 0
        ? `If an application or its firewall has a list of trusted proxies, add ${value === 'off' ? "the nodes' addresses" : value} to it.`
        : undefined,
  },
  'http-internal-dns': {
    concerns: hasRoutes,
    preparation: ({ routes }, value) =>
      value === 'off' && routes.size > 0
        ? 'Containers will resolve the hostnames of routes by external DNS. List those that they cannot reach that way in --http-internal-hosts.'
        : undefined,
    dependency: ({ routes }, value, { ID }) =>
      value === 'on' && routes.get(ID)?.some(({ Steps }) => Steps.some((step) => step.Allowed || step.AllowedSources))
        ? 'Containers would reach its routes from other addresses. Check that its IP allow lists admit the containers that need them.'
        : undefined,
  },
  'http-allow-lists': {
    concerns: ({ view, routes }, { ID }) => routesWithWideLists(view, routes.get(ID) ?? []).length > 0,
    preparation: ({ view, routes }, value) =>
      value === 'strict' && routesWithWideLists(view, [...routes.values()].flat()).length > 0
        ? "If containers, nodes or a VPN on a node must pass an IP allow list, add their overlay subnet or their node's address to it."
        : undefined,
  },
  'http-default-port': { dependency: movingPort },
};

function slowStart({ view }: ImpactContext, value: string, service: Service): string | undefined {
  const start_ms = slowestStart_ms(runningTasksOf(view, service));
  if (value !== 'fail' || start_ms <= listenLabels.timeout.read(service.Spec!.Labels)) return undefined;
  return `It took ${formatSpan(start_ms)} to listen, so its updates would fail. Give the service a longer --listen-timeout.`;
}

function waitingForData({ view }: ImpactContext, value: string): string | undefined {
  const waiting = [...view.list('Task')].filter(
    (task) =>
      isTaskWanted(task) &&
      hasReason(task.Status, 'volume-node', 'volume-missing', 'volume-unconfirmed', 'volume-empty'),
  );
  if (value === 'wait' || waiting.length === 0) return undefined;
  const names = abbreviatedList([...new Set(waiting.map(({ ServiceName }) => ServiceName))]);
  return `Tasks of ${names} wait for their data, and may start with an empty or older volume. "shoal status" shows how to recover the data.`;
}

function slowBackup({ view, now_ms }: ImpactContext, value: string, { Spec }: Service): string | undefined {
  const limit_ms = backupLabels.defaultTimeout.parse(value);
  if (limit_ms === 0 || backupLabels.timeout.read(Spec!.Labels) !== undefined) return undefined;
  const runs = backupsOf(view, Spec!.Name).flatMap(({ LastGood, Run }) => [LastGood ?? [], Run ?? []].flat());
  const slow_ms = runs
    .map((run) => (Date.parse(run.EndedAt) || now_ms) - Date.parse(run.StartedAt))
    .find((ms) => ms > limit_ms);
  if (slow_ms === undefined) return undefined;
  return `Its backup has taken ${formatSpan(slow_ms)}. Give the service its own --volume-backup-timeout.`;
}

function natPreparation({ view }: ImpactContext, value: string): string | undefined {
  const behindNAT = [...view.list('Node')].filter((node) => {
    const [advertised, own] = [dataPathAddressOf(node), node.Description?.HostNetwork?.Addresses];
    return advertised && !looksLikeIPv6(advertised) && own?.length && !own.includes(advertised);
  });
  if (value !== 'nodes' || behindNAT.length === 0 || view.count('Node') === 1) return undefined;
  return `Check that "shoal doctor" does not report tunnel-source-unknown for the nodes behind NAT: ${abbreviatedList(behindNAT.map(nodeDisplayName))}.`;
}

function proxyPreparation({ view, routes }: ImpactContext, value: string): string | undefined {
  const certificates = [...routes.values()].flat().flatMap(({ Certificates }) => Certificates);
  const servers = Object.entries({
    'ACME servers': certificates.some(({ Issuer }) => Issuer === 'acme'),
    'notification receivers': view.count('Receiver') > 0,
    'S3 repositories': [...view.list('VolumeBackup')].some(({ Location }) => Location.startsWith('s3:')),
    'image registries': view.count('ImageCheck') > 0,
    'external CAs': view.cluster()?.Spec?.CAConfig?.ExternalCAs.length,
  }).flatMap(([name, isUsed]) => (isUsed ? name : []));
  if (servers.length === 0) return undefined;
  const way = value === 'off' ? 'without that proxy' : 'through that proxy, or listed in NO_PROXY';
  return `If a Shoal daemon has HTTP_PROXY or HTTPS_PROXY set, check that your ${servers.join(', ')} are reachable ${way}.`;
}

/** Nodes read EXPOSE only where it is in use, so a port that works is mostly not known to stay. */
function movingPort({ view, wanted }: ImpactContext, _value: string, service: Service): string | undefined {
  const [before, after] = [view.cluster(), wanted].map((cluster) => labelledHttpPorts(service, cluster));
  const tasks = runningTasksOf(view, service);
  const mayMove = [...before!].some(([label, present]) => {
    const next = after!.get(label);
    if (next === undefined || !next.Exposed === !present.Exposed) return false;
    return (
      tasks.length === 0 ||
      tasks.some((task) => {
        const port = containerPortOf(task, present);
        const isBroken = task.Status?.Listening?.Closed.includes(port) && task.Status.Listening.Ports.length > 0;
        return !isBroken && (!task.Status?.ImagePorts || containerPortOf(task, next) !== port);
      })
    );
  });
  return mayMove
    ? 'Its HTTP route has no port label, and could move to another port. Add the label, as with --http-port.'
    : undefined;
}
