import { compareNames } from '../../../cli/base/output/name-order.js';
import type { ServiceSpec } from '../../../model/api-types.js';
import { isCronjobTool, isEndingCronjob } from '../../../model/service/cronjob.js';
import { isJob, serviceMode } from '../../../model/service/service-mode.js';
import { mountsIn } from '../../../model/volume/spec-mounts.js';
import { attachmentsOf, awaitsNextRun } from '../import/plan.js';
import { isSecretReader } from '../import/read-secrets.js';
import type { DockerSwarm } from '../import/read-swarm.js';
import { type ClusterSnapshot, Deployment } from './deployment.js';
import { isPlaceholder } from './record.js';

/** Both clusters at the time `now`. */
export interface Clusters {
  docker: DockerSwarm;
  shoal: ClusterSnapshot;
  now: number;
}

/**
 * How a service changes clusters.
 * - `overlap`: it starts in the one, then stops in the other.
 * - `ports`, `data`: node by node, it stops and then starts, because it has ports of the host, or data that only one container may write.
 * - `stop-first`: it stops everywhere, then starts.
 * - `job`: it has run, and does not start again.
 * - `cronjob`: between two runs of swarm-cronjob, its schedule is switched off in the one and on in the other.
 */
export type MoveMethod = 'overlap' | 'ports' | 'data' | 'stop-first' | 'job' | 'cronjob';

/** A service of the Docker Swarm, and the one of its name here. */
export interface ServicePair {
  name: string;
  method: MoveMethod;
  /** Its overlay networks in the Docker Swarm. */
  networkIDs: readonly string[];
  docker: Deployment;
  shoal: Deployment | undefined;
}

/** Services that move together. */
export type MoveGroup = readonly ServicePair[];

/** The services of the Docker Swarm, grouped by the overlay networks, data and host ports that they share. Small groups first: they risk least. The tool swarm-cronjob moves after its jobs, which only Shoal runs without it. */
export function groupServices({ docker, shoal }: Clusters, stopFirst: readonly string[] = []): MoveGroup[] {
  let groups: { pairs: ServicePair[]; shared: Set<string> }[] = [];
  for (const service of docker.services.filter((one) => !isSecretReader(one) && !isPlaceholder(one))) {
    const there = new Deployment('docker', docker, service);
    const namesake = shoal.services.find(({ Spec }) => Spec?.Name === there.name);
    const here = namesake && new Deployment('shoal', shoal, namesake);
    const targets = attachmentsOf(there.spec).map(({ Target }) => Target);
    const networks = docker.networks.filter(({ Id }) => targets.includes(Id));
    const stopsFirst = Boolean(stopFirst.includes(there.name) || here?.record?.stopsFirst || there.record?.stopsFirst);
    const isOnHostNetwork = networks.some(({ Name }) => Name === 'host');
    const networkIDs = networks.filter(({ Driver }) => Driver === 'overlay').map(({ Id = '' }) => Id);
    const record = here?.record ?? there.record;
    const isCronjob = record ? record.isCronjob : runsBySchedule(there);
    const method = isCronjob ? 'cronjob' : methodOf(there, stopsFirst, isOnHostNetwork);
    const pair = { name: there.name, method, networkIDs, docker: there, shoal: here };
    const shared = [
      ...networkIDs.map((id) => `network ${id}`),
      ...writtenMounts(there.spec).map(({ Source }) => `data ${Source}`),
      ...fixedHostPorts(there.spec).map(({ Protocol, PublishedPort }) => `port ${PublishedPort}/${Protocol}`),
    ];
    const joined = groups.filter((group) => shared.some((one) => group.shared.has(one)));
    groups = groups.filter((group) => !joined.includes(group));
    groups.push({
      pairs: [pair, ...joined.flatMap(({ pairs }) => pairs)],
      shared: new Set([...shared, ...joined.flatMap((group) => [...group.shared])]),
    });
  }
  const hasTool = (pairs: MoveGroup) => Number(pairs.some(({ docker }) => isCronjobTool(docker.spec)));
  return groups
    .map(({ pairs }) => pairs.sort((a, b) => compareNames(a.name, b.name)))
    .sort((a, b) => hasTool(a) - hasTool(b) || a.length - b.length || compareNames(a[0]!.name, b[0]!.name));
}

