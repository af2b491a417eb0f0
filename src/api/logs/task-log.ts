import type { IncomingMessage } from 'node:http';
import { archivesTaskLogs, readNodeLog, searchesLogs } from '../../manager/logs/node-log-client.js';
import { type Clock, timestamp } from '../../model/async/clock.js';
import { pause } from '../../model/async/pause.js';
import { errorStream, stderrStream } from '../../model/encoding/log-frames.js';
import type { LogBatches, LogMessage } from '../../model/encoding/log-parser.js';
import { codeOf, ShoalError } from '../../model/errors.js';
import { isFinal } from '../../model/task/task-states.js';
import type { LogSelection, Node, Task } from '../../model/types.js';
import { needsSearch, readContainerLog, searchContainerLog } from '../../worker/logs/container-log.js';
import { LogSearch } from '../../worker/logs/log-search.js';
import type { ManagerBackend } from '../backend.js';
import { openRequest, waitForResponse } from '../engine/engine-request.js';
import { EngineWatch } from '../engine/engine-watch.js';
import { type LogResponse, logRetry_ms } from './log-response.js';
import { createRepeatFilter } from './repeated-lines.js';

/** The log of one task: from its container, or from its node's archive once that is gone. */
export class TaskLog {
  #lastTimestamp = '';
  #lastError = '';

  constructor(
    private readonly task: Task,
    private readonly manager: ManagerBackend,
    private readonly clock: Clock,
    private readonly selection: LogSelection,
    private readonly output: LogResponse,
  ) {}

  /** When following, it reconnects after a broken connection until the task can write no more. Never throws. */
  async *batches(): LogBatches {
    const { output, selection } = this;
    let task: Task | undefined = this.task;
    while (!output.signal.aborted) {
      try {
        yield* this.#readNewMessages(task);
      } catch (thrown) {
        const reason = output.explain(thrown);
        if (reason !== undefined && !selection.Follow) output.recordFailure(task.NodeID, reason);
      }
      task = selection.Follow ? await this.#currentTask() : undefined;
      if (task === undefined || isFinal(task.Status?.State ?? '')) return;
      await pause(this.clock, logRetry_ms, output.signal);
    }
  }

  async #currentTask(): Promise<Task | undefined> {
    try {
      return (await this.manager.read()).get('Task', this.task.ID);
    } catch {
      return undefined; // without a leader the task's state is unknown
    }
  }

  async *#readNewMessages(task: Task): LogBatches {
    const node = (await this.manager.read()).get('Node', task.NodeID);
    if (node === undefined) throw new ShoalError('not-found', `node ${task.NodeID} is not available`);
    const version = node.Description?.Engine?.EngineVersion;
    const isNew = this.selection.Follow && version?.startsWith('20.') ? createRepeatFilter() : () => true;
    const resumeAfter = this.#lastTimestamp;
    const resumed = resumeAfter !== '' && { Tail: 'all', Since: String(Math.floor(Date.parse(resumeAfter) / 1000)) };
    for await (const messages of this.#read(task, node, { ...this.selection, ...resumed })) {
      const logged = messages.filter((one) => one.stream !== errorStream && isNew(one));
      const unseen = resumeAfter === '' ? logged : logged.filter((one) => one.timestamp > resumeAfter);
      this.#lastTimestamp = unseen.at(-1)?.timestamp || this.#lastTimestamp;
      const errors = messages.filter((one) => one.stream === errorStream);
      yield [...unseen, ...errors.flatMap(({ line }) => this.#reportEngineError(line))];
    }
  }

  async *#read({ ID, ServiceID, Spec, Status }: Task, node: Node, Selection: LogSelection): LogBatches {
    const { nodes, view } = this.manager;
    const { signal } = this.output;
    const Container = { ID: Status?.ContainerStatus?.ContainerID ?? '', TTY: Spec?.ContainerSpec?.TTY === true };
    const engine = (path: string) => this.#get(node, path);
    try {
      if (!needsSearch(Selection)) yield* readContainerLog(engine, Container, Selection);
      else if (searchesLogs(node)) yield* readNodeLog(nodes, node, { Selection, Container }, signal);
      else yield* searchContainerLog(engine, Container, new LogSearch(Selection, this.clock, signal));
    } catch (thrown) {
      if (codeOf(thrown) !== 'not-found') throw thrown;
      if (archivesTaskLogs(node, view.cluster()))
        yield* readNodeLog(nodes, node, { Selection, Tasks: { ServiceID, TaskID: ID } }, signal);
    }
  }

  async #get(node: Node, path: string): Promise<IncomingMessage> {
    const { signal } = this.output;
    const connect = () => this.manager.nodes.connectEngineOf(node);
    const request = await openRequest(connect, { method: 'GET', path });
    const abort = () => request.destroy();
    signal.addEventListener('abort', abort);
    request.once('close', () => signal.removeEventListener('abort', abort));
    try {
      signal.throwIfAborted();
      request.end();
      return await new EngineWatch(connect, this.clock, node.ID).waitFor(waitForResponse(request));
    } catch (thrown) {
      abort();
      throw thrown;
    }
  }

  /**
   * What the engine says of a log that it cannot read. On the same stream it would end the whole at the client, other tasks' logs too: so it is
   * told at the end or, where that may never be, once as a line on stderr.
   */
  #reportEngineError(line: Buffer): LogMessage[] {
    const reason = line.toString('utf8').trim();
    if (!this.selection.Follow) this.output.recordFailure(this.task.NodeID, reason);
    if (!this.selection.Follow || reason === this.#lastError) return [];
    this.#lastError = reason;
    const text = Buffer.from(`node ${this.task.NodeID}: ${reason}\n`);
    return [
      { stream: stderrStream, timestamp: timestamp(this.clock).replace('Z', '000000Z'), details: '', line: text },
    ];
  }
}
