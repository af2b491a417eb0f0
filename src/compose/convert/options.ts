import { composeOptionLabels, labelledComposeKeys } from '../../model/service/container-options/compose-labels.js';
import { composeNetworkLabels } from '../../model/service/container-options/network-options.js';
import { errorIn } from '../document.js';
import { objectName } from '../names.js';
import { formatTmpfs } from '../print.js';
import { noteDifference, type Project } from '../project.js';
import type { ComposeService } from '../schema-service.js';
import { isPrivilege } from '../security-options.js';
import { hasMountOptions } from './mounts.js';
import { convertSharedNamespaces } from './shared-namespaces.js';

/** Labels for what a service specification has no field for: devices, namespaces, fixed addresses … Throws `ComposeError` with key and line. */
export function convertOptions(
  stack: string,
  project: Project,
  name: string,
  service: ComposeService,
): Record<string, string> {
  const labels: Record<string, string> = {};
  const add = (path: readonly string[], convert: () => Record<string, string>) => {
    try {
      Object.assign(labels, convert());
    } catch (thrown) {
      throw errorIn(project.documents, ['services', name, ...path], (thrown as Error).message);
    }
  };
  const options = { ...optionsOf(project, name, service), ...convertSharedNamespaces(stack, project, name, service) };
  for (const [key, value] of Object.entries(options)) {
    add([key.split('.')[0]!], () => composeOptionLabels(key, value));
  }
  for (const [key, attachment] of service.networks ?? []) {
    const network = objectName(stack, key, project.networks.get(key) ?? {});
    add(['networks', key], () => composeNetworkLabels(network, attachment ?? {}));
  }
  return labels;
}

/** The values by their key, without those that only confirm the default. */
function optionsOf(project: Project, name: string, service: ComposeService): Record<string, unknown> {
  const {
    cgroupns_mode: cgroup,
    security_opt: securityOptions = [],
    volumes = [],
    tmpfs = [],
    shm_size: _,
    network_mode: __, // a network of the service, or shared
    ...rest
  } = service;
  const { gpus, ...values }: Record<string, unknown> = { cgroup, ...rest };
  const others = securityOptions.filter((option) => !isPrivilege(option));
  const relabelled = volumes.flatMap(({ type, target, bind }) =>
    type === 'bind' && bind?.selinux ? [`${target}:${bind.selinux}`] : [],
  );
  const devices = [...gpuRequests(gpus), ...(service.deploy?.resources?.reservations?.devices ?? [])];
  const options = Object.fromEntries(
    [...labelledComposeKeys, 'cpu_count', 'cpu_percent']
      .map((key): [string, unknown] => [key, values[key]])
      .filter(([, value]) => value !== undefined && value !== false && value !== '' && value !== 0),
  );
  if (service.build !== undefined) {
    delete options.pull_policy; // it is built with every deployment, and no registry has it
  } else if (options.pull_policy === 'build') {
    const text = 'pull_policy: build has no effect on a service without build';
    noteDifference(project, ['services', name, 'pull_policy'], text);
    delete options.pull_policy;
  }
  return {
    ...options,
    ...(others.length > 0 && { security_opt: others }),
    ...(devices.length > 0 && { gpus: devices }),
    ...(tmpfs.some(hasMountOptions) && { tmpfs: tmpfs.filter(hasMountOptions).map(formatTmpfs) }),
    ...(relabelled.length > 0 && { 'volumes.selinux': relabelled }),
  };
}

function gpuRequests(gpus: unknown): unknown[] {
  if (gpus === undefined) return [];
  return Array.isArray(gpus) ? gpus : [{ count: gpus }];
}
