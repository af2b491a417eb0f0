import { stackServiceName } from '../../model/service/stack-service-name.js';
import { errorIn } from '../document.js';
import type { Project } from '../project.js';
import type { ComposeService } from '../schema-service.js';
import { referencesOf } from './references.js';

// `network_mode`, `ipc` and `pid` may name another service of the file, as `service:KEY` or by its container's name. Its tasks then share that namespace.
// With `volumes_from` they share its volumes.

const modeKeys = ['network_mode', 'ipc', 'pid', 'volumes_from'] as const;
type ModeKey = (typeof modeKeys)[number];

function sharedMode(service: ComposeService, key: ModeKey): RegExpExecArray | null {
  if (key !== 'volumes_from') {
    return /^(service|container):(.*)$/.exec(String((service as Record<string, unknown>)[key] ?? ''));
  }
  const [first = ''] = service.volumes_from ?? [];
  return /^(service|container):(.*?)(:r[ow])?$/.exec(
    /^(?:$|service:|container:)/.test(first) ? first : `service:${first}`,
  );
}

export const sharesNetwork = (service: ComposeService): boolean => sharedMode(service, 'network_mode') !== null;

/** The key of the service that the mode means; undefined if the file has none. */
function serviceBehind(project: Project, [, kind, name = '']: RegExpExecArray): string | undefined {
  if (kind === 'service') return project.services.has(name) ? name : undefined;
  return referencesOf(project).containerNames.get(name);
}

/** The keys of the services whose namespaces a service shares. */
export function namespaceServices(project: Project, service: ComposeService): string[] {
  return modeKeys.flatMap((key) => {
    const mode = sharedMode(service, key);
    return (mode && serviceBehind(project, mode)) ?? [];
  });
}

/** What the container that has the network decides. Engines refuse these keys for one that shares it. */
const networkKeys = ['ports', 'hostname', 'dns', 'extra_hosts', 'mac_address'] as const;

const isSet = (value: unknown) => (Array.isArray(value) ? value.length > 0 : value !== undefined && value !== '');

/** The modes that name another service, with its name in the cluster. Throws `ComposeError` with key and line. */
export function convertSharedNamespaces(
  stack: string,
  project: Project,
  name: string,
  service: ComposeService,
): Partial<Record<ModeKey, string>> {
  const modes: Partial<Record<ModeKey, string>> = {};
  for (const key of modeKeys) {
    const mode = sharedMode(service, key);
    if (mode === null) continue;
    const refuse = (path: string, what: string) => errorIn(project.documents, ['services', name, path], what);
    if (key === 'volumes_from' && service.volumes_from!.length > 1) {
      throw refuse(key, 'a task can have the volumes of one other service; mount the volumes of the others by name');
    }
    const owner = serviceBehind(project, mode);
    if (owner === undefined) {
      const what = mode[1] === 'service' ? 'service' : 'service with the container_name';
      throw refuse(
        key,
        `${mode[0]}: no ${what} ${mode[2]} is deployed from this file; name one that is, as service:NAME`,
      );
    }
    const conflict =
      key === 'network_mode' && networkKeys.find((one) => isSet((service as Record<string, unknown>)[one]));
    if (conflict) throw refuse(conflict, `belongs to ${owner}, whose network the service shares; set it there`);
    modes[key] = `service:${stackServiceName(stack, owner)}${mode[3] ?? ''}`;
  }
  return modes;
}
