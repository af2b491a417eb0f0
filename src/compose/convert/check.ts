import type { ServiceSpec } from '../../model/api-types.js';
import { parseJSON, stringifyJSON } from '../../model/encoding/exact-json.js';
import { withExactIntegers } from '../../model/encoding/int64.js';
import { fromJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { withProtections } from '../../model/labels/protections.js';
import { factsOf } from '../../model/reasons/reasons.js';
import { containerOptions } from '../../model/service/container-options/container-options.js';
import { normaliseImageName } from '../../model/service/image-name.js';
import { stackServiceName } from '../../model/service/stack-service-name.js';
import { checkImage } from '../../model/validate/image.js';
import { validateNetworkSpec } from '../../model/validate/network.js';
import { validateConfigSpec, validateSecretSpec } from '../../model/validate/secrets-and-configs.js';
import { validateServiceSpec } from '../../model/validate/service.js';
import { validateTemplates, withForeignTemplates } from '../../template/index.js';
import { errorAt } from '../document.js';
import type { Project } from '../project.js';
import type { FileKind, FileSpec } from './files.js';
import type { NetworkRequest } from './networks.js';

// Applies the daemon's validation before anything is created, so that an invalid stack leaves nothing behind.

/** Maps fields of the ServiceSpec to keys of the compose file. The first match wins. */
const composeKeys: readonly (readonly [string, string])[] = [
  ['Labels', 'deploy.labels'],
  ['Mode', 'deploy.replicas'],
  ['UpdateConfig', 'deploy.update_config'],
  ['RollbackConfig', 'deploy.rollback_config'],
  ['EndpointSpec.Mode', 'deploy.endpoint_mode'],
  ['EndpointSpec', 'ports'],
  ['TaskTemplate.LogDriver', 'logging'],
  ['TaskTemplate.Networks', 'networks'],
  ['TaskTemplate.Placement.Constraints', 'deploy.placement.constraints'],
  ['TaskTemplate.Placement.Preferences', 'deploy.placement.preferences'],
  ['TaskTemplate.Resources.Limits', 'deploy.resources.limits'],
  ['TaskTemplate.Resources.Reservations', 'deploy.resources.reservations'],
  ['TaskTemplate.RestartPolicy', 'deploy.restart_policy'],
  ...Object.entries({
    CapabilityAdd: 'cap_add',
    CapabilityDrop: 'cap_drop',
    Configs: 'configs',
    'DNSConfig.Nameservers': 'dns',
    'DNSConfig.Options': 'dns_opt',
    'DNSConfig.Search': 'dns_search',
    Dir: 'working_dir',
    Env: 'environment',
    Groups: 'group_add',
    Healthcheck: 'healthcheck',
    Hostname: 'hostname',
    Hosts: 'extra_hosts',
    Isolation: 'isolation',
    Labels: 'labels',
    Mounts: 'volumes',
    OomScoreAdj: 'oom_score_adj',
    Secrets: 'secrets',
    StopGracePeriod: 'stop_grace_period',
    StopSignal: 'stop_signal',
    Sysctls: 'sysctls',
    Ulimits: 'ulimits',
    User: 'user',
  }).map(([field, key]) => [`TaskTemplate.ContainerSpec.${field}`, key] as const),
];

/** The keys that reach the daemon as labels. */
const labelledKeys: typeof composeKeys = [
  ...containerOptions.map(({ name, composeKey }) => [`Labels["${name}"]`, composeKey] as const),
  ['Labels["shoal.networks.', 'networks'],
];

/** Throws `ComposeError` with file and line for a service that the daemon would reject. */
export function checkService(project: Project, name: string, spec: ServiceSpec): void {
  const image = spec.TaskTemplate?.ContainerSpec?.Image ?? '';
  try {
    checkImage('', normaliseImageName(image));
  } catch {
    const remedy = image.endsWith(':') ? ': the tag after the colon is missing' : '';
    throw errorAt(
      project.documents,
      ['services', name, 'image'],
      `invalid image reference for service ${name}: invalid reference format: ${JSON.stringify(image)}${remedy}`,
    );
  }
  const pinned = parseJSON(stringifyJSON(withExactIntegers(spec))) as ServiceSpec; // as it is sent
  pinned.TaskTemplate!.ContainerSpec!.Image = normaliseImageName(image);
  const written = labelledKeys.filter(([, key]) => key.split('.')[0]! in project.services.get(name)!);
  withComposeLocation(project, ['services', name], [...written, ...composeKeys], () => {
    const sent = fromJSON('ServiceSpec', pinned, 'Spec');
    validateServiceSpec(withProtections(undefined, sent));
    const { TaskTemplate } = sent;
    const ContainerSpec = withForeignTemplates(TaskTemplate!.ContainerSpec!); // as the daemon does
    validateTemplates({ ...sent, TaskTemplate: { ...TaskTemplate!, ContainerSpec } });
  });
}

/** Throws for two keys that give the same name in the cluster: `a.b` and `a--b`. */
export function checkServiceNames(stack: string, { services, documents }: Project): void {
  const keys = new Map<string, string>();
  for (const key of services.keys()) {
    const name = stackServiceName(stack, key);
    const text = `the services ${keys.get(name)} and ${key} would both be named ${name}; rename one of them`;
    if (keys.has(name)) throw errorAt(documents, ['services', key], text);
    keys.set(name, key);
  }
}

export function checkFile(project: Project, kind: FileKind, key: string, spec: FileSpec): void {
  withComposeLocation(project, [`${kind}s`, key], [], () => {
    if (kind === 'secret') validateSecretSpec(fromJSON('SecretSpec', spec, 'Spec'));
    else validateConfigSpec(fromJSON('ConfigSpec', spec, 'Spec'));
  });
}

/** Checks overlay networks only: others are validated by the engine. */
export function checkNetwork(project: Project, key: string, request: NetworkRequest): void {
  if (request.Driver !== 'overlay') return;
  const { Name, Labels, Options = {}, IPAM } = request;
  const spec = {
    Name,
    Labels,
    DriverConfiguration: { Name: request.Driver, Options },
    IPv6Enabled: request.EnableIPv6 ?? false,
    ...(IPAM && { IPAMOptions: { Driver: { Name: IPAM.Driver ?? '' }, Configs: IPAM.Config ?? [] } }),
  };
  const subnets = (IPAM?.Config ?? []).map(
    (_, at) => [`IPAM.Config[${at}].Subnet`, `ipam.config.${at}.subnet`] as const,
  );
  withComposeLocation(project, ['networks', key], subnets, () =>
    validateNetworkSpec(fromJSON('NetworkSpec', spec, 'Spec'), 'Spec'),
  );
}

/** Rewrites a validation error to name the key, file and line of the compose file instead of the API field. */
function withComposeLocation(
  project: Project,
  keys: readonly string[],
  fields: typeof composeKeys,
  check: () => void,
): void {
  try {
    check();
  } catch (thrown) {
    if (!(thrown instanceof ShoalError)) throw thrown;
    const facts = factsOf({ Reasons: thrown.reasons }, 'invalid-field');
    const field = fields.find(([name]) => facts?.field.startsWith(`Spec.${name}`));
    const place = field === undefined ? keys : [...keys, ...field[1].split('.')];
    // A key that became a label is named by its place already.
    const label = field?.[0].endsWith('Labels') ? /Labels\["(.*)"\]$/.exec(facts!.field)?.slice(1) : undefined;
    const text = [place.join('.'), ...(label ?? []), facts?.problem ?? thrown.message].join(': ');
    throw errorAt(project.documents, [...place, ...(label ?? [])], text);
  }
}
