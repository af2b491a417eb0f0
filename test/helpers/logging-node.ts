import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { startNodeLogs } from '../../src/features/logs/node.js';
import { encodeLogFrame, stdoutStream } from '../../src/model/encoding/log-frames.js';
import { ShoalError } from '../../src/model/errors.js';
import { defaultDiskReserve } from '../../src/model/node/disks.js';
import { NodeLimitations } from '../../src/model/node/node-limitations.js';
import type { Task, TaskState, ToNode } from '../../src/model/types.js';
import { containerLabels } from '../../src/worker/container/labels.js';
import { openStoredLogs, type StoredLogs } from '../../src/worker/logs/stored-logs.js';
import type { NodeContext, NodeFeature } from '../../src/worker/tasks/node-feature.js';
import type { ApiFixture } from './api-fixture.js';
import { now_ms } from './cli.js';
import { ManualClock } from './manual-clock.js';

/** So many seconds after the first line of a test, an hour ago. */
export const loggedAt = (second: number) => new Date(now_ms - 3_600_000 + second * 1000).toISOString();

type Line = readonly [second: number, text: string];

/** A node's real logs feature, behind gRPC and with a fake engine. */
export class LoggingNode {
  readonly clock = new ManualClock(now_ms);
  readonly limitations = new NodeLimitations(this.clock);
  readonly disk = { bsize: 4096, blocks: 1e6, bavail: 1e6, files: 1, ffree: 1 };
  readonly containers = new Map<string, { task: Task; lines: readonly Line[]; write?: (line: Line) => void }>();
  readonly stateDirectory: string;
  address = '';
  logs!: StoredLogs;
  feature!: NodeFeature;
  #server!: grpc.Server;

  constructor(
    private readonly api: ApiFixture,
    readonly id: string,
  ) {
    this.stateDirectory = mkdtempSync(join(api.folder, 'node-'));
  }

  /** Also after `stop`. */
  async start(): Promise<this> {
    const { clock, limitations, stateDirectory } = this;
    const path = await this.#startEngine();
    const statfs = async () => this.disk;
    this.logs = openStoredLogs({ clock, limitations, stateDirectory, statfs, reserve: defaultDiskReserve });
    this.#server = new grpc.Server();
    const request = async (_what: string, _method: string, url: string) => this.#inspect(url.split('/')[2]!);
    const host = { logs: this.logs, clusterPort: this.#server, engineAccess: { socketPath: () => path, request } };
    this.feature = startNodeLogs({ clock, host } as unknown as NodeContext)!;
    this.feature.receive!({ Assignments: { ArchivesLogs: true } } as ToNode);
    this.address = await new Promise((resolve) =>
      this.#server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (_, port) =>
        resolve(`127.0.0.1:${port}`),
      ),
    );
    return this;
  }

  async stop(): Promise<void> {
    this.#server.forceShutdown();
    this.feature.stop!();
    await this.feature.close!();
  }

  run(ID: string, lines: readonly Line[], TTY = false): void {
    const { backend } = this.api;
    const { ID: ServiceID, Spec } = backend.view.byName('Service', 'web')!;
    const service = { ServiceID, ServiceName: 'web', ServiceLabels: Spec!.Labels, Slot: 1 };
    const Status = { State: 'running' as const, ContainerStatus: { ContainerID: ID } };
    backend.addTask({ ID, ...service, NodeID: this.id, Spec: { ContainerSpec: { TTY } }, Status });
    const task = backend.view.get('Task', ID)!;
    this.containers.set(ID, { task, lines });
    this.feature.add!(task);
  }

  /** The task fails at `second`, and task `ID` goes on in its container. */
  async reuse(id: string, second: number, ID: string): Promise<void> {
    const { backend } = this.api;
    const container = this.containers.get(id)!;
    const [{ task: former, lines }, at] = [container, loggedAt(second)];
    const ended = { ...former.Status!, State: 'failed' as const, Timestamp: at };
    backend.commit({ Operations: [{ Action: 'observe', Task: { ID: former.ID, Status: ended } }] });
    container.lines = lines.filter(([one]) => one < second);
    await this.feature.beforeReuse!({ id, labels: containerLabels(former) });
    backend.addTask({ ...former, ID, ReusedContainerID: id, Status: { ...former.Status, ReusedAt: at } });
    Object.assign(container, { task: backend.view.get('Task', ID)!, lines });
    this.feature.add!(container.task);
  }

  /** Ends the task and removes its container. */
  async end(id: string, State: TaskState = 'shutdown'): Promise<void> {
    const { task } = this.containers.get(id)!;
    this.feature.recordStatus!(task.ID, { ...task.Status!, State });
    await this.feature.salvage!({ id, labels: containerLabels(task) });
    this.containers.delete(id);
  }

  /** A task that has left the task history. */
  async archive(ID: string, lines: readonly Line[], State?: TaskState): Promise<void> {
    this.run(ID, lines);
    await this.end(ID, State);
    this.feature.remove!(ID);
    this.api.backend.commit({ Operations: [{ Action: 'remove', Kind: 'Task', ID }] });
  }

  #inspect(id: string) {
    const { task } = this.containers.get(id) ?? {};
    if (task === undefined) throw new ShoalError('not-found', 'No such container');
    const Config = { Labels: containerLabels(task), Tty: task.Spec?.ContainerSpec?.TTY };
    return { Name: id, Created: loggedAt(0), State: { Status: 'exited', FinishedAt: loggedAt(600) }, Config };
  }

  async #startEngine(): Promise<string> {
    const engine = await this.api.addEngine(this.id);
    engine.handle = (request, response) => {
      const { pathname, searchParams: query } = new URL(request.url!, 'http://docker');
      const container = this.containers.get(pathname.split('/')[2]!);
      if (container === undefined) return void response.writeHead(404).end();
      const write = ([second, text]: Line) => {
        const details = query.get('details') === '1' ? ' ' : '';
        const payload = Buffer.from(`${loggedAt(second).replace('Z', '000000Z')} ${details}${text}`);
        if (Date.parse(loggedAt(second)) / 1000 < Number(query.get('since'))) return;
        if (Date.parse(loggedAt(second)) / 1000 > (Number(query.get('until')) || Infinity)) return;
        response.write(container.task.Spec?.ContainerSpec?.TTY ? payload : encodeLogFrame(stdoutStream, payload));
      };
      container.lines.slice(-Number(query.get('tail'))).forEach(write);
      if (query.get('follow') === '1') container.write = write;
      else response.end();
    };
    return engine.path;
  }
}
