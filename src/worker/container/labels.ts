import { hash } from 'node:crypto';
import { memoized } from '../../model/collections.js';
import { isID } from '../../model/ids.js';
import { httpTargetsOf } from '../../model/service/http-backends.js';
import { containerName, taskIDInName } from '../../model/task/task-names.js';
import type { Task, TaskSpec } from '../../model/types.js';

/** Labels of a task's container: Docker's and ours. The agent recognises its containers by them. */
export const labelNames = {
  serviceID: 'com.docker.swarm.service.id',
  serviceName: 'com.docker.swarm.service.name',
  task: 'com.docker.swarm.task',
  taskID: 'com.docker.swarm.task.id',
  taskName: 'com.docker.swarm.task.name',
  nodeID: 'com.docker.swarm.node.id',
  specHash: 'shoal.spec.hash',
} as const;

/** Only on containers of tasks without an image pin: see TaskStatus.Image. */
export const foundImageLabel = 'shoal.image';
export const foundDigestLabel = 'shoal.image-digest';

/** Only on containers that were created with ports for HTTP routes: these, with commas between them. */
export const httpPortsLabel = 'shoal.routed-ports';

/** Only on containers of one-off tasks. */
export const oneOffLabel = 'shoal.one-off';

/** The user's container labels, overridden by the reserved ones. */
export function containerLabels(task: Task): Record<string, string> {
  return {
    ...task.Spec?.ContainerSpec?.Labels,
    [labelNames.serviceID]: task.ServiceID,
    [labelNames.serviceName]: task.ServiceName,
    [labelNames.task]: '',
    [labelNames.taskID]: task.ID,
    [labelNames.taskName]: containerName(task),
    [labelNames.nodeID]: task.NodeID,
    [labelNames.specHash]: specHash(task.Spec),
    ...(task.OneOff && { [oneOffLabel]: 'true' }),
    ...(task.Http && { [httpPortsLabel]: httpTargetsOf(task).join() }),
  };
}

type Labels = Readonly<Record<string, string>>;

/**
 * A container's labels, with the ID of the task that has it now. Labels name the task that created it, and a task that reuses it can change only its name.
 * `names`: as the engine lists them, with those of links.
 */
export function currentLabels(labels: Labels | null | undefined, names: readonly string[] | null | undefined): Labels {
  const firstName = labels?.[labelNames.taskName];
  if (!labels || firstName === undefined) return labels ?? {};
  const slot = firstName.slice(0, firstName.lastIndexOf('.') + 1);
  const name = names?.map((one) => one.replace(/^\//, '')).find((one) => one.startsWith(slot));
  const taskID = name?.slice(slot.length) ?? '';
  return name !== firstName && isID(taskID) ? { ...labels, [labelNames.taskID]: taskID } : labels;
}

/** The task that created the container, whose ID is in the paths that the container mounts. */
export const creatorOf = ({ labels }: { labels: Labels }): string => taskIDInName(labels[labelNames.taskName] ?? '');

/**
 * Hash of the parts of a spec that shape its container. Fields are sorted and empty ones omitted, so that new fields of the model do not
 * change the hash of running containers.
 */
export function specHash(spec: TaskSpec | null): string {
  return spec === null ? hashOf(null) : knownHash(spec);
}

const knownHash = memoized<TaskSpec, string>(hashOf); // specs are immutable, and each task needs its hash several times

function hashOf(spec: TaskSpec | null): string {
  const shaping = {
    ContainerSpec: spec?.ContainerSpec,
    Resources: spec?.Resources,
    LogDriver: spec?.LogDriver,
    Networks: spec?.Networks,
    EndpointPorts: spec?.EndpointPorts,
  };
  return hash('sha256', canonical(shaping));
}

function canonical(value: unknown): string {
  if (value instanceof Uint8Array) return JSON.stringify(Buffer.from(value).toString('base64'));
  if (Array.isArray(value)) return `[${value.map(canonical).join(',')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value ?? null);
  const object = value as Record<string, unknown>;
  const names: string[] = [];
  for (const name in object) if (!isEmpty(object[name])) names.push(name);
  const fields = names.sort().map((name) => `${JSON.stringify(name)}:${canonical(object[name])}`);
  return `{${fields.join(',')}}`;
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === '' || value === 0 || value === false) return true;
  if (value instanceof Uint8Array || Array.isArray(value)) return value.length === 0;
  return typeof value === 'object' && Object.keys(value).length === 0;
}
