import { finished } from 'node:stream';
import { postJSON } from '../../../api/engine/engine-calls.js';
import { getJSON } from '../../../api/engine/engine-request.js';
import type { Clock } from '../../../model/async/clock.js';
import { waitAtMost } from '../../../model/async/pause.js';
import { withTimeLimit } from '../../../model/async/time-limit.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import type { AttachedProcess } from '../process/relay.js';
import type { TaskTarget } from '../task-target.js';
import { isMissingProgram } from './start-failure.js';

/** How long a process has to end after SIGHUP, before it is killed. */
const grace_ms = 2_000;
/** The same after SIGKILL. */
const killed_ms = 200;
const signal_ms_max = 10_000;
const attempts_max = 30;

export interface StartedExec extends AttachedProcess {
  /** A variable that only this process and its children have, as NAME=value in letters and digits. */
  mark: string;
  user: string;
}

/** Has no fields if the engine has forgotten the exec. `Pid` is 0 if it never started. */
export async function inspectExec({ connect }: TaskTarget, { path }: StartedExec) {
  return (await getJSON(connect, `${path}/json`)).body as { Running?: boolean; ExitCode?: number | null; Pid?: number };
}

/**
 * Ends the process and what it started, as closing a terminal does. Engines do not: they let an exec run on when its client has gone, and have no
 * request that ends it. A busy engine may drop any of these requests, so they are repeated until the process has ended. Throws if it has not in time.
 */
export async function hangUp(clock: Clock, target: TaskTarget, exec: StartedExec): Promise<void> {
  const { stream } = exec;
  const ended = new Promise((resolve) => finished(stream.resume(), { writable: false }, resolve));
  let signal = 'HUP';
  try {
    for (let attempt = 0; attempt < attempts_max; attempt++) {
      let wait_ms = grace_ms;
      try {
        const { Running, ExitCode } = await inspectExec(target, exec);
        if (!Running && ExitCode !== null) return; // null: it is about to start
        await withTimeLimit(clock, signal_ms_max, sendSignal(target, exec, signal));
        if (signal === 'KILL') wait_ms = killed_ms;
        signal = 'KILL'; // some shells ignore the first one while a program runs
      } catch (thrown) {
        if (isMissingProgram(messageOf(thrown)))
          throw new ShoalError('not-supported', 'the image has no shell to signal it');
      }
      await waitAtMost(clock, wait_ms, (end) => stream.readable && ended.then(end));
    }
    throw new ShoalError('unavailable', 'the engine does not end it');
  } finally {
    stream.destroy();
  }
}

/** By the shell's own commands alone: an image may have no others. As the same user: root in a container cannot read the environment of others. */
async function sendSignal(
  { connect, container }: TaskTarget,
  { mark, user }: StartedExec,
  name: string,
): Promise<void> {
  const script = `for p in /proc/[0-9]*; do
while IFS= read -r v || [ -n "$v" ]; do
case "$v" in *${mark}*) kill -${name} "\${p#/proc/}"; break;; esac
done < "$p/environ"
done 2>/dev/null`;
  const { Id } = (await postJSON(connect, `/containers/${container}/exec`, {
    Cmd: ['sh', '-c', script],
    User: user,
  })) as { Id: string };
  await postJSON(connect, `/exec/${encodeURIComponent(Id)}/start`, { Detach: true });
}
