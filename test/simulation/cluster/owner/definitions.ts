import type { Mount, ServiceSpec } from '../../../../src/model/api-types.js';
import { stackLabel } from '../../../../src/model/service/stack-label.js';
import { checkoutSource } from '../../../../src/model/volume/project-mounts.js';

export const stack = 'shop';
export const image = 'db:1';
/** A simulated program with these words ends at the stop signal, and its node finds that it has changed its data. */
const command = ['trap', 'migrate'];
/** The image has a VOLUME there. */
export const dataPath = '/data';

export const storages = ['volume', 'other volume', 'volume per slot', 'anonymous', 'project', 'host'] as const;
export type Storage = (typeof storages)[number];

/** A service as its owner wants it. */
export interface Definition {
  name: string;
  storage: Storage;
  replicas: number;
  release: number;
  order: 'stop-first' | 'start-first';
  hasStandby: boolean;
  isGlobal: boolean;
}

export const isInStack = (name: string): boolean => name.startsWith(`${stack}_`);

export function mountOf(name: string, storage: Storage): Mount | undefined {
  const VolumeOptions = isInStack(name) ? { Labels: { [stackLabel]: stack } } : {};
  const volume = (suffix: string): Mount => ({
    Type: 'volume',
    Source: `${name}-${suffix}`,
    Target: dataPath,
    VolumeOptions,
  });
  const bind = (Source: string): Mount => ({ Type: 'bind', Source, Target: dataPath });
  return {
    volume: volume('data'),
    'other volume': volume('other'),
    'volume per slot': volume('{{.Task.Slot}}'),
    anonymous: undefined,
    project: bind(checkoutSource(stack, `./${name}`)),
    host: bind(`/srv/${name}`),
  }[storage];
}

function labelsOf({ name, storage, hasStandby }: Definition): Record<string, string> {
  return {
    // What a deployment from a checkout leaves. A simulated command has no files to scan.
    ...(storage === 'project' && { 'shoal.project.paths': JSON.stringify({ [dataPath]: `./${name}` }) }),
    ...(storage === 'host' && { 'shoal.volume.directories': mountOf(name, storage)!.Source! }),
    ...(hasStandby && { 'shoal.volume.copies': '1' }),
  };
}

/** A service outside the stack is Dokploy's, which sends no labels. */
export function specOf(definition: Definition): ServiceSpec {
  const { name: Name, storage, replicas: Replicas, release, order: Order } = definition;
  const Mounts = [mountOf(Name, storage) ?? []].flat();
  return {
    Name,
    ...(isInStack(Name) && { Labels: { [stackLabel]: stack, ...labelsOf(definition) } }),
    Mode: definition.isGlobal ? { Global: {} } : { Replicated: { Replicas } },
    UpdateConfig: { Parallelism: 1, Order },
    TaskTemplate: { ContainerSpec: { Image: image, Args: command, Env: [`RELEASE=${release}`], Mounts } },
  };
}

/** Simulated nodes have no overlay networks. */
export function composeTextOf(definitions: readonly Definition[]): string {
  const volumes: Record<string, object> = {};
  const services = definitions.map((definition) => {
    const { name, storage, replicas, release, order } = definition;
    const [key, mount] = [name.slice(stack.length + 1), mountOf(name, storage)];
    if (mount?.Type === 'volume') volumes[key] = { name: mount.Source };
    const service = {
      image,
      command,
      environment: { RELEASE: release },
      volumes: mount ? [`${mount.Type === 'volume' ? key : mount.Source}:${dataPath}`] : [],
      deploy: {
        ...(definition.isGlobal ? { mode: 'global' } : { replicas }),
        labels: labelsOf(definition),
        update_config: { order },
      },
    };
    return [key, service];
  });
  const networks = { default: { external: true, name: 'bridge' } };
  return JSON.stringify({ services: Object.fromEntries(services), volumes, networks });
}
