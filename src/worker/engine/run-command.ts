import type Docker from 'dockerode';
import { OutputTail } from '../../model/access/mask-output.js';
import { LogFrameDecoder } from '../../model/encoding/log-frames.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { ContainerHook } from '../../model/service/container-options/hooks.js';

/** The result of a command that ran in a container. */
export interface HookResult {
  exitCode: number;
  /** The end of what it wrote, not yet masked. */
  output: string;
}

const frame_bytes_max = 16 * 1024 * 1024;

/** Runs a command in a running container and waits for its end. */
export async function runCommand(
  container: Docker.Container,
  { command, user, workingDir, environment, privileged }: ContainerHook,
  abortSignal: AbortSignal,
): Promise<HookResult> {
  const exec = await container.exec({
    Cmd: command,
    Env: environment,
    User: user,
    WorkingDir: workingDir,
    Privileged: privileged,
    AttachStdout: true,
    AttachStderr: true,
    abortSignal,
  });
  const stream = await exec.start({ Detach: false, Tty: false, abortSignal });
  const malformed = () => new ShoalError('unavailable', 'the engine sent the output of a command in an unknown format');
  const decoder = new LogFrameDecoder(frame_bytes_max, malformed);
  const tail = new OutputTail();
  for await (const chunk of stream) {
    for (const { payload } of decoder.push(chunk as Buffer)) tail.add(payload);
  }
  const { ExitCode, Running } = await exec.inspect({ abortSignal });
  if (Running || ExitCode === null) throw new ShoalError('unavailable', 'the engine lost the connection to a command');
  return { exitCode: ExitCode, output: tail.unmasked.trim() };
}

/** Whether the engine has not started a command because its container is paused. */
export function isRefusedAsPaused(error: unknown): boolean {
  return (error as { statusCode?: unknown }).statusCode === 409 && /is paused/.test(messageOf(error));
}
