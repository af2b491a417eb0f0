import { addAbortSignal } from 'node:stream';
import { maskOutput, OutputTail, secretsInSpec } from '../../../../model/access/mask-output.js';
import type { Clock } from '../../../../model/async/clock.js';
import { ShoalError } from '../../../../model/errors.js';
import type { VerifyCommand } from '../../../../model/types.js';
import { formatSpan } from '../../../../model/units.js';
import { labelNames } from '../../../../worker/container/labels.js';
import type { EngineAccess } from '../../../../worker/engine/engine-requests.js';
import { ignoreStatuses } from '../../../../worker/engine/engine-requests.js';
import { HelperContainers } from '../../../../worker/helper-containers/helper-containers.js';
import { OutputPieces } from '../../../../worker/helper-containers/output-pieces.js';
import { output_max, type RepositoryUse } from '../../machine/backup-machine.js';

type Parts = { nodeID: string; engine: EngineAccess; clock: Clock };

/** As in BackupMachine. A container that outlives its daemon is removed with the copy that it mounts. */
export async function runIsolated(
  { engine, nodeID, clock }: Parts,
  use: RepositoryUse,
  command: VerifyCommand,
  mounts: readonly object[],
): Promise<void> {
  const helpers = new HelperContainers(engine, nodeID);
  const id = await createContainer(helpers, `verify-${use.workID}`, command, mounts);
  const [pieces, timeout] = [new OutputPieces(), new AbortController()];
  const output = new OutputTail();
  let cancelTimeout = () => {};
  try {
    const socket = await helpers.attach(id);
    await helpers.start(id).catch((error) => {
      socket.destroy();
      throw error;
    });
    cancelTimeout = clock.after(command.TimeoutMilliseconds, () => timeout.abort());
    for await (const chunk of addAbortSignal(timeout.signal, addAbortSignal(use.signal, socket)))
      for (const { payload } of pieces.push(chunk)) output.add(payload);
    const exitCode = await helpers.wait(id);
    if (exitCode !== 0) throw new ShoalError('failed-precondition', `the command exited with code ${exitCode}`);
  } catch (error) {
    if (!timeout.signal.aborted) throw error;
    throw new ShoalError(
      'unavailable',
      `the command exceeded its time limit of ${formatSpan(command.TimeoutMilliseconds)}`,
    );
  } finally {
    cancelTimeout();
    use.onFinding?.({ Output: maskOutput(output.unmasked, secretsInSpec(command.Container)).slice(-output_max) });
    await helpers.remove(id);
  }
}

async function createContainer(
  helpers: HelperContainers,
  name: string,
  command: VerifyCommand,
  Mounts: readonly object[],
): Promise<string> {
  const { Images, Container, MemoryBytes: Memory, NanoCPUs, Pids: PidsLimit } = command;
  const { Command: Entrypoint, Env, User, Groups: GroupAdd, Dir: WorkingDir } = Container!;
  // Labels of the image must not make it pass for a task.
  const Labels = Object.fromEntries(Object.values(labelNames).map((one) => [one, '']));
  const limits = { Memory, PidsLimit, CpuQuota: Math.trunc(NanoCPUs / 1e4) }; // microseconds of each 100 ms
  const isolation = { NetworkMode: 'none', CapDrop: ['MKNOD', 'NET_RAW'], SecurityOpt: ['no-new-privileges'] };
  const HostConfig = { Mounts, GroupAdd, LogConfig: { Type: 'none' }, ...limits, ...isolation };
  for (const Image of Images) {
    const body = { Image, Entrypoint, Env, User, WorkingDir, Labels, Healthcheck: { Test: ['NONE'] }, HostConfig };
    const id = await helpers.create(body, { name }).catch(ignoreStatuses(404));
    if (id) return id;
  }
  throw new ShoalError('not-found', "this node does not have the service's image; pull it there");
}
