import type { Api } from '../../api/http/request-context.js';
import { pause } from '../../model/async/pause.js';
import { codeOf, ShoalError } from '../../model/errors.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import { factsOf, hasReason, nodeIDsOf } from '../../model/reasons/reasons.js';
import { stopGracePeriod_ms } from '../../model/task/stop-grace-period.js';
import { isFinal, stateOrder } from '../../model/task/task-states.js';
import type { Task, TaskState } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { isMissingProgram, quotingHint } from '../task-access/exec/start-failure.js';
import type { ProcessClient } from '../task-access/process/process-client.js';
import type { ProcessResult } from '../task-access/process/protocol.js';
import { isOnLiveNode } from '../task-access/select-task.js';
import { removedError, StoredRun } from './stored-run.js';
import { expiry_ms } from './terms.js';
import { newVolumeNotices } from './volumes.js';

/** A connection to the streams of a container that has not started yet. */
export interface Attachment {
  /** Passes them on from the first output, or from when `started` resolves. Resolves once the container has ended; throws if output may be missing. */
  relay(started: Promise<unknown>): Promise<void>;
  close(): void;
}

type Client = Pick<ProcessClient, 'gone' | 'notice'>;

/** Takes a stored one-off task to its end, and has it removed. It starts only once `attach` has resolved, so that no output is missed. */
export async function superviseRun(
  api: Api,
  id: string,
  client: Client,
  attach: (task: Task) => Promise<Attachment>,
): Promise<ProcessResult> {
  const run = new StoredRun(api, id);
  const done = new AbortController();
  const { signal } = done;
  const finish = () => done.abort();
  client.gone.addEventListener('abort', finish);
  if (client.gone.aborted) finish();
  void run.keepAlive(signal);
  const reach = progressWatcher(run, client, signal);
  let [attachment, grace_ms]: [Attachment | undefined, number] = [undefined, 0];
  try {
    const prepared = await reach('ready');
    if (hasEnded(prepared)) return resultOf(run.manager.view, prepared);
    for (const notice of newVolumeNotices(run.manager.view, prepared)) client.notice(notice);
    grace_ms = stopGracePeriod_ms(prepared.Spec);
    attachment = await attach(prepared);
    void run.advance('complete', signal);
    return await awaitResult(api, run, client, attachment.relay(reach('running')), signal);
  } finally {
    finish();
    // Only then: the command would take the closed connection for the end of its input.
    void removeTask(api, run, grace_ms).then(() => attachment?.close());
  }
}

const hasEnded = ({ Status }: Task) => isFinal(Status?.State ?? '');

/** Returns a function that waits for a state of the task. It tells the client what the task waits for, and throws if that will not pass by itself. */
function progressWatcher(run: StoredRun, client: Client, signal: AbortSignal) {
  let shown = '';
  return (state: TaskState) =>
    run.waitFor((task) => {
      const { view } = run.manager;
      const { State, Err } = task.Status!;
      if (stateOrder(State) >= stateOrder(state)) return true;
      if (task.DesiredState === 'ready' && task.NodeID && !isOnLiveNode(view, task))
        throw new ShoalError('unavailable', `the command did not run: node ${nodeNameByID(view, task.NodeID)} is down`);
      const isUnplaced = State === 'pending' && !hasReason(task.Status, 'exclusive-run');
      if (isUnplaced || hasReason(task.Status, 'volume-empty'))
        throw new ShoalError('failed-precondition', `the command did not run: ${explainObstacle(view, task)}`);
      if (Err !== '' && Err !== shown) client.notice(`${task.Name}: ${Err}`);
      shown = Err;
      return false;
    }, signal);
}

/** The scheduler's own advice would have the service give its data up. */
function explainObstacle(view: View, { Status }: Task): string {
  const held = factsOf(Status, 'volume-node');
  if (held === undefined) return Status!.Err;
  const nodes = nodeIDsOf(Status, 'volume-node')
    .map((id) => nodeNameByID(view, id))
    .join(', ');
  const causes = Status!.Reasons.filter(({ Code }) => Code !== 'volume-node')
    .map(({ Code }) => ` (${Code})`)
    .join('');
  return `the volume ${held.volumes} is on node ${nodes}, which cannot take the task${causes}. To run without it, add: --volumes none`;
}

