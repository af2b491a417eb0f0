import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { WebSocket } from 'ws';
import { ApiFixture, type FakeEngine, smallSpec } from '../../../helpers/api-fixture.js';
import { eventually } from '../../../helpers/eventually.js';

const container = 'c'.repeat(64);
const execID = 'e'.repeat(64);

/** A page's connection to a shell, and what it has received. */
class ShellPage {
  readonly socket: WebSocket;
  output = '';
  readonly messages: Record<string, unknown>[] = [];

  constructor(api: ApiFixture, path: string, headers: Record<string, string> = {}) {
    this.socket = new WebSocket(`ws+unix://${api.socket}:${path}`, {
      headers: { Host: 'manager.example', ...headers },
    });
    this.socket.on('message', (data, isBinary) => {
      if (isBinary) this.output += String(data);
      else this.messages.push(JSON.parse(String(data)));
    });
    this.socket.on('error', () => {}); // of a refused handshake: see `refusal`
  }

  async refusal(): Promise<{ status: number; text: string }> {
    const [, answer] = (await once(this.socket, 'unexpected-response')) as [unknown, IncomingMessage];
    let text = '';
    for await (const chunk of answer) text += String(chunk);
    return { status: answer.statusCode ?? 0, text };
  }

  async until(words: string): Promise<void> {
    while (!this.output.includes(words)) await once(this.socket, 'message');
  }
}

