import type Docker from 'dockerode';
import { stringifyJSON } from '../../model/encoding/exact-json.js';
import { withExactIntegers } from '../../model/encoding/int64.js';
import type { ContainerConfig } from './container.js';
import { dialEngine } from './dial-engine.js';

/** JavaScript rounds this limit to a number that engines reject, so it is sent exactly. */
const int64Max = 2n ** 63n - 1n;

/** The engine's answer; it may lack any field. */
type CreateAnswer = { Id?: unknown; Warnings?: string[] | null } | undefined;

/**
 * Creates a container and resolves with the engine's answer. Used instead of dockerode's call, which serialises 64-bit integers as rounded numbers: the
 * engine would reject `memlock=9223372036854775808`.
 */
export function createContainer(
  docker: Pick<Docker, 'modem'>,
  name: string,
  config: ContainerConfig,
  abortSignal: AbortSignal,
): Promise<CreateAnswer> {
  return dialEngine(docker.modem, {
    path: '/containers/create?',
    method: 'POST',
    options: { _query: { name } },
    file: Buffer.from(stringifyJSON(withExactIntegers(config, int64Max))),
    headers: { 'Content-Type': 'application/json' },
    abortSignal,
  });
}
