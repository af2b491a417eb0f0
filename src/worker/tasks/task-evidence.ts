import { isDeepStrictEqual } from 'node:util';
import { maskKnown, maskOutput } from '../../model/access/mask-output.js';
import { exponentialDelay } from '../../model/async/backoff.js';
import { pause } from '../../model/async/pause.js';
import { withTimeLimit } from '../../model/async/time-limit.js';
import { messageOf } from '../../model/errors.js';
import { isPlatform } from '../../model/node/platforms.js';
import { type Explanation, explained, hasReason, reason } from '../../model/reasons/reasons.js';
import { lastLinesOf, outputLines_max } from '../../model/task/task-output.js';
import type { Platform, Task, TaskOutput, TaskState, TaskStatus } from '../../model/types.js';
import type { ContainerEvidence } from '../engine/container-evidence.js';
import { checkData } from './data-check.js';
import type { StatusReporter } from './status-reporter.js';
import type { TaskContext } from './task-context.js';

/** The report of a failure, and so the task's successor, waits at most this long: less than an update's default monitoring period. */
const read_ms_max = 3_000;
/** The engine sends no event for a failed check. Most tasks are healthy before the first look. */
const healthPoll_ms_first = 10_000;
const healthPoll_ms_max = 30_000;

/** Adds to a task's status what its engine knows about why it does not work. Never throws. */
export class TaskEvidence {
  #collected: Promise<ContainerEvidence | undefined> | undefined;
  #isWatching = false;

  constructor(
    private readonly task: Task,
    private readonly context: TaskContext,
    private readonly container: { readonly id: string; readonly reusedAt: string | undefined },
  ) {}

  /** Call before a failing container is stopped: its shutdown would add log lines and failed checks that hide the cause. */
  collect(): Promise<ContainerEvidence | undefined> {
    this.#collected ??= this.#read();
    return this.#collected;
  }

  /** Whether an end in this state needs `explain`. That includes a program that exits with 0 although it should keep running. */
  isNeeded(state: TaskState, { ChecksData, DataCheckAt, Http }: Task): boolean {
    if (ChecksData || DataCheckAt) return true;
    if (state !== 'complete') return state !== 'shutdown';
    return !this.task.JobIteration && (Boolean(Http) || (this.task.Spec?.RestartPolicy?.Condition || 'any') === 'any');
  }

  /** The final status with its cause and the task's last output. `before`: the task with its last reported status. */
  async explain(status: TaskStatus, before: Task): Promise<TaskStatus> {
    const isDataUnchanged = checkData(this.context, before);
    const evidence = status.State === 'shutdown' && status.Err === '' ? undefined : await this.collect();
    const cause =
      status.State === 'complete' ? undefined : findCause(status, evidence, this.context.description().Platform);
    // Checks also fail because a program has crashed.
    const failedCheck = hasReason(status, 'unhealthy') ? evidence?.failedCheck : undefined;
    const Output = this.#outputOf(evidence?.log ?? '', failedCheck);
    // The engine quotes a command that it cannot start, and the options of a volume that it cannot mount.
    const error = hasReason(status, 'create-failed', 'start-failed')
      ? maskKnown(status.Err, this.#secrets)
      : status.Err;
    return {
      ...status,
      Err: cause?.text ? `${error}: ${cause.text}` : error,
      Reasons: [...status.Reasons, ...(cause?.reasons ?? [])],
      ...(Output && { Output }),
      ...((await isDataUnchanged) && { IsDataUnchanged: true }),
    };
  }

  /** Reports the output of failed health checks for as long as the task is starting. */
  async watchHealth(reporter: StatusReporter, signal: AbortSignal): Promise<void> {
    if (this.#isWatching) return;
    this.#isWatching = true;
    const isStarting = () => !signal.aborted && reporter.status.State === 'starting';
    for (let polls = 1; isStarting(); polls++) {
      await pause(this.context.clock, exponentialDelay(polls, healthPoll_ms_first, healthPoll_ms_max), signal);
      const evidence = isStarting() ? await this.#read() : undefined;
      const Output = evidence?.failedCheck && this.#outputOf(evidence.log, evidence.failedCheck);
      if (Output && isStarting() && !isDeepStrictEqual(Output, reporter.status.Output))
        reporter.report({ ...reporter.status, Output });
    }
  }

  get #secrets(): string[] {
    return this.context.files.assigned.secretTextsOf(this.task);
  }

  async #read(): Promise<ContainerEvidence | undefined> {
    const { engine, inspectLimiter, clock, log } = this.context;
    if (this.container.id === '') return undefined;
    try {
      return await withTimeLimit(
        clock,
        read_ms_max,
        inspectLimiter.run(() => engine.evidenceOf(this.container.id, Date.parse(this.container.reusedAt ?? '') || 0)),
      );
    } catch (error) {
      log.info('cannot read the last output of a task', { task: this.task.ID, error: messageOf(error) });
      return undefined;
    }
  }

