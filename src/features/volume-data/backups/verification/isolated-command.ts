import { addAbortSignal } from 'node:stream';
import type { Clock } from '../../../../model/async/clock.js';
import { ShoalError } from '../../../../model/errors.js';
import type { VerifyCommand } from '../../../../model/types.js';
import { formatSpan } from '../../../../model/units.js';
import { copierLabel, copierNamePrefix } from '../../../../model/volume/copies.js';
import { labelNames } from '../../../../worker/container/labels.js';
import { ignoreStatuses } from '../../../../worker/engine/engine-requests.js';
import { output_max, type RepositoryUse } from '../../machine/backup-machine.js';
import type { EngineCalls } from '../../machine/engine-calls.js';
import { OutputPieces } from '../../machine/output-pieces.js';

type Parts = { nodeID: string; engine: EngineCalls; clock: Clock };

/** As in BackupMachine. A container that outlives its daemon is removed with the copy that it mounts. */
export async function runIsolated(
  parts: Parts,
  use: RepositoryUse,
  command: VerifyCommand,
  mounts: readonly object[],
): Promise<void> {
  const { engine, clock } = parts;
  const id = await createContainer(parts, `${copierNamePrefix}verify-${use.workID}`, command, mounts);
  const [path, pieces, timeout] = [`/containers/${id}`, new OutputPieces(), new AbortController()];
  let [output, cancelTimeout] = [Buffer.alloc(0), () => {}];
  try {
    const socket = await engine.attach(id);
    await engine.request('a start', 'POST', `${path}/start`).catch((error) => {
      socket.destroy();
      throw error;
    });
    cancelTimeout = clock.after(command.TimeoutMilliseconds, () => timeout.abort());
    for await (const chunk of addAbortSignal(timeout.signal, addAbortSignal(use.signal, socket)))
      for (const { payload } of pieces.push(chunk)) output = Buffer.concat([output, payload]).subarray(-output_max);
    const { StatusCode } = await engine.request<{ StatusCode: number }>('a wait', 'POST', `${path}/wait`);
    if (StatusCode !== 0) throw new ShoalError('failed-precondition', `the command exited with code ${StatusCode}`);
  } catch (error) {
    if (!timeout.signal.aborted) throw error;
    throw new ShoalError(
      'unavailable',
      `the command exceeded its time limit of ${formatSpan(command.TimeoutMilliseconds)}`,
    );
  } finally {
    cancelTimeout();
    use.onFinding?.({ Output: output.toString() });
    await engine
      .request('a removal', 'DELETE', path, { query: { force: true, v: true } })
      .catch(ignoreStatuses(404, 409));
  }
}

async function createContainer(
  { engine, nodeID }: Parts,
  name: string,
  command: VerifyCommand,
  Mounts: readonly object[],
): Promise<string> {
  const { Images, Container, MemoryBytes: Memory, NanoCPUs, Pids: PidsLimit } = command;
  const { Command: Entrypoint, Env, User, Groups: GroupAdd, Dir: WorkingDir } = Container!;
  // Labels of the image must not make it pass for a task.
  const Labels = { ...Object.fromEntries(Object.values(labelNames).map((one) => [one, ''])), [copierLabel]: nodeID };
  const limits = { Memory, PidsLimit, CpuQuota: Math.trunc(NanoCPUs / 1e4) }; // microseconds of each 100 ms
  const isolation = { NetworkMode: 'none', CapDrop: ['MKNOD', 'NET_RAW'], SecurityOpt: ['no-new-privileges'] };
  const HostConfig = { Mounts, GroupAdd, LogConfig: { Type: 'none' }, ...limits, ...isolation };
  for (const Image of Images) {
    const body = { Image, Entrypoint, Env, User, WorkingDir, Labels, Healthcheck: { Test: ['NONE'] }, HostConfig };
    const created = await engine
      .request<{ Id: string }>('a create', 'POST', '/containers/create', { query: { name }, body })
      .catch(ignoreStatuses(404));
    if (created) return created.Id;
  }
  throw new ShoalError('not-found', "this node does not have the service's image; pull it there");
}
