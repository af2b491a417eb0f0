import { wildcardOver } from '../../../model/certificates/pem.js';
import { complete } from '../../../model/encoding/codec.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import { publishedAddresses } from '../../../model/service/shoal-labels.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Service, ServiceSpec, Task, TraefikRecord } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { labelsOf } from './definitions.js';
import { sharedDefinitionsOf } from './directory.js';
import type { Options } from './options.js';
import { staticConfigurationOf } from './static-configuration.js';

/** Leaves out the credentials of other providers and of resolvers. */
const keptSettings =
  /^(?:entrypoints\.|core\.|providers\.(?:file|(?:docker|swarm)(?:$|\.(?:exposedbydefault|constraints)$)))/;
/** Only with Traefik's files, which an admin has had read: they can make a route public. */
const keptWithFiles =
  /^(?:serverstransport\.|providers\.(?:docker|swarm)\.(?:defaultrule|network)$|certificatesresolvers\.[^.]+\.acme\.caserver$)/;
const keptSections = /^(?:providers\.(?:docker|swarm)|certificatesresolvers\.[^.]+)(?=\.)/;

/** Not an option of Traefik: the names of a resolver's certificates in acme.json, joined by commas. */
export const acmeDomainsSetting = (resolver: string) => `certificatesresolvers.${resolver}.domains`;
const acmeDomainsEntries = ({ Settings }: TraefikRecord) =>
  Object.entries(Settings).filter(([name]) => name === acmeDomainsSetting(name.split('.')[1]!));
export const acmeDomainsOf = (record: TraefikRecord) =>
  acmeDomainsEntries(record).flatMap(([, names]) => names.split(',').filter(Boolean));

/** The resolvers that have a certificate for exactly this name in acme.json. */
export const resolversStoring = (record: TraefikRecord, name: string) =>
  acmeDomainsEntries(record).flatMap(([setting, names]) =>
    names.split(',').includes(name) ? setting.split('.')[1]! : [],
  );

const none = complete('TraefikRecord', { IsPinned: true });

/**
 * What is known of Traefik, as it is to be stored while its labels are on. Its settings decide what is public in every stack, and anybody can name an
 * image "traefik". So the service is chosen once, when an admin switches the labels on, and only that one is followed.
 */
export function traefikRecordOf(view: View): TraefikRecord {
  const stored = view.cluster()?.Traefik ?? undefined;
  if (stored?.IsPinned) {
    const service = view.byName('Service', stored.ServiceName);
    const isSame = service !== undefined && stackOf(service) === stored.Stack && isTraefik(service.Spec!);
    return isSame ? read(view, service, stored) : stored;
  }
  const services = [...view.list('Service')];
  const candidates = services.filter(({ Spec }) => isTraefik(Spec!));
  const service =
    candidates.find(({ Spec }) => traefikTargetOf(view, Spec!, 80) + traefikTargetOf(view, Spec!, 443) > 0) ??
    (stored?.ServiceID ? candidates.find(({ Spec }) => Spec!.Name === stored.ServiceName) : candidates[0]);
  const before = service === undefined || service.Spec!.Name === stored?.ServiceName ? (stored ?? none) : none;
  const record = { ...before, ...sharedDefinitionsOf(services), IsPinned: true };
  return service ? read(view, service, record) : record;
}

/**
 * The name of the secret with the certificate that Traefik's files have for a host. As in Traefik, the host's own name comes before a wildcard, and any
 * other certificate before the default one.
 */
export function fileCertificateFor(record: TraefikRecord, host: string, hasResolver: boolean): string | undefined {
  const wasOrdered = () => acmeDomainsOf(record).some((name) => name === host || name === wildcardOver(host));
  const usable = record.Certificates.filter(({ IsDefault }) => !(IsDefault && hasResolver && wasOrdered()));
  const matching = [host, wildcardOver(host) ?? host].flatMap((name) =>
    usable.filter(({ Names }) => Names.includes(name)),
  );
  return (matching.find(({ IsDefault }) => !IsDefault) ?? matching[0])?.Secret;
}

