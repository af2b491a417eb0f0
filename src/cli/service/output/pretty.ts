import * as features from '../../../features/inspect.js';
import type {
  ContainerSpec,
  PortConfig,
  Service,
  ServiceSpec,
  TaskSpec,
  UpdateConfig,
} from '../../../model/api-types.js';
import { containerOptionOf } from '../../../model/service/container-options/container-options.js';
import { priorityLabel, strategyLabel } from '../../../model/service/placement-labels.js';
import { sortedLabels } from '../../base/output/labels.js';
import { section } from '../../base/output/section.js';
import { ago, formatBytes, formatCpus, formatDuration } from '../../base/output/units.js';
import { formatPort, imageWithoutDigest } from '../ls.js';

/** Formats a service as `docker service inspect --pretty` does. */
export function describeService(
  service: Service,
  now_ms: number,
  networkNames: ReadonlyMap<string, string> = new Map(),
): string {
  const spec = service.Spec ?? {};
  const task = spec.TaskTemplate ?? {};
  const lines = [
    '',
    `ID:\t\t${service.ID ?? ''}`,
    `Name:\t\t${spec.Name ?? ''}`,
    ...section('Labels:', pairs(spec.Labels, '=')),
    ...describeMode(spec),
    ...describeStatus(service, now_ms),
    ...Object.values(features).flatMap((describe) => describe(service, now_ms)),
    ...describePlacement(service),
    ...describeUpdate(
      'UpdateConfig:',
      'Update order:     ',
      spec.UpdateConfig && { ...spec.UpdateConfig, ...service.ReleaseDefaults },
    ),
    ...describeUpdate('RollbackConfig:', 'Rollback order:   ', spec.RollbackConfig),
    ...describeContainer(task.ContainerSpec ?? {}),
    ...section('Container options:', describeOptions(spec)),
    ...describeLogs(task),
    ...describeResources(task),
    ...list(
      'Networks:',
      task.Networks?.map(({ Target = '' }) => networkNames.get(Target) ?? Target),
    ),
    `Endpoint Mode:\t${service.Endpoint?.Spec?.Mode || (spec.EndpointSpec?.Mode ?? '')}`,
    ...section('Ports:', (service.Endpoint?.Ports ?? []).flatMap(describePort)),
    ...describeHealth(task.ContainerSpec ?? {}),
  ];
  return `${lines.join('\n')}\n`;
}

function list(title: string, items: readonly string[] | undefined): string[] {
  return items === undefined || items.length === 0 ? [] : [`${title} ${items.join(' ')}`];
}

function pairs(map: Readonly<Record<string, string>> | null | undefined, separator: string): string[] {
  return sortedLabels(map).map(([key, value]) => `${key}${separator}${value}`);
}

function describeMode({ Mode: mode }: ServiceSpec): string[] {
  if (mode?.Global) return ['Service Mode:\tGlobal'];
  if (mode?.GlobalJob) return ['Service Mode:\tGlobal Job'];
  if (mode?.ReplicatedJob) {
    return [
      'Service Mode:\tReplicated Job',
      ` Max Concurrent:\t${mode.ReplicatedJob.MaxConcurrent ?? 1}`,
      ` Total Completions:\t${mode.ReplicatedJob.TotalCompletions ?? 1}`,
    ];
  }
  return ['Service Mode:\tReplicated', ` Replicas:\t${mode?.Replicated?.Replicas ?? 1}`];
}

function describeStatus({ UpdateStatus: status }: Service, now_ms: number): string[] {
  if (!status?.State) return [];
  return section('UpdateStatus:', [
    `State:\t\t${status.State}`,
    ...(status.StartedAt ? [`Started:\t${ago(status.StartedAt, now_ms)}`] : []),
    ...(status.CompletedAt ? [`Completed:\t${ago(status.CompletedAt, now_ms)}`] : []),
    `Message:\t${status.Message ?? ''}`,
  ]);
}

function describePlacement({ Spec, PlacementStatus: status }: Service): string[] {
  const placement = Spec?.TaskTemplate?.Placement;
  const { [strategyLabel.name]: strategy, [priorityLabel.name]: priority } = Spec?.Labels ?? {};
  const preferences = (placement?.Preferences ?? []).map(({ Spread }) => `spread=${Spread?.SpreadDescriptor ?? ''}`);
  if (strategy === 'binpack') preferences.push(strategy);
  return [
    'Placement:',
    ...(placement?.Constraints?.length ? [` Constraints:\t[${placement.Constraints.join(' ')}]`] : []),
    ...(preferences.length > 0 ? [` Preferences:   [${preferences.join(' ')}]`] : []),
    ...(placement?.MaxReplicas ? [` Max Replicas Per Node:   ${placement.MaxReplicas}`] : []),
    ...(priority ? [` Priority:\t${priority}`] : []),
    ...list(' Moving to other nodes:', status?.Moving),
    ...list(' Made room for a higher priority:', status?.Preempted),
  ];
}

