// The process that listens at the ports of HTTP routes. The daemon starts it (entrance/process-entrance.ts) with a directory that only the daemon's
// user can enter, and controls it over a socket there.
import { rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { systemClock as clock } from '../../../model/async/clock.js';
import { messageOf } from '../../../model/errors.js';
import { restartWindow_ms } from '../../../model/node/restart-window.js';
import {
  type ControlReport,
  type ControlRequest,
  controlSocketOf,
  handoverSocketOf,
  readControlLines,
  writeControlLine,
} from './control-messages.js';
import { EntranceService } from './entrance-service.js';
import { createHandoverServer } from './handover.js';
import { LogBudget } from './log-budget.js';
import { givePrecedenceBack } from './privileges.js';

/** For requests in progress when it is told to end by a signal, or has no daemon any more. */
const lastRequests_ms = 5_000;

const [directory = '', window = restartWindow_ms] = process.argv.slice(2);
process.title = 'shoal-http';
givePrecedenceBack();

const lines = new LogBudget(clock, reportLog);
let daemon: Socket | undefined;
const report = (message: ControlReport) => daemon && writeControlLine(daemon, message);
const service = new EntranceService({
  directory,
  clock,
  lines,
  onDrained: () => report({ status: service.status }),
  onWebhook: (webhookID) => report({ webhookID }),
  onEnd: end,
});
let stopAwaitingDaemon = clock.after(restartWindow_ms, () => process.exit());

function reportLog(): void {
  const log = daemon === undefined || daemon.writableNeedDrain ? undefined : lines.take();
  if (log !== undefined) report({ log });
}

function end(): void {
  reportLog();
  report({ traffic: service.takeTraffic() });
  if (daemon === undefined) process.exit();
  daemon.end(() => process.exit());
  setTimeout(() => process.exit(), 1000);
}

async function answer(request: ControlRequest): Promise<ControlReport> {
  if (request.kind === 'start') await service.start(request);
  else if (request.kind === 'configure') service.configure(request.change);
  else if (request.kind === 'retire') service.retire(request.within_ms);
  return { status: service.status, ...(request.kind === 'traffic' && { traffic: service.takeTraffic() }) };
}

const control = createServer((socket) => {
  daemon?.destroy();
  daemon = socket;
  stopAwaitingDaemon();
  socket.on('error', () => {}); // 'close' follows
  socket.on('close', () => {
    if (daemon !== socket) return;
    daemon = undefined;
    if (service.status.identity === null) process.exit();
    stopAwaitingDaemon = clock.after(Number(window), () => service.retire(lastRequests_ms));
  });
  readControlLines<ControlRequest & { number: number }>(socket, Number.POSITIVE_INFINITY, (request) => {
    void answer(request)
      .catch((error) => ({ error: messageOf(error) }))
      .then((message) => writeControlLine(socket, { ...message, answers: request.number }));
  });
});

for (const [server, path] of [
  [createHandoverServer(() => service.listeners), handoverSocketOf(directory, process.pid)],
  [control, controlSocketOf(directory, process.pid)],
] as const) {
  rmSync(path, { force: true });
  server.listen(path);
}

// A fault that one client provokes must not end the connections of all others.
process.on('uncaughtException', (error) => lines.add('messages', `internal error: ${error?.stack ?? error}`));
process.on('SIGTERM', () => service.retire(lastRequests_ms));
process.on('SIGUSR1', () => {}); // Node would open a debugger, and with it the keys, to every user of the machine
