import type { IncomingMessage } from 'node:http';
import { type Clock, timestamp } from '../../model/async/clock.js';
import { waitAtMost } from '../../model/async/pause.js';
import { errorStream, stderrStream } from '../../model/encoding/log-frames.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Task } from '../../model/types.js';
import type { ManagerBackend } from '../backend.js';
import { failureMessage, openRequest, waitForResponse } from '../engine/engine-request.js';
import { EngineWatch } from '../engine/engine-watch.js';
import { type LogMessage, LogParser } from './log-parser.js';
import { createRepeatFilter } from './repeated-lines.js';

/** What the client asked for, checked. */
export interface LogQuery {
  stdout: boolean;
  stderr: boolean;
  follow: boolean;
  timestamps: boolean;
  details: boolean;
  since: string;
  until: string;
  tail: string;
}

/** Delay before a followed log is requested again after its connection broke. */
const retry_ms = 1_000;

/** The log of one task, from the engine that has its container. */
export class TaskLog {
  readonly taskID: string;
  private request: { destroy(): void } | undefined;
  private isStopped = false;
  private lastTimestamp = '';
  private lastError = '';
  private wake: () => void = () => undefined;

  constructor(
    task: Task,
    private readonly manager: ManagerBackend,
    private readonly clock: Clock,
    private readonly options: LogQuery,
    private readonly onFailure: (nodeID: string, reason: string) => void,
  ) {
    this.taskID = task.ID;
  }

  stop(): void {
    this.isStopped = true;
    this.request?.destroy();
    this.wake();
  }

  /** Batches of messages. When following, it reconnects after a broken connection until the task can write no more. Never throws. */
  async *batches(): AsyncGenerator<readonly LogMessage[]> {
    while (!this.isStopped) {
      const task = await this.task();
      if (task === undefined) return;
      try {
        yield* this.readOnce(task);
      } catch (thrown) {
        if (!this.isStopped && !this.options.follow) this.onFailure(task.NodeID, messageOf(thrown));
      }
      const after = await this.task();
      if (!this.options.follow || after === undefined || isFinal(after.Status?.State ?? '')) return;
      await waitAtMost(this.clock, retry_ms, (end) => (this.wake = end));
    }
  }

  private async task(): Promise<Task | undefined> {
    try {
      return (await this.manager.read()).get('Task', this.taskID);
    } catch {
      return undefined; // without a leader the task's node is unknown
    }
  }

  private async *readOnce(task: Task): AsyncGenerator<readonly LogMessage[]> {
    const node = (await this.manager.read()).get('Node', task.NodeID);
    if (node === undefined) throw new ShoalError('not-found', `node ${task.NodeID} is not available`);
    const connect = () => this.manager.nodes.connectEngineOf(node);
    const request = await openRequest(connect, {
      method: 'GET',
      path: `/containers/${task.Status?.ContainerStatus?.ContainerID}/logs?${this.query()}`,
    });
    if (this.isStopped) {
      request.destroy();
      return;
    }
    this.request = request;
    try {
      request.end();
      yield* this.read(await new EngineWatch(connect, this.clock, node.ID).waitFor(waitForResponse(request)), task);
    } finally {
      request.destroy(); // also of an answer that is not read to its end
    }
  }

  private async *read(answer: IncomingMessage, task: Task): AsyncGenerator<readonly LogMessage[]> {
    if (answer.statusCode === 404) return; // the container is gone, and its log with it
    if (answer.statusCode !== 200) throw new ShoalError('unavailable', await responseError(answer));
    const reader = new LogParser({
      isRaw: task.Spec?.ContainerSpec?.TTY === true,
      hasDetails: this.options.details,
    });
    const version = this.manager.view.get('Node', task.NodeID)?.Description?.Engine?.EngineVersion;
    const isNew = this.options.follow && version?.startsWith('20.') ? createRepeatFilter() : () => true;
    const resumeAfter = this.lastTimestamp;
    const newMessages = (messages: readonly LogMessage[]) => {
      const logged = messages.filter((one) => one.stream !== errorStream && isNew(one));
      const unseen = resumeAfter === '' ? logged : logged.filter((one) => one.timestamp > resumeAfter);
      this.lastTimestamp = unseen.at(-1)?.timestamp || this.lastTimestamp;
      const errors = messages
        .filter((one) => one.stream === errorStream)
        .flatMap(({ line }) => this.reportEngineError(task, line));
      return [...unseen, ...errors];
    };
    for await (const chunk of answer as AsyncIterable<Buffer>) yield newMessages(reader.push(chunk));
    yield newMessages(reader.end());
  }

  /**
   * What the engine says of a log that it cannot read. On the same stream it would end the whole at the client, other tasks' logs too: so it is
   * told at the end or, where that may never be, once as a line on stderr.
   */
  private reportEngineError(task: Task, line: Buffer): LogMessage[] {
    const reason = line.toString('utf8').trim();
    if (!this.options.follow) this.onFailure(task.NodeID, reason);
    if (!this.options.follow || reason === this.lastError) return [];
    this.lastError = reason;
    const text = Buffer.from(`node ${task.NodeID}: ${reason}\n`);
    return [
      { stream: stderrStream, timestamp: timestamp(this.clock).replace('Z', '000000Z'), details: '', line: text },
    ];
  }

  private query(): string {
    const { options } = this;
    return new URLSearchParams({
      stdout: options.stdout ? '1' : '0',
      stderr: options.stderr ? '1' : '0',
      follow: options.follow ? '1' : '0',
      details: options.details ? '1' : '0',
      timestamps: '1',
      tail: this.lastTimestamp === '' ? options.tail : 'all',
      since: this.lastTimestamp === '' ? options.since : String(Math.floor(Date.parse(this.lastTimestamp) / 1000)),
      until: options.until,
    }).toString();
  }
}

/** The engine's own words for why it gives no log, such as a log driver that cannot be read. */
async function responseError(answer: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    text += chunk.toString('utf8');
    if (text.length > 10_000) break;
  }
  return failureMessage(answer, text);
}