  #outputOf(log: string, check: ContainerEvidence['failedCheck']): TaskOutput | undefined {
    if (log === '' && check === undefined) return undefined;
    // These lines reach backups, and the CI logs of commands that wait.
    const linesOf = (text: string) => lastLinesOf(maskOutput(text, this.#secrets));
    const checkOutput = check && (check.output.trim() || `(no output, exit code ${check.exitCode})`);
    const origin = this.task.Spec?.ContainerSpec?.Healthcheck?.Test.length ? 'service' : 'image';
    const masked = maskOutput(check?.command ?? '', this.#secrets).replace(/\s+/g, ' ');
    const command = masked ? lastLinesOf(`command, from the ${origin}: ${masked}`) : [];
    const HealthCheck = [...command, ...linesOf(checkOutput ?? '').slice(command.length - outputLines_max)];
    return { Log: linesOf(log), HealthCheck };
  }
}

/** Engines and runtimes have no error codes, only these words. */
const engineErrors = [
  ['bind-source-missing', /bind source path does not exist/],
  ['mount-failed', /error (?:while )?mounting|failed to mount local volume/],
  ['user-missing', /unable to find (?:user|group)/],
  ['command-missing', /\bexec:? .*(?:executable file not found|no such file or directory)|no command specified/i],
  ['command-not-executable', /\bexec:? .*(?:permission denied|is a directory)|exec format error/i],
] as const;

/** If runc or the init process cannot execute the command, the start succeeds, and their error is the whole log. */
const execFailure = /^(?:standard_init_linux\S+ |\[FATAL tini \(\d+\)\] )?exec .{1,1000}\s*$/;

/** The cause behind a failed task's own reason, if there is evidence of one. An exit code is none. The text is empty if the task's error says it. */
function findCause(
  status: TaskStatus,
  evidence: ContainerEvidence | undefined,
  nodePlatform: Platform | null,
): Explanation | undefined {
  const { wasOutOfMemory, log = '', imagePlatform } = evidence ?? {};
  if (wasOutOfMemory) return explained('out of memory', reason('out-of-memory', {}));
  const isRefused = hasReason(status, 'create-failed', 'start-failed');
  const error = isRefused ? status.Err : (execFailure.exec(log)?.[0] ?? '');
  // Another platform alone proves nothing: the node may have an emulator.
  if (/exec format error/i.test(error) && imagePlatform && !isPlatform(nodePlatform, imagePlatform)) {
    const platform = `${imagePlatform.OS}/${imagePlatform.Architecture}`;
    const text = `the image is for ${platform}, but the node is ${nodePlatform?.OS}/${nodePlatform?.Architecture}`;
    return explained(text, reason('wrong-platform', { platform }));
  }
  const [code] = engineErrors.find(([, words]) => words.test(error)) ?? [];
  return code && explained(isRefused ? '' : 'cannot execute its command', reason(code, {}));
}
