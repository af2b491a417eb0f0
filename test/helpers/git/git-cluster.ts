import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Duplex, Transform } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { WebhookReceiver } from '../../../src/features/git-deploy/dispatcher.js';
import type { DispatcherContext } from '../../../src/manager/dispatcher/dispatcher-feature.js';
import { complete, encode } from '../../../src/model/encoding/codec.js';
import { packageRoot } from '../../../src/model/package-root.js';
import type { Problem } from '../../../src/model/status/report.js';
import type { GitRunStatus } from '../../../src/model/types.js';
import { type CliEnvironment, type CliResult, cli } from '../cli.js';
import { StackCluster } from '../deployments/stack-cluster.js';
import { eventually } from '../eventually.js';
import { switchingProtocols } from '../fake-daemon.js';
import { type TreeChanges, WorkTree } from './work-tree.js';

/** A `StackCluster` with the real git as client and as server, but without containers. Its clock stands still while git runs. */
export class GitCluster extends StackCluster {
  readonly programs = new Set<ChildProcess>();
  /** Those that do not just wait for their next poll. */
  readonly #busy = new Set<ChildProcess>();
  startedPrograms = 0;
  /** The paths of the git server's requests. */
  readonly requests: string[] = [];
  isServerDown = false;
  onRequest = () => {};
  tree!: WorkTree;
  url = '';
  readonly #server = createServer((request, response) => void this.#serve(request, response));

