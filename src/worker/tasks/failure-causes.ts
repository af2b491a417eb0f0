import { isPlatform } from '../../model/node/platforms.js';
import { type Explanation, explained, hasReason, reason } from '../../model/reasons/reasons.js';
import type { Platform, TaskStatus } from '../../model/types.js';
import type { ContainerEvidence } from '../engine/container-evidence.js';

/** Engines and runtimes have no error codes, only these words. */
const engineErrors = [
  ['bind-source-missing', /bind source path does not exist/],
  ['mount-failed', /error (?:while )?mounting|failed to mount local volume/],
  ['user-missing', /unable to find (?:user|group)/],
  ['command-missing', /\bexec:? .*(?:executable file not found|no such file or directory)|no command specified/i],
  ['command-not-executable', /\bexec:? .*(?:permission denied|is a directory)|exec format error/i],
] as const;

/** If runc or the init process cannot execute the command, the start succeeds, and their error is the whole log. */
const execFailure = /^(?:standard_init_linux\S+ |\[FATAL tini \(\d+\)\] )?exec .{1,1000}\s*$/;

/** The cause behind a failed task's own reason, if there is evidence of one. An exit code is none. The text is empty if the task's error says it. */
export function findCause(
  status: TaskStatus,
  evidence: ContainerEvidence | undefined,
  nodePlatform: Platform | null,
): Explanation | undefined {
  const { wasOutOfMemory, log = '', imagePlatform } = evidence ?? {};
  if (wasOutOfMemory) return explained('out of memory', reason('out-of-memory', {}));
  const isRefused = hasReason(status, 'create-failed', 'start-failed');
  const error = isRefused ? status.Err : (execFailure.exec(log)?.[0] ?? '');
  // Another platform alone proves nothing: the node may have an emulator.
  if (/exec format error/i.test(error) && imagePlatform && !isPlatform(nodePlatform, imagePlatform)) {
    const platform = `${imagePlatform.OS}/${imagePlatform.Architecture}`;
    const text = `the image is for ${platform}, but the node is ${nodePlatform?.OS}/${nodePlatform?.Architecture}`;
    return explained(text, reason('wrong-platform', { platform }));
  }
  const [code] = engineErrors.find(([, words]) => words.test(error)) ?? [];
  return code && explained(isRefused ? '' : 'cannot execute its command', reason(code, {}));
}