function describeUpdate(title: string, order: string, config: UpdateConfig | null | undefined): string[] {
  if (!config) return [];
  return section(title, [
    `Parallelism:\t${config.Parallelism ?? 0}`,
    ...(config.Delay ? [`Delay:\t\t${formatDuration(config.Delay)}`] : []),
    ...(config.FailureAction ? [`On failure:\t${config.FailureAction}`] : []),
    ...(config.Monitor ? [`Monitoring Period: ${formatDuration(config.Monitor)}`] : []),
    `Max failure ratio: ${config.MaxFailureRatio ?? 0}`,
    `${order} ${config.Order || 'stop-first'}`,
  ]);
}

function describeContainer(container: ContainerSpec): string[] {
  const field = (name: string, value: string | undefined) => (value ? [`${name}${value}`] : []);
  return [
    ...section('ContainerSpec:', [
      `Image:\t\t${imageWithoutDigest(container.Image ?? '')}`,
      ...field('Command:\t', container.Command?.join(' ')),
      ...field('Args:\t\t', container.Args?.join(' ')),
      ...field('Env:\t\t', container.Env?.join(' ')),
      ...field('Dir:\t\t', container.Dir),
      ...(container.Init === undefined || container.Init === null ? [] : [`Init:\t\t${container.Init}`]),
      ...field('User: ', container.User),
    ]),
    ...section('Capabilities:', [...list('Add:', container.CapabilityAdd), ...list('Drop:', container.CapabilityDrop)]),
    ...section('SysCtls:', pairs(container.Sysctls, ': ')),
    ...section(
      'Ulimits:',
      (container.Ulimits ?? []).map(({ Name, Soft, Hard }) => `${Name}: ${Soft ?? 0}:${Hard ?? 0}`),
    ),
    ...section(
      'Mounts:',
      (container.Mounts ?? []).flatMap((mount) => [
        `Target:\t${mount.Target ?? ''}`,
        ` Source:\t${mount.Source ?? ''}`,
        ` ReadOnly:\t${mount.ReadOnly ?? false}`,
        ` Type:\t\t${mount.Type ?? ''}`,
      ]),
    ),
    ...section(
      'Configs:',
      (container.Configs ?? []).flatMap(({ File, ConfigName }) => [
        `Target:\t${File?.Name ?? ''}`,
        ` Source:\t${ConfigName}`,
      ]),
    ),
    ...section(
      'Secrets:',
      (container.Secrets ?? []).flatMap(({ File, SecretName }) => [
        `Target:\t${File?.Name ?? ''}`,
        ` Source:\t${SecretName}`,
      ]),
    ),
  ];
}

/** The options that travel as labels, by the names of their flags. */
function describeOptions({ Labels: labels }: ServiceSpec): string[] {
  const options = Object.entries(labels ?? {}).flatMap(([label, value]) => {
    const option = containerOptionOf(label);
    return option === undefined ? [] : `${option.flag}:\t${value}`;
  });
  return options.sort();
}

function describeLogs({ LogDriver: driver }: TaskSpec): string[] {
  const name = driver?.Name ? [`Name:\t\t${driver.Name}`] : [];
  return section('Log Driver:', [...name, ...section('LogOpts:', pairs(driver?.Options, ':\t'))]);
}

function describeResources({ Resources: resources }: TaskSpec): string[] {
  const amounts = (part: { NanoCPUs?: number | undefined; MemoryBytes?: number | undefined } | null | undefined) => [
    ...(part?.NanoCPUs ? [`CPU:\t\t${formatCpus(part.NanoCPUs)}`] : []),
    ...(part?.MemoryBytes ? [`Memory:\t${formatBytes(part.MemoryBytes)}`] : []),
  ];
  const pids = resources?.Limits?.Pids ? [`PIDs:\t\t${resources.Limits.Pids}`] : [];
  return section('Resources:', [
    ...section('Reservations:', amounts(resources?.Reservations)),
    ...section('Limits:', [...amounts(resources?.Limits), ...pids]),
  ]);
}

function describePort(port: PortConfig): string[] {
  return [
    `PublishedPort = ${port.PublishedPort ?? 0}`,
    ` Protocol = ${port.Protocol ?? ''}`,
    ` TargetPort = ${port.TargetPort ?? 0}`,
    ` PublishMode = ${port.PublishMode ?? ''}`,
    ...(port.HostIPs?.length ? [` Addresses = ${formatPort(port).join(', ')}`] : []),
  ];
}

function describeHealth({ Healthcheck: check }: ContainerSpec): string[] {
  if (!check) return [];
  const waits = [
    ['Interval', check.Interval],
    ['StartPeriod', check.StartPeriod],
    ['StartInterval', check.StartInterval],
    ['Timeout', check.Timeout],
  ] as const;
  return section('Healthcheck:', [
    ...waits.filter(([, value]) => value).map(([name, value]) => `${name} = ${formatDuration(value ?? 0)}`),
    ...(check.Retries ? [`Retries = ${check.Retries}`] : []),
    ...(check.Test?.length ? [`Test = ${check.Test.join(' ')}`] : []),
  ]);
}