export function isTraefik(spec: ServiceSpec): boolean {
  const container = spec.TaskTemplate?.ContainerSpec;
  if (!container) return false;
  return (
    /(?:^|\/)traefik(?::[^/]*|@.*)?$/.test(container.Image) ||
    [...container.Command, ...container.Args, ...container.Env].some((word) =>
      /(?:--|^TRAEFIK_)providers[._](?:swarm|docker)/i.test(word),
    )
  );
}

function read(view: View, service: Service, before: TraefikRecord): TraefikRecord {
  const spec = service.Spec!;
  const options = staticConfigurationOf(view, spec.TaskTemplate!.ContainerSpec!);
  return {
    ...before,
    ServiceID: service.ID,
    ServiceName: spec.Name,
    Stack: stackOf(service),
    ...(!before.HasFixedSettings && {
      Settings: recordedSettings(options ?? new Map(), before, spec),
      HasUnreadSettings: options === undefined,
    }),
    Labels: Object.fromEntries(Object.entries(labelsOf(spec)).filter(([name]) => /^traefik\./i.test(name))),
    // One way to hand the ports over is to stop publishing them.
    PlainPort: traefikTargetOf(view, spec, 80) || before.PlainPort,
    SecurePort: traefikTargetOf(view, spec, 443) || before.SecurePort,
    ...networkingOf(spec),
    UrlAuthors: service.UrlAuthors?.ByUse ?? {},
  };
}

/** What routes need of the static configuration. `spec`: undefined once the service is gone. */
export function recordedSettings(
  options: Options,
  before: TraefikRecord,
  spec: ServiceSpec | undefined,
): Record<string, string> {
  const settings: Record<string, string> = {};
  for (const [name, value] of options) {
    if (keptSettings.test(name) || (before.HasReadFiles && keptWithFiles.test(name))) settings[name] = value;
    const [section] = keptSections.exec(name) ?? [];
    if (section && before.HasReadFiles) settings[section] ??= 'true';
  }
  for (const [name, value] of acmeDomainsEntries(before))
    if (keptSections.exec(name)![0] in settings) settings[name] = value;
  const syntax = 'core.defaultrulesyntax';
  if (spec ? /traefik:v?2\b/.test(spec.TaskTemplate!.ContainerSpec!.Image) : before.Settings[syntax] === 'v2')
    settings[syntax] ??= 'v2';
  return settings;
}

/** The newest first. */
export function runningTraefikTasks(view: View, { ServiceID }: TraefikRecord): Task[] {
  return [...view.tasksOfService(ServiceID)]
    .filter(({ Status, DesiredState }) => DesiredState === 'running' && Status?.State === 'running')
    .sort((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt));
}

function networkingOf(spec: ServiceSpec): Pick<TraefikRecord, 'Networks' | 'Aliases'> {
  const attachments = networkAttachmentsOf(spec);
  return {
    Networks: attachments.map(({ Target }) => Target),
    Aliases: Object.fromEntries(attachments.map(({ Target, Aliases }) => [Target, [spec.Name, ...Aliases].join()])),
  };
}

/** The port of the container that every address of a node leads to; 0 if there is none. */
export function traefikTargetOf(view: View, spec: ServiceSpec, published: number): number {
  const nameOf = (target: string) => view.get('Network', target)?.Spec?.Name ?? target;
  if (networkAttachmentsOf(spec).some(({ Target }) => nameOf(Target) === 'host')) return published;
  const port = spec.EndpointSpec?.Ports.find((one) => one.PublishedPort === published && one.Protocol !== 'udp');
  if (!port) return 0;
  const addresses = publishedAddresses(spec.Labels, port);
  return addresses.length === 0 || addresses.includes('0.0.0.0') ? port.TargetPort : 0;
}
