import type { IncomingMessage } from 'node:http';
import { archivesTaskLogs, readNodeLog } from '../../manager/logs/node-log-client.js';
import { type Clock, timestamp } from '../../model/async/clock.js';
import { errorStream, stderrStream } from '../../model/encoding/log-frames.js';
import type { LogBatches, LogMessage } from '../../model/encoding/log-parser.js';
import { codeOf, ShoalError } from '../../model/errors.js';
import { isFinal } from '../../model/task/task-states.js';
import type { LogSelection, Node, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { needsSearch, readContainerLog } from '../../worker/logs/container-log.js';
import type { ManagerBackend } from '../backend.js';
import { openRequest, waitForResponse } from '../engine/engine-request.js';
import { EngineWatch } from '../engine/engine-watch.js';
import type { LogResponse } from './log-response.js';
import { createRepeatFilter } from './repeated-lines.js';

/** The log of one task: from its container, or from its node's archive once that is gone. */
export class TaskLog {
  #lastError = '';

  constructor(
    private task: Task,
    private readonly manager: ManagerBackend,
    private readonly clock: Clock,
    private readonly selection: LogSelection,
    private readonly output: LogResponse,
  ) {}

  /** When following, it reconnects after a broken connection until the task can write no more. Never throws. */
  async *batches(): LogBatches {
    const log = this.output.readResuming({
      read: (selection) => this.#readWithoutRepeats(this.task, selection),
      onFailure: (reason) => {
        if (!this.selection.Follow) this.output.recordFailure(this.task.NodeID, reason);
      },
      mayContinue: () => this.#refreshTask(),
    });
    for await (const batch of log)
      yield batch.flatMap((one) => (one.stream === errorStream ? this.#reportEngineError(one.line) : one));
  }

  /** Resolves with whether the task may still write. */
  async #refreshTask(): Promise<boolean> {
    const view = await this.manager.read().catch(() => undefined); // without a leader the task's state is unknown
    const task = view?.get('Task', this.task.ID);
    this.task = task ?? this.task;
    return task !== undefined && !isFinal(task.Status?.State ?? '');
  }

  async *#readWithoutRepeats(task: Task, selection: LogSelection): LogBatches {
    const node = (await this.manager.read()).get('Node', task.NodeID);
    if (node === undefined) throw new ShoalError('not-found', `node ${task.NodeID} is not available`);
    const version = node.Description?.Engine?.EngineVersion;
    const isNew = this.selection.Follow && version?.startsWith('20.') ? createRepeatFilter() : () => true;
    for await (const batch of this.#read(task, node, selection))
      yield batch.filter((one) => one.stream === errorStream || isNew(one));
  }

  async *#read(task: Task, node: Node, Selection: LogSelection): LogBatches {
    const { ID, ServiceID, Spec, Status } = task;
    const { nodes, view } = this.manager;
    const { signal } = this.output;
    const Container = { ID: Status?.ContainerStatus?.ContainerID ?? '', TTY: Spec?.ContainerSpec?.TTY === true };
    const engine = (path: string) => this.#get(node, path);
    try {
      const own = ownPart(view, task, Selection);
      if (!needsSearch(own)) yield* readContainerLog(engine, Container, own);
      else yield* readNodeLog(nodes, node, { Selection: own, Container }, signal);
    } catch (thrown) {
      if (codeOf(thrown) !== 'not-found') throw thrown;
      if (archivesTaskLogs(view.cluster()))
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

/** Narrows a selection to the task's part of the log of a container that other tasks have used too. */
function ownPart(view: View, { ServiceID, CreatedIndex, Status }: Task, selection: LogSelection): LogSelection {
  const unixTime = (time_ms: number) => (time_ms / 1000).toFixed(3);
  const part = { ...selection };
  const began_ms = Date.parse(Status?.ReusedAt ?? '');
  if (began_ms > Number(part.Since) * 1000) part.Since = unixTime(began_ms);
  const reusesIt = (other: Task) =>
    other.CreatedIndex > CreatedIndex && other.ReusedContainerID === Status?.ContainerStatus?.ContainerID;
  if (!isFinal(Status?.State ?? '') || ![...view.tasksOfService(ServiceID)].some(reusesIt)) return part;
  const ended_ms = Date.parse(Status!.Timestamp) + 1; // timestamps of statuses are rounded down
  if (ended_ms < (Number(part.Until) || Number.POSITIVE_INFINITY) * 1000) part.Until = unixTime(ended_ms);
  return { ...part, Follow: false };
}