/** Only the task's status tells a command that has succeeded from one that was stopped, and then exited with 0. */
async function awaitResult(
  api: Api,
  run: StoredRun,
  client: Client,
  output: Promise<void>,
  signal: AbortSignal,
): Promise<ProcessResult> {
  const ended = run.waitFor(hasEnded, signal);
  // The output of a container that never started may never end.
  const relayed = Promise.race([output, ended.then((task) => (exitCodeOf(task) === undefined ? undefined : output))]);
  const isComplete = await relayed.then(
    () => true,
    async (thrown) => {
      if (codeOf(thrown) !== 'unavailable') throw thrown;
      await Promise.race([ended, outlastLostOutput(run, client, signal)]);
      return false;
    },
  );
  const task = await Promise.race([ended, pause(api.clock, expiry_ms, signal)]);
  if (!task)
    return {
      error: 'the command has ended, but its result is unknown: its node could not report to a quorum of managers',
    };
  const result = resultOf(run.manager.view, task);
  if (isComplete || result.error !== undefined) return result;
  return {
    exitCode: result.exitCode || 1,
    error: `the command exited with ${result.exitCode}, but a part of its input or output may be missing`,
  };
}

/** A restart of its node's daemon cuts the streams, and must not kill a migration. A terminal is of no use without them. */
async function outlastLostOutput(run: StoredRun, client: Client, signal: AbortSignal): Promise<void> {
  let isAnnounced = false;
  await run.waitFor((task) => {
    if (hasEnded(task)) return true;
    const { view } = run.manager;
    const node = `node ${nodeNameByID(view, task.NodeID)}`;
    const cause = isOnLiveNode(view, task) ? `the connection to ${node} was lost` : `${node} is down`;
    if (!isOnLiveNode(view, task) || task.Spec!.ContainerSpec!.TTY)
      throw new ShoalError('unavailable', `${cause}, so the result of the command is unknown. It will not run again`);
    if (!isAnnounced) client.notice(`${task.Name}: ${cause}; waiting for the command to end, without its output`);
    isAnnounced = true;
    return false;
  }, signal);
}

/** Undefined unless the command was seen to exit. */
function exitCodeOf({ Status }: Task): number | undefined {
  return Status?.State === 'complete' ? 0 : Number(factsOf(Status, 'exited')?.exitCode) || undefined;
}

function resultOf(view: View, task: Task): ProcessResult {
  const { State, Err, Message, Reasons } = task.Status!;
  const exitCode = exitCodeOf(task);
  const why = (Err || Message).replace(/^task: /, '');
  const where = `on node ${nodeNameByID(view, task.NodeID)}`;
  // Further reasons name a cause, such as the memory limit.
  if (exitCode !== undefined) return exitCode !== 0 && Reasons.length > 1 ? { exitCode, error: why } : { exitCode };
  if (hasReason(task.Status, 'start-failed')) {
    const error = `the command did not run ${where}: ${why}`;
    const { Command, Args } = task.Spec!.ContainerSpec!;
    return isMissingProgram(Err)
      ? { exitCode: 127, error: error + quotingHint(Command[0] || Args[0]) }
      : { exitCode: 126, error };
  }
  if (task.DesiredState === 'remove') throw removedError();
  return { error: `the command ${State === 'rejected' ? 'did not run' : 'was stopped'} ${where}: ${why}` };
}

/** If this manager cannot, the task expires. */
async function removeTask({ clock }: Api, run: StoredRun, grace_ms: number): Promise<void> {
  const late = new AbortController();
  const cancel = clock.after(expiry_ms + grace_ms, () => late.abort());
  await run.advance('remove', late.signal);
  await run.waitFor(hasEnded, late.signal).catch(() => {});
  cancel();
}
