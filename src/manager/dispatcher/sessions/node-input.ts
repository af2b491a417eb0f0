import { type Clock, timestamp } from '../../../model/async/clock.js';
import { encode } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { httpTargetsOf } from '../../../model/service/http-backends.js';
import { lastLinesOf } from '../../../model/task/task-output.js';
import { stateOrder } from '../../../model/task/task-states.js';
import type { Hello, Node, NodeDescription, NodeHttp, Task, TaskStatus, VolumeReport } from '../../../model/types.js';
import { withinReportLimits } from '../../../model/volume/report-limits.js';
import { validateNodeAddresses, validateTaskAddresses } from './node-address-validation.js';

// What nodes send is replicated to every manager and stored. The limits are far above anything that a correct node sends.
const description_bytes_max = 256 * 1024;
const status_bytes_max = 16 * 1024;
/** In addition, for each port of the task: its address has two IP addresses. */
const statusOfPort_bytes_max = 128;
const textLength_max = 1_024;

const time = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?Z$/;

/** A node's Hello, checked and safe to store. `ownAddress`: of this manager. Throws `invalid-argument` naming the field. */
export function validateHello(received: Hello, ownAddress: string): Hello {
  const { Description } = received;
  validateNodeAddresses(received, ownAddress);
  return { ...received, Description: Description && validateDescription(Description, 'Hello.Description') };
}

/** A node description, safe to store. Throws `invalid-argument` naming the `field` when it is too large. */
export function validateDescription(received: NodeDescription, field: string): NodeDescription {
  const size = encode('NodeDescription', received).length;
  if (size > description_bytes_max) {
    throw new ShoalError(
      'invalid-argument',
      `${field}: ${size} bytes are above the limit of ${description_bytes_max} bytes`,
    );
  }
  return {
    ...replaceControlCharacters(received, controls),
    TLSInfo: replaceControlCharacters(received.TLSInfo, controlsInText),
    Http: received.Http ? validateEntrance(received.Http) : null,
    // A code becomes part of a command that `shoal status` suggests.
    Limitations: replaceControlCharacters(received.Limitations, controls).filter(({ Code }) =>
      /^[a-z\d-]{1,64}$/.test(Code),
    ),
  };
}

/** Other nodes forward clients by it, and `shoal status` prints it. */
function validateEntrance(received: NodeHttp): NodeHttp | null {
  if (received.Role !== 'proxy' && received.Role !== 'forward') return null;
  return {
    ...received,
    Ports: [...new Set(received.Ports)].filter((port) => port > 0 && port < 65_536).slice(0, 2),
    Problem: replaceControlCharacters(truncate(received.Problem), controls),
    ChallengeTokens: received.ChallengeTokens.filter((token) => /^[\w-]{1,256}$/.test(token)),
  };
}

/** A node's report of its volumes, safe to store. */
export function validateVolumeReport(received: VolumeReport): VolumeReport {
  const all = replaceControlCharacters(received.Volumes, controls).filter(({ Name }) => Name !== '');
  const Volumes = withinReportLimits([...new Map(all.map((volume) => [volume.Name, volume])).values()]);
  return { ...received, Volumes, IsIncomplete: received.IsIncomplete || Volumes.length < received.Volumes.length };
}

// Clients print these texts, and terminals act on control characters.
const controls = /[\x00-\x1f\x7f-\x9f]/g;
const controlsInText = /[\x00-\x08\x0b-\x1f\x7f-\x9f]/g; // tabs and line ends may be in it

/** Replaces control characters by blanks in every string of the value. */
function replaceControlCharacters<T>(value: T, unwanted: RegExp): T {
  if (typeof value === 'string') return value.replace(unwanted, ' ') as T;
  if (Array.isArray(value)) return value.map((item) => replaceControlCharacters(item, unwanted)) as T;
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [
      replaceControlCharacters(key, unwanted),
      replaceControlCharacters(item, unwanted),
    ]),
  ) as T;
}

export function truncate(text: string): string {
  const kept = text.length <= textLength_max ? text : `${text.slice(0, textLength_max)}…`;
  return replaceControlCharacters(kept, controlsInText);
}

/** A task's status, safe to store, and its encoded size; undefined when it is invalid. */
export function validateStatus(
  received: TaskStatus | null,
  task: Task,
  node: Node,
  clock: Clock,
): { status: TaskStatus; size_bytes: number } | undefined {
  if (received === null || stateOrder(received.State) < 0) return undefined;
  const status = {
    ...received,
    Timestamp: time.test(received.Timestamp) ? received.Timestamp : timestamp(clock),
    Message: truncate(received.Message),
    Err: truncate(received.Err),
    ...(received.Warning && { Warning: truncate(received.Warning) }),
    ...(received.Output && {
      Output: {
        Log: lastLinesOf(received.Output.Log.join('\n')),
        HealthCheck: lastLinesOf(received.Output.HealthCheck.join('\n')),
      },
    }),
    Reasons: replaceControlCharacters(received.Reasons, controls),
    Addresses: validateTaskAddresses(received.Addresses, task, node.Status?.Addr ?? ''),
    AppliedBy: node.ID,
    AppliedAt: '', // set by the store
    RunningAt: '',
    ...(received.ReadyAt && { ReadyAt: undefined }),
    ...(received.LocalRestarts && { LocalRestarts: replaceControlCharacters(received.LocalRestarts, controls) }),
    ...(received.Listening && { Listening: replaceControlCharacters(received.Listening, controls) }),
  };
  const size_bytes = encode('TaskStatus', status).length;
  const ports = (task.Spec?.EndpointPorts.length ?? 0) + httpTargetsOf(task).length;
  return size_bytes <= status_bytes_max + ports * statusOfPort_bytes_max ? { status, size_bytes } : undefined;
}