  override async start(): Promise<this> {
    this.api.backend.outside.startGit = async () => this.#startProgram();
    await super.start();
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    this.tree = this.newRepository('shop');
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/shop`;
    return this;
  }

  async stop(): Promise<void> {
    await Promise.all(Array.from(this.programs, (program) => program.kill('SIGKILL') && once(program, 'exit')));
    this.#server.close().closeAllConnections();
    await this.api.stop();
  }

  /** The server reads it in place, so a commit is a push. */
  newRepository(name: string, hash?: string): WorkTree {
    return new WorkTree(join(this.api.folder, 'served', name), hash);
  }

  async step(): Promise<void> {
    await this.clock.advance(0);
    await setTimeout(this.#busy.size === 0 ? 1 : 20);
    if (this.#busy.size === 0) this.pass(1);
  }

  tryShoal(line: string | string[], environment: CliEnvironment = {}, host = this.host): Promise<CliResult> {
    const words = typeof line === 'string' ? line.split(' ') : line;
    return cli({ host }, words, { onSleep: () => this.step(), ...environment });
  }

  async shoal(line: string | string[], environment: CliEnvironment = {}): Promise<string> {
    const { code, out, err } = await this.tryShoal(line, environment);
    assert.equal(code, 0, out + err);
    return out;
  }

  /** Until no program runs, and no run waits or is being deployed. */
  async rest(seconds = 3): Promise<void> {
    const end_ms = this.clock.now() + seconds * 1_000;
    const isBusy = async () =>
      (await this.api.call('GET', '/shoal/git')).body.some(({ Runs }: { Runs: GitRunStatus[] }) =>
        Runs.some(({ State }) => ['queued', 'running', 'deploying'].includes(State)),
      );
    await eventually(async () => {
      do await this.step();
      while (this.clock.now() < end_ms);
      return this.#busy.size === 0 && !(await isBusy());
    }, 'all runs have ended');
  }

  sendWebhook(stack = 'shop'): void {
    const { store, clock, api } = this;
    const receiver = new WebhookReceiver({
      store,
      clock,
      proposer: api.backend.proposer,
    } as unknown as DispatcherContext);
    receiver.receive({}, complete('FromNode', { WebhookReport: { ID: store.get('GitSource', stack)!.WebhookID } }));
  }

  /** Commits, sends the webhook, and waits for what follows. */
  async push(changes: TreeChanges, message?: string): Promise<string> {
    const commit = this.tree.commit(changes, message);
    this.sendWebhook();
    await this.rest();
    return commit;
  }

  async runs(stack = 'shop'): Promise<GitRunStatus[]> {
    return (await this.api.call('GET', `/shoal/stacks/${stack}/git`)).body.Runs;
  }

  /** Those of git, and its notices. */
  async problems(): Promise<Problem[]> {
    const { Problems, Notices = [] } = (await this.api.call('GET', '/shoal/status')).body;
    return [...Problems, ...Notices].filter(({ Code }) => Code.startsWith('git-'));
  }

  /** Gives the engine these images, and a builder that prints its arguments and fails. The result grows by the query of each build. */
  failBuilds(images: readonly string[] = []): URLSearchParams[] {
    const [builds, { handle }] = [[] as URLSearchParams[], this.engine];
    this.engine.handle = (request, response) => {
      const { pathname, searchParams } = new URL(request.url!, 'http://engine');
      const image = images.find((name) => pathname.endsWith(`/images/${name}/json`));
      if (image) return response.end(JSON.stringify({ RepoTags: [image] }));
      if (pathname.endsWith('/images/json')) return response.end('[]');
      if (pathname.endsWith('/session')) return request.socket.end(switchingProtocols);
      if (!pathname.endsWith('/build')) return handle(request, response);
      builds.push(searchParams);
      const Logs = [{ Text: Buffer.from(searchParams.get('buildargs')!) }];
      const output = JSON.stringify({
        aux: Buffer.from(encode('BuildStatus', { Logs })).toString('base64'),
        error: 'as planned',
      });
      return request.on('end', () => response.end(output));
    };
    return builds;
  }

  containerOf(service: string) {
    return this.store.byName('Service', service)?.Spec?.TaskTemplate?.ContainerSpec;
  }

  #startProgram(): Duplex {
    const path = join(packageRoot(), 'dist/bundle/git-runner.cjs');
    const directory = mkdtempSync(join(this.api.folder, 'run-'));
    const program = spawn(process.execPath, ['--no-warnings', path, directory], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.startedPrograms++;
    for (const set of [this.programs, this.#busy]) set.add(program.once('exit', () => set.delete(program)));
    const watching = (text: string, onText: () => void) =>
      new Transform({
        transform(chunk: Buffer, _encoding, done) {
          if (chunk.includes(text)) onText();
          done(null, chunk);
        },
      });
    const markBusy = () => this.programs.has(program) && this.#busy.add(program);
    const writable = watching('{"result":[', markBusy);
    writable.pipe(program.stdin.on('error', () => {}));
    const readable = program.stdout.pipe(watching('"heads":[', () => this.#busy.delete(program)));
    // @ts-expect-error The types omit that Node.js takes a pair of its own streams.
    return Duplex.from({ readable, writable }).once('close', () => program.kill());
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [path = '', query = ''] = request.url!.split('?');
    this.requests.push(path);
    this.onRequest();
    if (path.startsWith('/moved/'))
      return void response.writeHead(301, { location: `${this.url}/info/refs?${query}` }).end();
    if (this.isServerDown) return void response.writeHead(502).end();
    const env = {
      PATH: process.env.PATH,
      GIT_PROJECT_ROOT: join(this.api.folder, 'served'),
      GIT_HTTP_EXPORT_ALL: '1',
      REQUEST_METHOD: request.method,
      PATH_INFO: path,
      QUERY_STRING: query,
      CONTENT_TYPE: request.headers['content-type'],
      HTTP_CONTENT_ENCODING: request.headers['content-encoding'],
    };
    const backend = spawn('git', ['http-backend'], { env, stdio: ['pipe', 'pipe', 'ignore'] });
    request.pipe(backend.stdin.on('error', () => {}));
    const output = await buffer(backend.stdout);
    const end = output.indexOf('\r\n\r\n');
    const { Status = '200', ...headers } = Object.fromEntries(
      output
        .toString('latin1', 0, end)
        .split('\r\n')
        .map((line) => line.split(': ')),
    );
    response.writeHead(Number.parseInt(Status, 10), headers).end(output.subarray(end + 4));
  }
}
