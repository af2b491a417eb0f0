import { abbreviatedList } from '../../model/node/node-names.js';
import { hasReason } from '../../model/reasons/reasons.js';
import { isJob } from '../../model/service/service-mode.js';
import type { Shortage } from '../../model/status/report.js';
import { isRestarting } from '../../model/task/local-restarts.js';
import { isSpared } from '../../model/task/spared-tasks.js';
import { countOf } from '../../model/wording.js';
import { isPaused } from '../reconcile/policy.js';
import { adviceByCode, adviceFor, stepWords } from './advice.js';
import { isNodeUp, isTaskWanted, type ServiceSlots, type SlotHistory } from './service-slots.js';
import { failsHealthCheck } from './slow-starts.js';
import { excerptsOf, explainFailure } from './task-failures.js';

const worstStates: readonly Shortage['State'][] = ['failing', 'waiting', 'starting'];
/** Errors that name a container make each slot a shortage of its own. */
const withOutput_max = 5;

/** Why the slots `lacking` have no task that runs, grouped by cause, the worst first. `missing`: how many replicas that service lacks. */
export function findShortages(slots: ServiceSlots, lacking: readonly SlotHistory[], missing: number): Shortage[] {
  const found = new Map<string, { cause: Omit<Shortage, 'Tasks'>; names: string[] }>();
  let unexplained = missing;
  for (const slot of lacking) {
    const cause = explainSlot(slots, slot);
    if (cause === undefined) continue;
    unexplained--;
    found.getOrInsert(cause.Message, { cause, names: [] }).names.push(slots.nameOf(slot[0]));
  }
  const shortages = Array.from(found.values(), ({ cause, names }) => ({ ...cause, Tasks: abbreviatedList(names) }));
  const { Spec, UpdateStatus } = slots.service;
  if (unexplained > 0 && !isJob(Spec?.Mode)) {
    const waits = isPaused(UpdateStatus);
    const Message = waits ? 'not started, because the update is paused' : 'not created yet';
    shortages.push({ State: waits ? 'waiting' : 'starting', Tasks: countOf(unexplained, 'task'), Message, Remedy: '' });
  }
  shortages.sort((a, b) => worstStates.indexOf(a.State) - worstStates.indexOf(b.State));
  return shortages.map((shortage, at) => {
    const task = at < withOutput_max ? slots.view.get('Task', shortage.TaskID ?? '') : undefined;
    const Excerpts = task && excerptsOf(slots.view, task);
    return Excerpts ? { ...shortage, Excerpts } : shortage;
  });
}

/** Undefined if the slot says nothing about it. */
function explainSlot(slots: ServiceSlots, slot: SlotHistory): Omit<Shortage, 'Tasks'> | undefined {
  const [present] = slot;
  const { State = 'new', Err = '' } = present.Status ?? {};
  const node = slots.nodeName(present.NodeID);
  const failure = explainFailures(slots, slot);
  if (!isTaskWanted(present)) {
    if (slots.hasFailed(present, slot))
      return failure && { ...failure, Remedy: 'The restart policy does not allow a restart.' };
    if (isSpared(present))
      return {
        State: 'waiting',
        Message: `on ${node}, which is down or has only just returned`,
        Remedy: adviceByCode['node-awaited']!,
      };
    if (!slots.service.Spec?.Mode?.GlobalJob) return undefined;
    return { State: 'waiting', Message: `waiting for ${node}, which is down or not accepting tasks`, Remedy: '' };
  }
  if (State === 'pending' && Err !== '')
    return { State: 'waiting', Message: `waiting for a node: ${Err}`, Remedy: adviceFor(slots.view, present) };
  if (State === 'starting' && Err !== '' && !(failure && hasReason(present.Status, 'http-check-failed')))
    return { State: 'waiting', Message: `not started: it ${Err}`, Remedy: adviceFor(slots.view, present) };
  if (isRestarting(present)) return { State: 'starting', Message: `restarting on ${node}: ${Err}`, Remedy: '' };
  if (failure !== undefined) return failure;
  if (State === 'running')
    return { State: 'starting', Message: `on ${node}, which is down`, Remedy: 'It is replaced on another node.' };
  if (failsHealthCheck(present))
    return { State: 'starting', Message: `not healthy yet on ${node}`, Remedy: '', TaskID: present.ID };
  const before = slot[1]?.NodeID ?? '';
  const why = before === '' || isNodeUp(slots.view, before) ? '' : `, after ${slots.nodeName(before)} went down`;
  const Message = `${stepWords[State] ?? State}${node && ` on ${node}`}${why}${Err && `: ${Err}`}`;
  return { State: 'starting', Message, Remedy: '' };
}

/** Undefined unless the slot's task has failed, or takes the place of one with its spec that has. */
function explainFailures(slots: ServiceSlots, slot: SlotHistory): Omit<Shortage, 'Tasks'> | undefined {
  const last = slot.slice(0, 2).find((task) => slots.hasFailed(task, slot) && task.SpecVersion === slot[0].SpecVersion);
  const count = slots.recentFailures(slot).length;
  if (last) return { State: 'failing', ...explainFailure(last, count, slots.isHistoryFull(slot)), TaskID: last.ID };
  if (count === 0 || slot.length > 1) return undefined;
  return {
    State: 'failing',
    Message: count > 1 ? `failed at least ${count} times` : 'failed',
    Remedy: 'The cluster keeps no failed tasks. To see why: shoal swarm update --task-history-limit 5',
  };
}
