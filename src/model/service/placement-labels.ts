import type { Service, ServiceSpec } from '../types.js';
import { checkOneOf, fail, quotedValue } from '../validate/check.js';

export const strategyLabel = 'shoal.placement';
export const priorityLabel = 'shoal.priority';
const priority_max = 1_000;

/** Whether tasks go to the fullest node that has room, so that other nodes stay empty. */
export function isBinpacked({ Spec }: Pick<Service, 'Spec'>): boolean {
  return Spec?.Labels[strategyLabel] === 'binpack';
}

/** Where room is short, tasks of services with a higher one run. 0 unless the service says otherwise. */
export function priorityOf(spec: Pick<ServiceSpec, 'Labels'> | null | undefined): number {
  const text = spec?.Labels[priorityLabel];
  return text === undefined ? 0 : (parsePriority(text) ?? 0);
}

function parsePriority(text: string): number | undefined {
  return /^[+-]?\d+$/.test(text) && Math.abs(Number(text)) <= priority_max ? Number(text) : undefined;
}

/** Throws `invalid-argument` on an unknown value. */
export function validatePlacementLabels(where: string, labels: Readonly<Record<string, string>>): void {
  const { [strategyLabel]: strategy, [priorityLabel]: priority } = labels;
  if (strategy !== undefined) checkOneOf(`${where}["${strategyLabel}"]`, strategy, ['spread', 'binpack']);
  if (priority !== undefined && parsePriority(priority) === undefined) {
    fail(
      `${where}["${priorityLabel}"]`,
      `${quotedValue(priority)} is not a priority; expected a whole number from -${priority_max} to ${priority_max}`,
    );
  }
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
