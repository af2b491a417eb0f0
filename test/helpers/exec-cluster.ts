import { createHash } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { encodeLogFrame } from '../../src/model/encoding/log-frames.js';
import type { TaskInit, TaskState } from '../../src/model/types.js';
import { ApiFixture, type FakeEngine, smallSpec } from './api-fixture.js';
import { type CliEnvironment, cli } from './cli.js';
import { ManualClock } from './manual-clock.js';

export const outputFrame = (content: string | Buffer, stream = 1) => encodeLogFrame(stream, Buffer.from(content));
export const containerOf = (task: string) => createHash('sha256').update(task).digest('hex');

/** A manager whose node `node2` has an engine in which the test plays the execs. */
export class ExecCluster {
  readonly clock = new ManualClock();
  readonly api = new ApiFixture({}, this.clock);
  readonly host = `unix://${this.api.socket}`;
  engine!: FakeEngine;
  /** What the engine says of an exec; undefined: it does not respond. */
  state: object | undefined = { Running: false, ExitCode: 0, Pid: 7 };
  play: (stream: Duplex) => void = (stream) => stream.resume().end();

  async start(): Promise<this> {
    await this.api.start();
    this.api.backend.initCluster().addNode({ ID: 'far' }, 'node2');
    await this.api.addEmptyEngine();
    this.engine = await this.api.addEngine('far');
    this.engine.handle = (request, response) => {
      request.once('end', () => {
        if (request.url!.endsWith('/exec')) response.writeHead(201).end(JSON.stringify({ Id: 'e'.repeat(64) }));
        else if (this.state) response.end(JSON.stringify(this.state));
      });
    };
    this.engine.server.on('upgrade', (_request, socket: Duplex) => {
      socket.on('error', () => {}).write('HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n');
      this.play(socket);
    });
    return this;
  }

  /** `tasks`: by ID. Unless they say otherwise, they run in slot 1 on node2. A name like `shop_db` is in that stack. */
  async addService(name: string, tasks: Record<string, TaskInit & { State?: TaskState }>): Promise<void> {
    const Labels = name.includes('_') ? { 'com.docker.stack.namespace': name.split('_')[0]! } : {};
    const { body } = await this.api.call('POST', '/services/create', smallSpec(name, { Labels }));
    for (const [ID, { State = 'running', ...task }] of Object.entries(tasks)) {
      const Status = { State, ContainerStatus: { ContainerID: containerOf(ID) } };
      const usual = { ServiceID: body.ID, ServiceName: name, NodeID: 'far', Slot: 1, DesiredState: 'running' as const };
      this.api.backend.addTask({ ...usual, Status, ...task, ID });
    }
  }

  /** Resolves with the stream of the next exec that starts. */
  nextStream(): Promise<Duplex> {
    return new Promise((resolve) => (this.play = resolve));
  }

  /** The requests that have created execs, each with its `container`. */
  get created() {
    const requests = this.engine.requests.filter(({ url, body }) => url.endsWith('/exec') && body !== '');
    return requests.map(({ url, body }) => ({ container: url.split('/').at(-2), ...JSON.parse(body) }));
  }

  exec(args: string[], environment?: CliEnvironment) {
    return cli(this, ['exec', ...args], environment);
  }
}
