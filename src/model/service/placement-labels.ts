import { labelRow } from '../labels/label-row.js';
import { numberLike, oneOf } from '../labels/label-values.js';
import type { Service, ServiceSpec } from '../types.js';

export const strategyLabel = labelRow('shoal.placement', oneOf('spread', 'binpack'), {
  help: 'Place tasks on the emptiest node ("spread"), or on the fullest node that has room ("binpack", set by --placement-pref binpack)',
  default: 'spread',
  guide: '../reference/services.md#binpack',
});

const parsePriority = numberLike(/^[+-]?\d+$/, -1000, 1000, 'a whole number from -1000 to 1000');

export const priorityLabel = labelRow('shoal.priority', parsePriority, {
  flag: 'priority',
  help: 'Scheduling priority (-1000 to 1000); when nodes are full, tasks preempt tasks with a lower priority',
  default: '0',
  guide: '../reference/services.md#priorities-and-preemption',
  role: 'admin',
  guardedChange: ({ value = 0, before = 0, isLimited }) =>
    isLimited && value > Math.max(0, before)
      ? 'raising shoal.priority above 0, which can stop tasks of other stacks,'
      : undefined,
});

/** Whether tasks go to the fullest node that has room, so that other nodes stay empty. */
export function isBinpacked({ Spec }: Pick<Service, 'Spec'>): boolean {
  return strategyLabel.read(Spec?.Labels) === 'binpack';
}

/** Where room is short, tasks of services with a higher one run. 0 unless the service says otherwise. */
export function priorityOf(spec: Pick<ServiceSpec, 'Labels'> | null | undefined): number {
  return priorityLabel.read(spec?.Labels);
}

/** What will not work as the labels suggest. */
export function placementWarnings(spec: ServiceSpec): string[] {
  const { Resources, Placement } = spec.TaskTemplate ?? {};
  const { NanoCPUs, MemoryBytes, GenericResources = [] } = Resources?.Reservations ?? {};
  if (NanoCPUs || MemoryBytes || GenericResources.length > 0) return [];
  const remedy = 'as the service reserves neither CPUs nor memory';
  return [
    ...(isBinpacked({ Spec: spec }) && !Placement?.MaxReplicas
      ? [`with binpack a node never counts as full, ${remedy}`]
      : []),
    ...(priorityOf(spec) > 0 ? [`no task is stopped to free CPUs or memory for this priority, ${remedy}`] : []),
  ];
}
