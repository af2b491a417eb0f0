import type { IncomingMessage } from 'node:http';
import type { RawData, WebSocket } from 'ws';
import { messageOf, ShoalError } from '../../model/errors.js';
import { newID } from '../../model/ids.js';
import type { Task } from '../../model/types.js';
import { describeCaller } from '../access/caller.js';
import type { ManagerBackend } from '../backend.js';
import { type Api, type RequestContext, requireManager } from '../http/request-context.js';
import type { Route } from '../http/router.js';
import { resolveReference } from '../objects/resolve-reference.js';
import { ExecSession, type TerminalSize } from './exec-session.js';
import loadWS from './load-ws.cjs';

// A shell in a task's container, for browsers, which cannot leave HTTP as `docker exec` does. Binary messages are what the terminal reads and
// writes. Text messages are JSON: `{"columns":80,"rows":24}` from the client; `{"exitCode":0}` or `{"error":"…"}` to it, as the last one.

export const shellRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/tasks/{id}/shell', access: 'operators', handle: openShell },
];

/** The best shell that the image has. */
const defaultCommand = ['sh', '-c', 'if command -v bash >/dev/null; then exec bash; else exec sh; fi'];

/** A page that does not answer a ping within this time has gone: its shell ends. */
const ping_ms = 20_000;
/** Output that may wait for a slow page before the container has to wait, too. */
const backlogMax_bytes = 1024 * 1024;
const inputMax_bytes = 1024 * 1024;
const sizeMax = 1_000;

async function openShell(api: Api, context: RequestContext): Promise<void> {
  const { request, response, upgrade } = context;
  if (upgrade === undefined || request.headers.upgrade?.toLowerCase() !== 'websocket') {
    throw new ShoalError('invalid-argument', 'a shell needs a WebSocket: use `docker exec` on a command line');
  }
  rejectOtherOrigins(request);
  const size = parseSize(Number(context.query.get('columns') ?? 80), Number(context.query.get('rows') ?? 24));
  const command = context.query.getAll('command');
  const manager = requireManager(api);
  const task = resolveReference(await manager.read(), 'Task', context.params.id!);
  const { WebSocketServer } = loadWS();
  const webSockets = new WebSocketServer({ noServer: true, maxPayload: inputMax_bytes, perMessageDeflate: false });
  response.detachSocket(request.socket);
  webSockets.handleUpgrade(request, upgrade.socket, upgrade.head, (page) => {
    const by = describeCaller(context.caller);
    void runShell(api, page, manager, task, { command: command.length > 0 ? command : defaultCommand, size, by });
  });
}

/** A page of another site must not reach a shell with this site's session. Clients that are no browsers send no origin. */
function rejectOtherOrigins({ headers }: IncomingMessage): void {
  if (headers.origin === undefined) return;
  const origin = URL.canParse(headers.origin) ? new URL(headers.origin).host : '';
  if (origin === '' || origin !== headers.host) {
    throw new ShoalError('forbidden', 'a shell can be opened only by a page of this daemon');
  }
}

function parseSize(columns: unknown, rows: unknown): TerminalSize {
  const isValid = (value: unknown): value is number =>
    typeof value === 'number' && Number.isInteger(value) && value > 0 && value <= sizeMax;
  if (!isValid(columns) || !isValid(rows)) {
    throw new ShoalError('invalid-argument', `columns and rows must be integers from 1 to ${sizeMax}`);
  }
  return { columns, rows };
}

async function runShell(
  api: Api,
  page: WebSocket,
  manager: ManagerBackend,
  task: Task,
  { command, size, by }: { command: readonly string[]; size: TerminalSize; by: string },
): Promise<void> {
  page.on('error', () => page.terminate());
  page.pause(); // what is typed before the shell runs
  const finish = (last: { exitCode: number | undefined } | { error: string }) => {
    page.send(JSON.stringify(last));
    page.resume(); // to receive its part of the closing
    page.close();
  };
  try {
    const container = runningContainer(task);
    const node = (await manager.read()).get('Node', task.NodeID);
    if (node === undefined) throw new ShoalError('not-found', `node ${task.NodeID} is not available`);
    const connect = () => manager.nodes.connectEngineOf(node);
    const options = { connect, clock: api.clock, nodeID: node.ID, container, mark: newID(api.random), command, size };
    const session = await ExecSession.start(options);
    const place = { task: task.ID, service: task.ServiceName, node: node.Description?.Hostname || node.ID };
    api.log.info('a shell was opened in a task', { by, ...place });
    const isOver = await connectTerminal(api, page, session);
    await session.hangUp(); // also after the terminal has ended: only its connection may have
    if (isOver) finish({ exitCode: await session.exitCode() });
  } catch (thrown) {
    if (page.readyState === page.OPEN) finish({ error: messageOf(thrown) });
    else api.log.warn('a shell in a task may still run', { task: task.ID, error: messageOf(thrown) });
  }
}

function runningContainer(task: Task): string {
  const { State = '', ContainerStatus = null } = task.Status ?? {};
  if (State !== 'running' || !ContainerStatus?.ContainerID) {
    throw new ShoalError('failed-precondition', `the task is ${State || 'new'}: a shell needs a running container`);
  }
  return ContainerStatus.ContainerID;
}

/** Joins the page and the process's terminal; resolves with whether the process ended (true) or the page went (false). */
function connectTerminal(api: Api, page: WebSocket, session: ExecSession): Promise<boolean> {
  const { stream } = session;
  return new Promise((resolve) => {
    const stopPinging = keepAlive(api, page);
    const end = (isOver: boolean) => {
      stopPinging();
      resolve(isOver);
    };
    page.on('message', (data: RawData, isBinary: boolean) => {
      if (!isBinary) {
        const size = readSize(String(data));
        if (size !== undefined) void session.resize(size);
      } else if (!stream.write(data as Buffer)) {
        page.pause();
        stream.once('drain', () => page.resume());
      }
    });
    page.once('close', () => end(false));
    // Older engines ignore the size at the start, and refuse another one until the process runs.
    stream.once('data', () => void session.resize(session.size));
    stream.on('data', (chunk: Buffer) => {
      page.send(chunk, () => {
        if (page.bufferedAmount < backlogMax_bytes) stream.resume();
      });
      if (page.bufferedAmount >= backlogMax_bytes) stream.pause();
    });
    stream.once('end', () => end(true));
    stream.once('error', () => end(true));
    stream.once('close', () => end(true));
    if (page.readyState === page.OPEN) page.resume();
    else end(false);
  });
}

/** Ends a connection whose other side has gone without a word. */
function keepAlive(api: Api, page: WebSocket): () => void {
  let hasAnswered = true;
  let cancel = () => {};
  page.on('pong', () => (hasAnswered = true));
  const ping = () => {
    if (!hasAnswered) return page.terminate();
    hasAnswered = false;
    page.ping();
    cancel = api.clock.after(ping_ms, ping);
  };
  cancel = api.clock.after(ping_ms, ping);
  return () => cancel();
}

/** The size in a message of the page; undefined if it is not one. */
function readSize(text: string): TerminalSize | undefined {
  try {
    const { columns, rows } = JSON.parse(text) as Record<string, unknown>;
    return parseSize(columns, rows);
  } catch {
    return undefined;
  }
}
