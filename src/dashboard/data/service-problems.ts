import type { ServiceRow } from '../../api/dashboard/live-data.js';
import { findShortages, type Shortage } from '../service/overview/shortage.js';
import { describeCulprit, describeMessage, findCulprit } from '../service/overview/update-failure.js';
import { type ClusterState, recentFailure_ms } from './cluster-state.js';
import { countOf } from './format.js';
import { pageAddress } from './page-address.js';
import type { Problem } from './problems.js';

const waiting = 'waiting for a node: ';
/** Of a service that has all of its replicas: fewer may be chance. */
const restarts_min = 3;

/** Services that lack replicas, or will soon, the worst first. `now_ms`: since 1970. */
export function findServiceProblems(cluster: ClusterState, now_ms: number): Problem[] {
  const problems: Problem[] = [];
  const waits = new Map<string, { shortage: Shortage; services: Map<ServiceRow, number> }>();
  for (const service of cluster.list('services')) {
    const pausedUpdate = updateProblem(cluster, service);
    if (pausedUpdate !== undefined) problems.push(pausedUpdate);
    for (const shortage of findShortages(cluster, service)) {
      const { reason, tasks, failed } = shortage;
      if (reason.startsWith(waiting)) {
        const same = waits.get(reason) ?? { shortage, services: new Map() };
        waits.set(reason, same);
        same.services.set(service, tasks.length);
      } else if (failed !== undefined) {
        problems.push(failureProblem(service, shortage, failed));
      } // else it is on its way, or the node is the problem
    }
    const restarts = restartProblem(cluster, service, now_ms);
    if (restarts !== undefined) problems.push(restarts);
  }
  for (const [reason, { shortage, services }] of waits) problems.push(waitingProblem(reason, shortage, services));
  return problems.sort((a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad'));
}

/** Tasks of any services that wait for the same reason have the same remedy. */
function waitingProblem(reason: string, { advice }: Shortage, services: ReadonlyMap<ServiceRow, number>): Problem {
  const tasks = [...services.values()].reduce((sum, count) => sum + count, 0);
  const [first] = services.keys();
  return {
    key: reason,
    tone: 'warning',
    title: `${countOf(tasks, 'task')} of ${namesOf([...services.keys()])} cannot get a node`,
    details: reason.slice(waiting.length),
    remedy: advice,
    ...(services.size === 1 && first && { address: pageAddress('services', first.id) }),
  };
}

function failureProblem(service: ServiceRow, { reason, tasks, advice }: Shortage, failedTask: string): Problem {
  return {
    key: `failures ${service.id} ${tasks[0]}`,
    tone: 'bad',
    title: `${tasks.length === 1 ? tasks[0] : `${countOf(tasks.length, 'task')} of ${service.name}`} ${reason}`,
    remedy: advice,
    address: pageAddress('services', service.id),
    failedTask,
  };
}

function updateProblem(cluster: ClusterState, service: ServiceRow): Problem | undefined {
  const { id, name, update, canaries } = service;
  if (canaries?.state === 'passed') {
    return {
      key: `canaries ${id}`,
      tone: 'warning',
      title: `The update of ${name} waits for you`,
      details: `Its canaries have passed: ${canaries.result}.`,
      action: 'Look at it and promote',
      remedy: 'or run',
      command: `shoal service promote ${name}`,
      address: pageAddress('services', id),
    };
  }
  if (update?.state !== 'paused' && update?.state !== 'rollback_paused') return undefined;
  const isRollback = update.state === 'rollback_paused';
  const culprit = findCulprit(cluster, service);
  return {
    key: `update ${id}`,
    tone: 'bad',
    title: `The ${isRollback ? 'rollback' : 'update'} of ${name} stopped half-way`,
    details: culprit ? describeCulprit(cluster, culprit) : describeMessage(update.message ?? '', false),
    ...(isRollback
      ? { remedy: 'Update it to a version that works.' }
      : { action: 'Look at it and roll back', remedy: 'or run', command: `shoal service rollback ${name}` }),
    address: pageAddress('services', id),
  };
}

/** A service that looks complete, though its tasks end again and again. */
function restartProblem(cluster: ClusterState, service: ServiceRow, now_ms: number): Problem | undefined {
  const { running, desired } = cluster.replicas(service);
  if (running < desired || service.iteration !== undefined) return undefined;
  const failures = cluster
    .tasksOfService(service.id)
    .filter(
      ({ state, since, specVersion }) =>
        state === 'failed' && specVersion === service.specVersion && now_ms - Date.parse(since) < recentFailure_ms,
    );
  if (failures.length < restarts_min) return undefined;
  const last = failures.reduce((a, b) => (a.since > b.since ? a : b));
  const atLeast = failures.some((task) => cluster.isHistoryFull(task)) ? 'at least ' : '';
  return {
    key: `restarts ${service.id}`,
    tone: 'warning',
    title: `Tasks of ${service.name} ended ${atLeast}${failures.length} times within 15 minutes`,
    details: last.exitCode ? `The last one with exit code ${last.exitCode}.` : last.error,
    remedy: 'It runs now. What it wrote last may say why it does not stay so.',
    address: pageAddress('services', service.id),
    failedTask: last.id,
  };
}

function namesOf(services: readonly ServiceRow[]): string {
  const names = services.map(({ name }) => name);
  if (names.length > 3) return `${names.slice(0, 2).join(', ')} and ${countOf(names.length - 2, 'other service')}`;
  return names.length === 1 ? names[0]! : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
