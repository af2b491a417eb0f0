import type { Rollout } from '../../../model/status/rollout.js';
import { countOf } from '../../../model/wording.js';
import type { ProgressLine } from '../../base/output/progress-lines.js';
import { shortID } from '../../base/output/short-id.js';

const progressStates = [
  'new',
  'allocated',
  'pending',
  'assigned',
  'accepted',
  'preparing',
  'ready',
  'starting',
  'running',
];
/** Tasks of jobs have one more state. */
const runStates = [...progressStates, 'complete'];
const longestState = Math.max(...progressStates.map((state) => state.length));

/** The display position of each slot, kept between updates. */
export type SlotPositions = Map<string, number>;

type ShownTask = Rollout['Tasks'][number];

/** A rollout in the lines of Docker's client; the first sums it up. `rollback` is true while the service returns to its previous spec. */
export function progressLines(rollout: Rollout, slots: SlotPositions, rollback: boolean): ProgressLine[] {
  const { Subject, Message } = rollout.Note ?? {};
  if (Subject !== undefined) return [{ id: Subject, text: Message ?? '' }];
  const [first, ...rest] = rollout.Mode.endsWith('job') ? jobLines(rollout) : serviceLines(rollout, slots, rollback);
  return [Message === undefined ? first : { ...first, text: Message }, ...rest];
}

/** A rollout in one line. Without Docker's "overall progress" before it, "0 out of 2 tasks" alone would read as an outage. */
export function progressSummary(rollout: Rollout, rollback: boolean): string {
  const { Outdated, Note, Mode, Desired } = rollout;
  const text = progressLines(rollout, new Map(), rollback)[0]?.text ?? '';
  if (!Outdated || Note || Mode.endsWith('job') || Desired === 0) return text;
  return `${text} updated, ${countOf(Outdated, 'outdated task')} still running`;
}

function serviceLines(
  { Mode, Ready, Desired, Tasks }: Rollout,
  slots: SlotPositions,
  rollback: boolean,
): [ProgressLine, ...ProgressLine[]] {
  const id = 'overall progress';
  if (Mode === 'global' && Desired === 0) return [{ id, text: 'waiting for new tasks' }];
  const bars = Tasks.flatMap((task) => {
    if (Mode === 'global') return taskLine(shortID(task.Slot), task, rollback);
    if (!slots.has(task.Slot)) slots.set(task.Slot, slots.size + 1);
    const position = slots.get(task.Slot)!;
    return position <= Desired ? taskLine(`${position}/${Desired}`, task, rollback) : [];
  });
  return [{ id, text: `${rollback ? 'rolling back update: ' : ''}${Ready} out of ${Desired} tasks` }, ...bars];
}

function taskLine(id: string, { State, Err, IsEnding }: ShownTask, rollback: boolean): ProgressLine[] {
  if (Err) return [{ id, text: Err }];
  if (IsEnding) return [];
  const step = progressStates.indexOf(State) + 1;
  const at = rollback ? progressStates.length - step : step;
  return [{ id, text: State.padEnd(longestState), bar: { at, of: progressStates.length } }];
}

function jobLines({ Ready, Desired, Active, Tasks }: Rollout): [ProgressLine, ...ProgressLine[]] {
  const id = 'job progress';
  const padded = (count: number, most: number) => String(count).padStart(String(most).length);
  const overall = { id, text: `${padded(Ready, Desired)} out of ${Desired} complete` };
  if (Active === undefined)
    return Desired === 0
      ? [{ id, text: 'waiting for tasks' }]
      : [overall, ...Tasks.map((task) => runLine(task.Slot, task))];
  const { Count, Limit } = Active;
  const text = `${padded(Count, Limit)} out of ${padded(Math.min(Desired - Ready, Limit), Limit)} tasks`;
  return [
    overall,
    { id: 'active tasks', text },
    ...Tasks.map((task) => runLine(`${Number(task.Slot) + 1}/${Desired}`, task)),
  ];
}

function runLine(id: string, { State, Err }: ShownTask): ProgressLine {
  if (Err) return { id, text: Err };
  return { id, text: State.padEnd(longestState), bar: { at: runStates.indexOf(State) + 1, of: runStates.length } };
}
