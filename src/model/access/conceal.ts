import type {
  Config,
  ContainerSpec,
  Deployment,
  Network,
  Secret,
  Service,
  ServiceSpec,
  Task,
  TaskSpec,
  Volume,
  VolumeDescription,
} from '../types.js';
import { maskedNamesOf, maskedVolumeLabel } from './masked-settings.js';
import { cover } from './secret-forms.js';
import { concealArguments, concealPair, concealValue, isSecretName } from './secret-text.js';

// Specifications often have secrets where none belong: in the environment, in arguments and in labels. Who may only look gets them covered. Who may
// change a service needs them, since an update sends the whole specification.

/** `masked`: the names whose values are covered whatever they look like. */
function concealMap(values: Readonly<Record<string, string>>, masked: readonly string[] = []): Record<string, string> {
  const conceal = (name: string, value: string) => (masked.includes(name) ? cover : concealValue(name, value));
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, conceal(name, value)]));
}

/** A volume's options: those of a plugin (`password`), and those of mount(8) (`o=username=web,password=…`). */
export function concealMountOptions(
  options: Readonly<Record<string, string>>,
  masked: readonly string[] = [],
): Record<string, string> {
  const conceal = (name: string, value: string) => {
    if (masked.includes(name)) return cover;
    return isSecretName(name) ? concealValue(name, value) : value.split(',').map(concealPair).join(',');
  };
  return Object.fromEntries(Object.entries(options).map(([name, value]) => [name, conceal(name, value)]));
}

/** `containers`: those whose labels may say that the variable is secret. */
export function concealVariable(pair: string, containers: readonly (ContainerSpec | null | undefined)[]): string {
  const name = pair.split('=', 1)[0]!;
  const isListed = containers.some((one) => maskedNamesOf(one).includes(name));
  return isListed ? `${name}=${cover}` : concealPair(pair);
}

function concealContainer(container: ContainerSpec): ContainerSpec {
  const masked = maskedNamesOf(container);
  const words = masked.includes('command')
    ? [...container.Command, ...container.Args].map(() => cover)
    : concealArguments([...container.Command, ...container.Args]);
  return {
    ...container,
    Env: container.Env.map((pair) => concealVariable(pair, [container])),
    Command: words.slice(0, container.Command.length),
    Args: words.slice(container.Command.length),
    Labels: concealMap(container.Labels, masked),
    OptionLabels: concealMap(container.OptionLabels, masked),
    Healthcheck: container.Healthcheck && {
      ...container.Healthcheck,
      Test: masked.includes('healthcheck')
        ? container.Healthcheck.Test.map((word, at) => (at === 0 ? word : cover)) // CMD or CMD-SHELL
        : concealArguments(container.Healthcheck.Test),
    },
    Mounts: container.Mounts.map((mount) => {
      if (mount.VolumeOptions === null) return mount;
      const { DriverConfig: driver, Labels } = mount.VolumeOptions;
      const DriverConfig = driver && { ...driver, Options: concealMountOptions(driver.Options, masked) };
      return { ...mount, VolumeOptions: { ...mount.VolumeOptions, Labels: concealMap(Labels, masked), DriverConfig } };
    }),
  };
}

/** Specs are immutable and shared by the tasks of a service. */
const concealedSpecs = new WeakMap<TaskSpec, TaskSpec>();

function concealTaskSpec(spec: TaskSpec | null): TaskSpec | null {
  if (spec === null) return null;
  let concealed = concealedSpecs.get(spec);
  if (concealed === undefined) {
    const { ContainerSpec, LogDriver } = spec;
    concealed = {
      ...spec,
      ContainerSpec: ContainerSpec && concealContainer(ContainerSpec),
      LogDriver: LogDriver && { ...LogDriver, Options: concealMap(LogDriver.Options, maskedNamesOf(ContainerSpec)) },
    };
    concealedSpecs.set(spec, concealed);
  }
  return concealed;
}

export function concealServiceSpec(spec: ServiceSpec | null): ServiceSpec | null {
  if (spec === null) return null;
  const Labels = concealMap(spec.Labels, maskedNamesOf(spec.TaskTemplate?.ContainerSpec));
  return { ...spec, Labels, TaskTemplate: concealTaskSpec(spec.TaskTemplate) };
}

export function concealTask(task: Task): Task {
  const masked = maskedNamesOf(task.Spec?.ContainerSpec);
  const [Labels, ServiceLabels] = [concealMap(task.Labels, masked), concealMap(task.ServiceLabels, masked)];
  return { ...task, Labels, ServiceLabels, Spec: concealTaskSpec(task.Spec) };
}

export function concealService(service: Service): Service {
  return {
    ...service,
    Spec: concealServiceSpec(service.Spec),
    PreviousSpec: concealServiceSpec(service.PreviousSpec),
    ...(service.Release && { Release: { ...service.Release, FormerSpec: undefined } }),
    ...(service.OpenRelease && { OpenRelease: { ...service.OpenRelease, OtherSpec: undefined } }),
  };
}

export function concealLabels<T extends Secret | Config | Network>(object: T): T {
  return { ...object, Spec: object.Spec && { ...object.Spec, Labels: concealMap(object.Spec.Labels) } };
}

/** It has no content then: often it is a file with passwords. */
export function concealConfig(config: Config): Config {
  return concealLabels({ ...config, Spec: config.Spec && { ...config.Spec, Data: Buffer.alloc(0) } });
}

/** Its content, which only a rollback needs, has whole specifications and the logins of registries. Warnings may quote a specification. */
export function concealDeployment(deployment: Deployment): Deployment {
  return { ...deployment, Content: null, Steps: deployment.Steps.map((step) => ({ ...step, Warnings: [] })) };
}

export function concealVolume(volume: Volume): Volume {
  return { ...volume, Description: volume.Description && concealDescription(volume.Description) };
}

export function concealVolumes<T extends { Volumes: VolumeDescription[] }>(object: T): T {
  return { ...object, Volumes: object.Volumes.map((volume) => concealDescription(volume)) };
}

export function concealDescription(volume: VolumeDescription, listed: readonly string[] = []): VolumeDescription {
  const masked = [...(maskedVolumeLabel.read(volume.Labels) ?? []), ...listed];
  return { ...volume, Labels: concealMap(volume.Labels, masked), Options: concealMountOptions(volume.Options, masked) };
}
