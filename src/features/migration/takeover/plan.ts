import { CliError } from '../../../cli/base/errors.js';
import type { ImportRequest, Mount, ServiceSpec } from '../../../model/api-types.js';
import { isDockerSocketPath } from '../../../model/service/container-options/docker-socket.js';
import { stackLabel } from '../../../model/service/stack-label.js';
import { mountsIn } from '../../../model/volume/spec-mounts.js';
import { type ImportPlan, planImport } from '../import/plan.js';
import { isSecretReader } from '../import/read-secrets.js';
import type { DockerSwarm } from '../import/read-swarm.js';
import { Deployment } from './deployment.js';
import {
  type Clusters,
  groupServices,
  hasBegun,
  hasIngressPorts,
  isExclusive,
  type MoveGroup,
  recordOfMethod,
  type ServicePair,
} from './groups.js';
import { awaitPlaceholders, removePlaceholders } from './placeholders.js';
import { limitedSpec, nowhere, recordedSpec, type Side, takeoverRecordOf } from './record.js';
import { obstacleToMove, ServiceMove } from './service-move.js';
import { firstSteps, removeStep, type TakeoverStep, updateStep } from './step.js';

// What is to do next follows from the two clusters alone: these functions are pure. The steps of one answer do not depend on each other, so a command may
// end after any of them. No steps: done.

export interface TakeoverOptions {
  /** Services or stacks whose groups move; none: all. */
  names: readonly string[];
  stopFirst: readonly string[];
  /** What services mount here in place of Docker's socket. */
  socketMount: string;
}

/** The groups that the operator has named. Throws `CliError` for an unknown name. */
export function selectGroups(clusters: Clusters, { names, stopFirst }: TakeoverOptions): MoveGroup[] {
  const groups = groupServices(clusters, stopFirst);
  const has = (group: MoveGroup, name: string) =>
    group.some((pair) => pair.name === name || pair.docker.spec.Labels?.[stackLabel] === name);
  const unknown = names.find((name) => !has(groups.flat(), name));
  if (unknown !== undefined) throw new CliError(`the Docker Swarm has no service or stack ${unknown}`);
  const unknownService = stopFirst.find((name) => !groups.flat().some((pair) => pair.name === name));
  if (unknownService !== undefined)
    throw new CliError(`--stop-first: the Docker Swarm has no service ${unknownService}`);
  return groups.filter((group) => names.length === 0 || names.some((name) => has(group, name)));
}

/** One group after the other. Networks, secrets and configs must be imported already, and placeholders must run. */
export function planTakeover(clusters: Clusters, options: TakeoverOptions): TakeoverStep[] {
  const { now } = clusters;
  return firstSteps(
    selectGroups(clusters, options).flatMap((group) => {
      // Services are imported when their turn comes, so that specifications and the places of volumes are current.
      const missing = group.filter(
        (pair) => pair.shoal === undefined || (pair.method !== 'job' && !hasBegun(pair) && pair.shoal.isHeld),
      );
      const jobs = missing.filter(({ method }) => method === 'job');
      return [
        () => missing.map((pair) => obstacleToMove(pair, pair.docker, now)),
        () =>
          importSteps(
            clusters,
            missing.filter((pair) => !jobs.includes(pair)),
            options,
          ),
        () => importSteps(clusters, jobs, options),
        () => moveGroup(group, 'shoal', now),
      ];
    }),
  );
}

/** Moves everything back, and leaves the services of the Docker Swarm as they were. */
export function planTakeoverRollback(clusters: Clusters, options: TakeoverOptions): TakeoverStep[] {
  const { docker, now } = clusters;
  // The last group that has begun is the one that may be torn between the clusters.
  const stages = selectGroups(clusters, options)
    .reverse()
    .flatMap((group) => [
      () =>
        awaitPlaceholders(
          clusters,
          group.filter((pair) => pair.docker.hosts !== undefined),
        ),
      () =>
        moveGroup(
          group.filter(hasBegun).map((pair) => withRemovedService(clusters, pair)),
          'docker',
          now,
        ),
      () =>
        group.map((pair) =>
          pair.shoal && (hasBegun(pair) || (pair.method === 'job' && pair.shoal.isHeld))
            ? removeStep(pair.shoal)
            : undefined,
        ),
      () => group.map((pair) => removeRecord(pair.docker)),
    ]);
  const readers = docker.services.filter(isSecretReader); // of a command that was killed
  return firstSteps([
    ...stages,
    () => removePlaceholders(clusters),
    () => readers.map((service) => removeStep(new Deployment('docker', docker, service))),
  ]);
}

/** A service that its owner has removed from Shoal goes back like one that was stopped: after the end of its tasks, and to the hosts with its data. */
function withRemovedService({ shoal }: Clusters, pair: ServicePair): ServicePair {
  const { name, spec, record } = pair.docker;
  if (pair.shoal !== undefined || record?.hosts === undefined) return pair;
  const tasks = shoal.tasks
    .filter(({ Name }) => Name?.replace(/\.[^.]+$/, '') === name)
    .map((task) => ({ ...task, ServiceID: name }));
  const Spec = recordedSpec(spec, { to: 'docker', layout: record.layout, hosts: [] });
  return { ...pair, shoal: new Deployment('shoal', { ...shoal, tasks }, { ID: name, Spec }) };
}

/** It takes two updates: the second replaces the previous specification, which `service rollback` would bring back. */
function removeRecord(deployment: Deployment): TakeoverStep | undefined {
  const { record, service, spec } = deployment;
  return (record ?? takeoverRecordOf(service.PreviousSpec)) && updateStep(deployment, spec);
}