function methodOf(deployment: Deployment, stopsFirst: boolean, isOnHostNetwork: boolean): MoveMethod {
  const { spec } = deployment;
  if (isJob(spec.Mode) || hasRunOnce(deployment)) return 'job';
  if (stopsFirst) return 'stop-first';
  // A volume that it only reads still ties it to its nodes.
  if (writtenMounts(spec).length > 0 || mountsIn(spec).some(({ Type, Source }) => Type === 'volume' && Source))
    return 'data';
  return isOnHostNetwork || fixedHostPorts(spec).length > 0 ? 'ports' : 'overlap';
}

/** With the restart condition `on-failure` a service may also always run, and only be restarted by its schedule. */
function runsBySchedule({ service, spec, tasks }: Deployment): boolean {
  const ends =
    spec.TaskTemplate?.RestartPolicy?.Condition === 'none' || tasks.some(({ Status }) => Status?.State === 'complete');
  return awaitsNextRun(service, tasks) || (ends && isEndingCronjob(spec) && !isJob(spec.Mode));
}

/** A job as they were written before Docker had a mode for them: all tasks have ended, and are not restarted. */
function hasRunOnce({ spec, record, tasks }: Deployment): boolean {
  const condition = spec.TaskTemplate?.RestartPolicy?.Condition ?? 'any';
  if (record !== undefined || condition === 'any') return false;
  const hasExited = tasks.some(
    ({ Status }) => Status?.State === 'complete' || (condition === 'none' && Status?.State === 'failed'),
  );
  return (
    hasExited && tasks.every(({ DesiredState, Status }) => DesiredState === 'shutdown' || Status?.State === 'complete')
  );
}

export const namesDataBySlot = (spec: ServiceSpec): boolean =>
  mountsIn(spec).some(({ Source }) => Source?.includes('.Task.Slot'));

const writtenMounts = (spec: ServiceSpec) =>
  mountsIn(spec).filter(({ Source = '', ReadOnly }) => Source !== '' && !ReadOnly && !Source.endsWith('.sock'));

const fixedHostPorts = (spec: ServiceSpec) =>
  (spec.EndpointSpec?.Ports ?? []).filter(({ PublishMode, PublishedPort }) => PublishMode === 'host' && PublishedPort);

export const hasIngressPorts = (spec: ServiceSpec): boolean =>
  (spec.EndpointSpec?.Ports ?? []).some(({ PublishMode }) => PublishMode !== 'host');

/** Whether it must not start in one cluster before it is known to have stopped in the other. */
export const isExclusive = ({ method }: ServicePair): boolean => method === 'data' || method === 'stop-first';

/** What a record must keep of the method, which would not follow from the service any more. */
export const recordOfMethod = ({ method }: ServicePair) => ({
  stopsFirst: method === 'stop-first' || undefined,
  isCronjob: method === 'cronjob' || undefined,
});

/** Whether a takeover has touched it. Jobs have no record, as each update would run them. */
export const hasBegun = ({ docker, shoal }: ServicePair): boolean => Boolean(docker.record ?? shoal?.record);

export function hasMoved({ method, docker, shoal }: ServicePair): boolean {
  if (shoal === undefined) return false;
  if (method !== 'job') return docker.isStopped && shoal.hosts === undefined;
  // Once its owner has let it run here, only this tells the job from another service of its name.
  const signature = ({ spec: { Mode, TaskTemplate } }: Deployment) =>
    [serviceMode(Mode), TaskTemplate?.ContainerSpec?.Command, TaskTemplate?.ContainerSpec?.Args].join(' ');
  return shoal.isHeld || signature(shoal) === signature(docker);
}
