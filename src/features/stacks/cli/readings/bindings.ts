import { posix } from 'node:path';
import { convertFileReferences, type FileKind } from '../../../../compose/convert/files.js';
import { convertMounts } from '../../../../compose/convert/mounts.js';
import { convertAttachments, convertNetworks, type NetworkRequest } from '../../../../compose/convert/networks.js';
import { objectName } from '../../../../compose/names.js';
import type { Project } from '../../../../compose/project.js';
import type { Mount, Network, Service } from '../../../../model/api-types.js';
import { ShoalError } from '../../../../model/errors.js';
import { stackServiceName } from '../../../../model/service/stack-service-name.js';
import type { sections } from './former-merges.js';

// Which volumes, networks, secrets and configs a stack has, in one form for what is deployed and for what files say.

/** One thing that a service has, or that a network is. */
export interface Binding {
  /** The value for messages: without passwords. */
  shown: string;
  value: string;
  /** The list of a service, and the section of the files, that it belongs to. */
  list: (typeof sections)[number];
  /** The name in the cluster of the object, and the key of its declaration that has the value. */
  object?: string;
  key?: string;
  /** Of a list: the names of its objects. */
  members?: readonly string[];
  /** It counts only where both sides have this other binding: the settings of another volume say nothing. */
  partOf?: string;
}

/** By `service NAME` or `network NAME`, then by what is bound: `the mount at /data`. */
export type Bindings = Map<string, Map<string, Binding>>;

interface ServiceObjects {
  mounts: readonly Mount[];
  networks: readonly string[];
  files: readonly (readonly [kind: FileKind, name: string, target: string])[];
}

export function deployedBindings(services: readonly Service[], networks: readonly Network[]): Bindings {
  const found: Bindings = new Map(networks.map((one) => [`network ${one.Name}`, bindingsOfNetwork(one)]));
  for (const { Spec } of services) {
    const { Mounts = [], Secrets = [], Configs = [] } = Spec?.TaskTemplate?.ContainerSpec ?? {};
    const attached = Spec?.TaskTemplate?.Networks ?? Spec?.Networks ?? [];
    const objects: ServiceObjects = {
      mounts: Mounts,
      networks: attached.map(({ Target = '' }) => networks.find(({ Id }) => Id === Target)?.Name ?? Target),
      files: [
        ...Secrets.map(({ SecretName = '', File }) => ['secret', SecretName, File?.Name ?? ''] as const),
        ...Configs.flatMap(({ ConfigName = '', File }) => (File ? [['config', ConfigName, File.Name!] as const] : [])),
      ],
    };
    found.set(`service ${Spec?.Name}`, bindingsOfService(objects));
  }
  return found;
}

/** Without the services that cannot be converted. */
export function bindingsOfProject(stack: string, project: Project): Bindings {
  const { own } = convertNetworks(stack, project);
  const found: Bindings = new Map(own.map((one) => [`network ${one.Name}`, bindingsOfNetwork(one)]));
  for (const [name, service] of project.services) {
    try {
      const objects: ServiceObjects = {
        mounts: convertMounts(stack, project, name, service),
        networks: convertAttachments(stack, project, name, service).map(({ Target = '' }) => Target),
        files: (['secret', 'config'] as const).flatMap((kind) =>
          convertFileReferences(stack, project, name, kind, service[`${kind}s`]).map(
            ([source, { Name: target }]) => [kind, source, target] as const,
          ),
        ),
      };
      found.set(`service ${stackServiceName(stack, name)}`, bindingsOfService(objects));
    } catch (thrown) {
      if (!(thrown instanceof ShoalError)) throw thrown;
    }
  }
  return found;
}

/** The keys of the declaration that a binding is about; undefined if the files have none. */
export function declarationOf(stack: string, project: Project, { list, object }: Binding): string[] | undefined {
  const declared = [...project[list]].find(([key, one]) => objectName(stack, key, one) === object);
  return declared && [list, declared[0]];
}

/** Of two lists that differ in one member, these members; other bindings stay as they are. */
export function narrowed(is: Binding | undefined, would: Binding | undefined): (Binding | undefined)[] {
  const only = (one?: Binding, other?: Binding) =>
    one?.members?.filter((name) => !other?.members?.includes(name)) ?? [];
  const members = [only(is, would), only(would, is)];
  return members.every(({ length }) => length === 1) ? members.map(([name]) => named(is!.list, name!)) : [is, would];
}

const plain = (list: Binding['list'], value: string): Binding => ({ list, value, shown: value });
const named = (list: Binding['list'], name: string): Binding => ({ ...plain(list, name), object: name, key: 'name' });

function bindingsOfService({ mounts, networks, files }: ServiceObjects): Map<string, Binding> {
  const found = new Map<string, Binding>();
  for (const { Type, Source: name = '', Target = '', VolumeOptions: options } of mounts) {
    const target = posix.resolve('/', Target);
    if (Type === 'bind') found.set(`the mount at ${target}`, plain('volumes', posix.resolve('/', name)));
    if (Type !== 'volume' || name === '') continue;
    found.set(`the mount at ${target}`, named('volumes', name));
    if (options?.Subpath) found.set(`the subpath at ${target}`, plain('volumes', options.Subpath));
    const { Name: driver, Options = {} } = options?.DriverConfig ?? {};
    for (const setting of settings('volumes', name, { driver: driver || 'local' }, Options))
      found.set(`${setting.key} of the volume ${name}`, { ...setting, partOf: `driver of the volume ${name}` });
  }
  const names = [...networks].sort();
  found.set('the list of networks', { ...plain('networks', names.join(', ') || 'empty'), members: names });
  for (const [kind, name, target] of files) {
    const slot = `the ${kind} at ${posix.resolve(kind === 'secret' ? '/run/secrets' : '/', target)}`;
    found.set(slot, named(`${kind}s`, [found.get(slot)?.value ?? [], name].flat().sort().join(' and ')));
  }
  return found;
}

function bindingsOfNetwork(network: Network | NetworkRequest): Map<string, Binding> {
  const { Name = '', Driver: driver = '', Internal = false, Attachable = false, EnableIPv6 = false } = network;
  const values = { driver, internal: Internal, attachable: Attachable, enable_ipv6: EnableIPv6 };
  return new Map(settings('networks', Name, values, network.Options ?? {}).map((one) => [one.key!, one]));
}

/** `values` are by their key in a declaration; `options` are those of the driver. */
function settings(list: Binding['list'], object: string, values: object, options: object): Binding[] {
  return [
    ...Object.entries(values).map(([key, value]) => ({ ...plain(list, String(value)), object, key })),
    ...Object.entries(options).map(([option, value]: [string, string]) => {
      const shown = JSON.stringify(value.replace(/(pass\w*=)[^,]*/gi, '$1…'));
      return { list, value, shown, object, key: `driver_opts.${option}` };
    }),
  ];
}