/** Removes the services that have moved from the Docker Swarm, and the records here. */
export function planConfirmation(clusters: Clusters): TakeoverStep[] {
  const pairs = groupServices(clusters).flat();
  const here = clusters.shoal.services.map((service) => new Deployment('shoal', clusters.shoal, service));
  const confirm = (one: Deployment) =>
    updateStep(
      one,
      recordedSpec(one.spec, { to: 'shoal', layout: [], isConfirmed: true, isCronjob: one.record?.isCronjob }),
    );
  return firstSteps([
    () =>
      pairs.map(({ method, shoal }) =>
        shoal && method !== 'job' && !shoal.record?.isConfirmed ? confirm(shoal) : undefined,
      ),
    () => pairs.map(({ docker, shoal }) => shoal && removeStep(docker)),
    () => removePlaceholders(clusters),
    () => here.map(removeRecord),
  ]);
}

/**
 * Tasks reach only those of their own cluster. So each service gets tasks in both, if it can: all of them where they may run twice, else those of one
 * host. Then the ports move at which clients arrive, and what they have called in the source stops last.
 */
function moveGroup(group: MoveGroup, to: Side, now: number): TakeoverStep[] {
  const moves = group.flatMap((pair) => {
    const [source, target] = to === 'shoal' ? [pair.docker, pair.shoal] : [pair.shoal, pair.docker];
    if (pair.method === 'job' || source === undefined || target === undefined) return [];
    if (!hasBegun(pair))
      throw new CliError(`service ${pair.name} was created or replaced in Shoal during the takeover`);
    return [new ServiceMove(pair, source, target, now)];
  });
  const exclusive = moves.filter(({ pair }) => isExclusive(pair));
  const overlapping = moves.filter(({ pair }) => pair.method === 'overlap');
  const cronjobs = moves.filter(({ pair }) => pair.method === 'cronjob');
  return firstSteps([
    () => moves.map((move) => move.turn()),
    () => cronjobs.map((move) => move.stop()),
    () => overlapping.map((move) => move.start() ?? move.awaitContainer()),
    () => exclusive.map((move) => move.handOver({ isFirstHostOnly: true })),
    () => overlapping.map((move) => move.awaitTasks()),
    () => [
      // Once a database has left the source, each second that clients still arrive there costs requests.
      ...overlapping.map((move) => move.takePorts({ isDelayed: !exclusive.some(({ source }) => source.isStopped) })),
      ...moves.filter(({ pair }) => pair.method === 'ports').map((move) => move.handOver()),
    ],
    () => overlapping.filter(({ source }) => hasIngressPorts(source.spec)).map((move) => move.stop()),
    () => exclusive.map((move) => move.handOver()),
    () => overlapping.map((move) => move.stop()),
    () => cronjobs.map((move) => move.start()),
  ]);
}

/** The import of these services, as they were before the takeover. */
export function planImportOf(swarm: DockerSwarm, pairs: MoveGroup): ImportPlan {
  return planImport(
    { ...swarm, services: pairs.map(({ docker }) => ({ ...docker.service, Spec: docker.spec })) },
    swarm.services,
  );
}

/** Creates services without tasks: either jobs, or others. */
function importSteps({ docker }: Clusters, pairs: MoveGroup, { socketMount }: TakeoverOptions): TakeoverStep[] {
  if (pairs.length === 0) return [];
  const { request, report } = planImportOf(docker, pairs);
  const omitted = report.find(({ Kind, Result }) => Kind === 'service' && Result === 'omitted');
  if (omitted !== undefined) throw new CliError(`service ${omitted.Name}: ${omitted.Remarks.join('; ')}`);
  const areJobs = pairs[0]?.method === 'job';
  const Services = request.Services.map((service) => {
    const spec = withSocketMount(service.Spec ?? {}, socketMount);
    if (areJobs) return { ...service, Spec: spec };
    const pair = pairs.find(({ name }) => name === spec.Name)!;
    const layout = pair.docker.record?.layout ?? pair.docker.runningHosts();
    return {
      ...service,
      Spec: limitedSpec(recordedSpec(spec, { to: 'shoal', layout, hosts: [], ...recordOfMethod(pair) }), nowhere),
    };
  });
  // Replicas on several hosts fill their slots host by host, and are kept apart by the takeover's limits.
  const BindMounts = request.BindMounts?.filter((one, _, all) =>
    all.every(({ ServiceName, Hostname }) => ServiceName !== one.ServiceName || Hostname === one.Hostname),
  );
  const body: ImportRequest = { Services, BindMounts, Volumes: request.Volumes, Existing: 'overwrite', Hold: areJobs };
  const text = areJobs ? 'importing without running again' : 'importing';
  return [{ kind: 'import', subject: pairs.map(({ name }) => name).join(', '), text, request: body }];
}

export const isDockerSocket = ({ Source = '' }: Mount): boolean => isDockerSocketPath(Source);

/** With `Source` '' the specification stays as it is: nodes lead Docker's socket to the cluster. */
function withSocketMount(spec: ServiceSpec, Source: string): ServiceSpec {
  if (Source === '' || !mountsIn(spec).some(isDockerSocket)) return spec;
  const Mounts = mountsIn(spec).map((mount) => (isDockerSocket(mount) ? { ...mount, Source } : mount));
  return {
    ...spec,
    TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { ...spec.TaskTemplate?.ContainerSpec, Mounts } },
  };
}