describe('a shell in a task, for browsers', () => {
  let api: ApiFixture;
  let engine: FakeEngine;
  /** How many signals do not reach the process; -1: it ends by itself. */
  let signalsIgnored: number;
  /** The terminal of the exec that was started. */
  let terminal: Promise<Duplex>;

  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster().addNode({ ID: 'far' }, 'node2');
    await api.addEngine();
    engine = await api.addEngine('far');
    const { body } = await api.call('POST', '/services/create', smallSpec('web'));
    const task = { ServiceID: body.ID, NodeID: 'far', DesiredState: 'running' as const };
    const ContainerStatus = { ContainerID: container };
    api.backend.addTask({ ID: 'running', ...task, Slot: 1, Status: { State: 'running', ContainerStatus } });
    api.backend.addTask({ ID: 'failed', ...task, Slot: 2, Status: { State: 'failed', ContainerStatus } });
    signalsIgnored = -1;
    engine.handle = (request, response) => {
      const isExec = request.method === 'POST' && request.url === `/containers/${container}/exec`;
      const signals = engine.requests.filter(({ url }) => url === `/containers/${container}/exec`).length - 1;
      response.writeHead(isExec ? 201 : 200, { 'Content-Type': 'application/json' });
      response.end(JSON.stringify(isExec ? { Id: execID } : { ExitCode: 3, Running: signals <= signalsIgnored }));
    };
    terminal = new Promise((resolve) => {
      engine.server.on('upgrade', (request: IncomingMessage, socket: Duplex) => {
        request.resume();
        socket.on('error', () => {});
        socket.write('HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n/ # '); // at once, as a fast shell
        resolve(socket);
      });
    });
  });
  afterEach(() => api.stop());

  const pathOf = (task: string) => `/shoal/tasks/${task}/shell?columns=100&rows=30`;
  const bodyOf = (url: string) => engine.requests.filter((one) => one.url === url).map(({ body }) => JSON.parse(body));

  it('passes input and output between the page and the engine of the task, and says how the shell ended', async () => {
    const page = new ShellPage(api, pathOf('running'));
    await once(page.socket, 'open');
    await page.until('/ # ');
    page.socket.send(Buffer.from('ls\n'));
    const socket = await terminal;
    let input = '';
    while (!input.endsWith('ls\n')) input += String((await once(socket, 'data'))[0]);
    socket.write('file.txt');
    await page.until('file.txt');
    socket.end();
    await once(page.socket, 'close');
    assert.deepEqual(page.messages, [{ exitCode: 3 }]);
    const [exec] = bodyOf(`/containers/${container}/exec`);
    assert.deepEqual([exec.Tty, exec.ConsoleSize], [true, [30, 100]]);
  });

  it('says in the log who opened it, and where', async () => {
    const { body } = await api.call('POST', '/shoal/tokens/create', { Name: 'ann', Role: 'operate' });
    const page = new ShellPage(api, pathOf('running'), { Authorization: `Bearer ${body.Token}` });
    (await terminal).write('ready');
    await page.until('ready');
    const line = api.logged.find(({ action }) => action === 'exec') ?? {};
    assert.deepEqual([line.by, line['task.id'], line['node.name']], ['token ann', 'running', 'node2']);
    page.socket.terminate();
  });

  it('tells the engine of a new size of the terminal, and ignores what is none', async () => {
    const page = new ShellPage(api, pathOf('running'));
    await once(page.socket, 'open');
    await page.until('/ # ');
    for (const text of ['no JSON', '{"columns":-1,"rows":5}', '{"columns":120,"rows":40}']) page.socket.send(text);
    const count = () => engine.requests.filter(({ url }) => url.includes('/resize')).length;
    while (count() < 2) await once(engine.server, 'request');
    const sizes = engine.requests.filter(({ url }) => url.includes('/resize')).map(({ url }) => url);
    // The first one is for engines that ignore the size at the start.
    const last = `/exec/${execID}/resize?h=40&w=120`;
    assert.ok(sizes.length === 2 && sizes.includes(last), sizes.join());
    page.socket.terminate();
  });

  it('passes the first input on only once a slow engine has set the size', async () => {
    const { handle } = engine;
    let hasSize = false;
    engine.handle = (request, ...rest) => {
      if (!request.url!.includes('/resize')) return handle(request, ...rest);
      setTimeout(() => {
        hasSize = true;
        handle(request, ...rest);
      }, 200);
    };
    const page = new ShellPage(api, pathOf('running'));
    await page.until('/ # ');
    page.socket.send(Buffer.from('stty size\n'));
    const socket = await terminal;
    for (let input = ''; !input.endsWith('size\n');) input += String((await once(socket, 'data'))[0]);
    assert.ok(hasSize);
    page.socket.terminate();
  });

  it('hangs the shell up when the page is closed', async () => {
    signalsIgnored = 0;
    const page = new ShellPage(api, pathOf('running'));
    const socket = await terminal;
    page.socket.close();
    const count = () => bodyOf(`/containers/${container}/exec`).length;
    while (count() < 2) await once(engine.server, 'request').then(() => new Promise(setImmediate));
    const [shell, hangUp] = bodyOf(`/containers/${container}/exec`);
    const mark = (shell.Env as string[]).find((one) => one.startsWith('SHOAL_SHELL='));
    assert.ok(mark && hangUp.Cmd[2].includes(mark) && hangUp.Cmd[2].includes('kill -HUP'));
    socket.end();
  });

  it('ends the shell although the connection to its terminal has broken, and signals do not reach it', async () => {
    const page = new ShellPage(api, pathOf('running'));
    signalsIgnored = 2;
    (await terminal).destroy();
    await once(page.socket, 'close');
    assert.match(String(page.messages[0]?.error), /on node node2 was lost/);
    await eventually(() => engine.requests.filter(({ url }) => url.endsWith('/start')).length === 3);
    const signals = bodyOf(`/containers/${container}/exec`).slice(1);
    assert.deepEqual(
      signals.map(({ Cmd }) => /kill -(\w+)/.exec(Cmd[2])?.[1]),
      ['HUP', 'KILL', 'KILL'],
    );
  });

  it('says in the terminal why a task has no shell', async () => {
    const page = new ShellPage(api, pathOf('failed'));
    await once(page.socket, 'close');
    assert.deepEqual(page.messages, [{ error: 'the task is failed: a shell needs a running container' }]);
  });

  it('opens none for a page of another site, for a size that no terminal has, or without a WebSocket', async () => {
    const other = new ShellPage(api, pathOf('running'), { Origin: 'https://other.example' });
    assert.deepEqual(await other.refusal(), {
      status: 403,
      text: '{"message":"a shell can be opened only by a page of this daemon","code":"forbidden"}\n',
    });
    const large = new ShellPage(api, '/shoal/tasks/running/shell?columns=5000');
    assert.equal((await large.refusal()).status, 400);
    assert.equal((await api.call('GET', pathOf('running'))).status, 400);
    assert.deepEqual(bodyOf(`/containers/${container}/exec`), []);
    const own = new ShellPage(api, pathOf('running'), { Origin: 'https://manager.example' });
    await once(own.socket, 'open');
    own.socket.terminate();
  });
});
