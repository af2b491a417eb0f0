import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { readCommandOutput } from '../../../../src/features/volume-data/restic/command-output.js';
import { encodeLogFrame, stdoutStream } from '../../../../src/model/encoding/log-frames.js';
import type { EngineAccess } from '../../../../src/worker/engine/engine-requests.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

/** A command prints so many megabytes. `stallAt`: the one whose writing takes 3 s. It waits 3 s before each if `isSlow`. */
async function read(megabytes: number, { stallAt = 0, isSlow = false, Running = false } = {}): Promise<number> {
  const [clock, socket] = [new ManualClock(), new PassThrough()];
  const engine = {
    request: async (_: string, __: string, path: string) =>
      path === '/containers/json' ? [{ Id: 'container' }] : { Id: 'exec', Running, ExitCode: 0 },
    hijack: async () => socket,
  } as unknown as EngineAccess;
  let written = 0;
  const write = () => (++written === stallAt ? new Promise<void>((end) => clock.after(3_000, end)) : undefined);
  const { signal } = new AbortController();
  const reading = readCommandOutput(engine, clock, { taskID: 'task', command: ['dump'], signal, write });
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

  it('is not whole if it ends while the command runs', async () => {
    await assert.rejects(read(1, { Running: true }), /lost its connection to the engine/);
  });
});
