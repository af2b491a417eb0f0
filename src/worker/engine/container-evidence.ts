import { buffer } from 'node:stream/consumers';
import type Docker from 'dockerode';
import { errorStream, LogFrameDecoder } from '../../model/encoding/log-frames.js';
import { outputLines_max } from '../../model/task/task-output.js';
import type { Platform } from '../../model/types.js';
import { dialEngine } from './dial-engine.js';

/** What an engine knows about why a container does not work. */
export interface ContainerEvidence {
  /** The kernel has killed one of its processes, not necessarily the first. */
  wasOutOfMemory: boolean;
  /** The last health check, if it has failed. */
  failedCheck?: { exitCode: number; output: string; command?: string | undefined } | undefined;
  /** The end of its log; empty if that cannot be read. */
  log: string;
  imagePlatform?: Platform | undefined;
}

/** Throws what dockerode throws. */
export async function readContainerEvidence(
  docker: Pick<Docker, 'getContainer' | 'getImage' | 'modem'>,
  id: string,
  abortSignal: AbortSignal,
  since_ms = 0,
): Promise<ContainerEvidence> {
  // The log comes first: the engine may learn of a lack of memory just after the exit.
  const log = await readLogTail(docker.modem, id, since_ms, abortSignal).catch(() => Buffer.alloc(0));
  const { State, Config, Image } = await docker.getContainer(id).inspect({ abortSignal });
  const image = await docker
    .getImage(Image)
    .inspect({ abortSignal } as Docker.ImageInspectOptions)
    .catch(() => undefined);
  const check = State.Health?.Log?.at(-1);
  const command = Config.Healthcheck?.Test?.slice(1).join(' ');
  return {
    wasOutOfMemory: State.OOMKilled,
    failedCheck: check?.ExitCode
      ? { exitCode: check.ExitCode, output: withoutCutWord(check.Output), command }
      : undefined,
    log: (Config.Tty ? log : withoutFrames(log)).toString('utf8'),
    imagePlatform: image && { OS: image.Os, Architecture: image.Architecture },
  };
}

/** The engine cuts a check's output after 4096 bytes, perhaps within a secret. */
const withoutCutWord = (output: string) =>
  Buffer.byteLength(output) > 4096 ? output.replace(/(?<!\S)\S*$/, '…') : output;

/** As a stream, because dockerode would parse a log that looks like JSON. An engine splits lines at 16 KiB, which limits the size. */
async function readLogTail(
  modem: Docker['modem'],
  id: string,
  since_ms: number,
  abortSignal: AbortSignal,
): Promise<Buffer> {
  const options = { stdout: true, stderr: true, tail: outputLines_max, since: (since_ms / 1000).toFixed(3) };
  const request = { method: 'GET', path: `/containers/${id}/logs?`, options, isStream: true, abortSignal };
  return buffer(await dialEngine<NodeJS.ReadableStream>(modem, request));
}

function withoutFrames(log: Buffer): Buffer {
  const decoder = new LogFrameDecoder(log.length, () => new Error('the engine sent a malformed log stream'));
  return Buffer.concat(
    [...decoder.push(log)].flatMap(({ stream, payload }) => (stream === errorStream ? [] : [payload])),
  );
}
