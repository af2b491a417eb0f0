import type { Caller } from '../../../api/access/caller.js';
import { EngineRefusal, openUpgraded, postJSON } from '../../../api/engine/engine-calls.js';
import { EngineWatch } from '../../../api/engine/engine-watch.js';
import type { Api } from '../../../api/http/request-context.js';
import { recordActivity } from '../../../api/system/record-activity.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { whileNodeResponds } from '../node-watch.js';
import type { ProcessClient, ProcessRequest } from '../process/process-client.js';
import type { ProcessResult } from '../process/protocol.js';
import { brokenConnection, relayProcess } from '../process/relay.js';
import type { TaskTarget } from '../task-target.js';
import { hangUp, inspectExec, type StartedExec } from './hang-up.js';
import { explainStartFailure, StartFailureFilter } from './start-failure.js';

/** The best shell that the image has. */
export const defaultShell = ['sh', '-c', 'if command -v bash >/dev/null; then exec bash; else exec sh; fi'];

/** Runs a command in a task for a client, and ends it when that is gone. Throws unless all output and the exit code were seen. */
export async function runExec(
  api: Api,
  caller: Caller,
  target: TaskTarget,
  request: ProcessRequest,
  client: ProcessClient,
): Promise<ProcessResult> {
  const stop = (exec: StartedExec) =>
    hangUp(api.clock, target, exec).catch((thrown) => {
      api.log.warn('a shell in a task may still run', { task: target.task.ID, error: messageOf(thrown) });
    });
  const starting = startExec(api, caller, target, request, client.gone);
  try {
    const exec = await whileNodeResponds(api, target, starting);
    const output = new StartFailureFilter(api.clock, client);
    await relayProcess(api, target, client, exec, output.send);
    client.gone.throwIfAborted();
    const { Running, ExitCode, Pid } = await inspectExec(target, exec);
    if (Running || typeof ExitCode !== 'number') throw brokenConnection(target);
    exec.stream.destroy();
    if (Pid === 0 && ExitCode !== 0) return explainStartFailure(target, request, output.take());
    output.flush();
    return { exitCode: ExitCode };
  } catch (thrown) {
    starting.then(stop, () => {});
    throw thrown;
  }
}

async function startExec(
  api: Api,
  caller: Caller,
  target: TaskTarget,
  request: ProcessRequest,
  gone: AbortSignal,
): Promise<StartedExec> {
  const { connect, container, task, name, nodeName } = target;
  const { size, user } = request;
  const command = request.command.length > 0 ? request.command : defaultShell;
  const mark = `SHOAL_SHELL=${newID(api.random)}`;
  const hasTerm = request.env.some((variable) => variable.startsWith('TERM='));
  const Tty = size !== undefined;
  const creating = postJSON(connect, `/containers/${container}/exec`, {
    AttachStdin: request.hasInput,
    AttachStdout: true,
    AttachStderr: true,
    Tty,
    ConsoleSize: size && [size.rows, size.columns],
    Env: [...(Tty && !hasTerm ? ['TERM=xterm-256color'] : []), ...request.env, mark],
    Cmd: command,
    User: user,
    WorkingDir: request.workdir,
  }).catch((thrown) => {
    if (!(thrown instanceof EngineRefusal)) throw thrown;
    throw new ShoalError(
      'failed-precondition',
      `cannot run a command in ${name} on node ${nodeName}: ${thrown.message}`,
    );
  });
  // The start needs a connection of its own, whose handshake need not wait for the creation.
  const dialled = connect().then(
    (connection) => connection.on('error', () => {}),
    () => undefined,
  );
  const useDialled = () => dialled.then((connection) => (connection?.writable ? connection : connect()));
  try {
    const { Id } = (await new EngineWatch(connect, api.clock, nodeName).waitFor(creating)) as { Id: string };
    gone.throwIfAborted();
    recordActivity(api, caller, { action: 'exec', task, command });
    const path = `/exec/${encodeURIComponent(Id)}`;
    return { stream: await openUpgraded(useDialled, `${path}/start`, { Detach: false, Tty }), path, size, mark, user };
  } catch (thrown) {
    void dialled.then((connection) => connection?.destroy());
    throw thrown;
  }
}
