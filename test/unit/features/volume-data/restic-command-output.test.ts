import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { findSuspicion } from '../../../../src/features/volume-data/backups/suspect-snapshots.js';
import { readCommandOutput } from '../../../../src/features/volume-data/restic/command-output.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { encodeLogFrame, stdoutStream } from '../../../../src/model/encoding/log-frames.js';
import { messageOf } from '../../../../src/model/errors.js';
import type { EngineAccess } from '../../../../src/worker/engine/engine-requests.js';
import { alertWithoutLogs } from '../../../helpers/alert-without-logs.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

const listed = { Id: 'container', Labels: { 'com.docker.swarm.task.id': 'task' } };

/** A command prints so many megabytes. `stallAt`: the one whose writing takes 3 s. It waits 3 s before each if `isSlow`. */
async function read(megabytes: number, { stallAt = 0, isSlow = false, Running = false } = {}): Promise<number> {
  const [clock, socket] = [new ManualClock(), new PassThrough()];
  const engine = {
    request: async (_: string, __: string, path: string) =>
      path === '/containers/json' ? [listed] : { Id: 'exec', Running, ExitCode: 0 },
    hijack: async () => socket,
  } as unknown as EngineAccess;
  let written = 0;
  const write = () => (++written === stallAt ? new Promise<void>((end) => clock.after(3_000, end)) : undefined);
  const { signal } = new AbortController();
  const reading = readCommandOutput(engine, clock, { taskID: 'task', command: ['dump'], secrets: [], signal, write });
  for (let count = 0; count < megabytes; count++) {
    await clock.advance(isSlow || (count > 0 && count === stallAt) ? 3_000 : 0);
    socket.write(encodeLogFrame(stdoutStream, Buffer.alloc(1_000_000)));
  }
  socket.end();
  await reading;
  return written;
}

describe('the output of a backup command', () => {
  it('is whole if the command is slow, or if much has followed a stall of the node', async () => {
    assert.equal(await read(3, { isSlow: true }), 3);
    assert.equal(await read(10, { stallAt: 1 }), 10);
  });

  it('is not trusted if the node has stalled near its end, where the engine drops what it cannot pass on', async () => {
    await assert.rejects(read(10, { stallAt: 8 }), /may be lost/);
  });

  it('is quoted without secrets, and not at all in an alert without logs', async () => {
    for (const ExitCode of [0, 1]) {
      const line = `error: Zq81xLm04vTe ${'.'.repeat(490)}`; // its end begins within the secret
      const frames = [encodeLogFrame(stdoutStream, Buffer.from('data')), encodeLogFrame(2, Buffer.from(line))];
      const engine = {
        request: async (what: string) => (what === 'a list' ? [listed] : { ExitCode }),
        hijack: async () => new PassThrough().end(Buffer.concat(frames)),
      } as unknown as EngineAccess;
      const { signal } = new AbortController();
      const run = { taskID: 'task', command: ['dump'], secrets: ['Zq81xLm04vTe'], signal, write: () => undefined };
      const text = await readCommandOutput(engine, new ManualClock(), run).then(
        (DumpErrors) => findSuspicion(complete('BackupSnapshot', { DumpErrors }), { snapshots: [] }),
        messageOf,
      );
      assert.match(text, /: +\*{8} \.\.\./);
      assert.doesNotMatch(alertWithoutLogs(text), /\*|\.\.\./);
    }
  });

  it('is not whole if it ends while the command runs', async () => {
    await assert.rejects(read(1, { Running: true }), /lost its connection to the engine/);
  });
});
