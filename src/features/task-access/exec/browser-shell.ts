import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import loadWS from '../../../api/http/load-ws.cjs';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { resolveReference } from '../../../api/objects/resolve-reference.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { ProcessClient, requireTerminalSize } from '../process/process-client.js';
import { decodeControl, processFrame_bytes_max } from '../process/protocol.js';
import { hasStartedContainer } from '../select-task.js';
import { enterTask } from '../task-target.js';
import { runExec } from './exec-session.js';

// A shell in a task's container, for browsers, which cannot leave HTTP as `docker exec` does. Binary messages are what the terminal reads and
// writes. Text messages are JSON: `{"columns":80,"rows":24}` from the client; `{"exitCode":0}` or `{"error":"…"}` to it, as the last one.

/** A page that does not answer a ping within this time has gone: its shell ends. */
const ping_ms = 20_000;

export async function openBrowserShell(api: Api, context: RequestContext): Promise<void> {
  const { request, response, upgrade, query } = context;
  if (upgrade === undefined || request.headers.upgrade?.toLowerCase() !== 'websocket') {
    throw new ShoalError('invalid-argument', 'a shell needs a WebSocket: use "shoal exec" on a command line');
  }
  rejectOtherOrigins(request);
  const size = requireTerminalSize({
    columns: Number(query.get('columns') ?? 80),
    rows: Number(query.get('rows') ?? 24),
  });
  const shell = { command: query.getAll('command'), env: [], user: '', workdir: '', size, hasInput: true };
  const task = resolveReference(await requireManager(api).read(), 'Task', context.params.id!);
  const run = async (client: ProcessClient) => {
    if (hasStartedContainer(task))
      return runExec(api, context.caller, await enterTask(api, context.caller, task.ID), shell, client);
    return { error: `the task is ${task.Status?.State || 'new'}: a shell needs a running container` };
  };
  const { WebSocketServer } = loadWS();
  const webSockets = new WebSocketServer({
    noServer: true,
    maxPayload: processFrame_bytes_max,
    perMessageDeflate: false,
  });
  response.detachSocket(request.socket);
  webSockets.handleUpgrade(request, upgrade.socket, upgrade.head, async (page) => {
    const client = new BrowserClient(upgrade.socket, page);
    page.once('close', keepAlive(api, page));
    page.send(JSON.stringify(await run(client).catch((thrown) => ({ error: messageOf(thrown) }))));
    client.input.resume(); // to receive the page's part of the closing
    page.close();
  });
}

class BrowserClient extends ProcessClient {
  constructor(
    connection: Duplex,
    private readonly page: WebSocket,
  ) {
    super(connection);
    page.on('error', () => page.terminate());
    page.on('message', (data: Buffer, isBinary) => {
      if (!isBinary) this.resize(decodeControl(data));
      else if (!this.input.write(data)) page.pause();
    });
    this.input.on('drain', () => page.resume());
  }

  sendOutput(_stream: number, bytes: Buffer): void {
    this.page.send(bytes);
  }
}

/** A page of another site must not reach a shell with this site's session. Clients that are no browsers send no origin. */
function rejectOtherOrigins({ headers }: IncomingMessage): void {
  if (headers.origin === undefined) return;
  const origin = URL.parse(headers.origin)?.host ?? '';
  if (origin === '' || origin !== headers.host) {
    throw new ShoalError('forbidden', 'a shell can be opened only by a page of this daemon');
  }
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
