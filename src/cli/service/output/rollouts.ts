import type { Rollout } from '../../../model/status/rollout.js';
import type { Client } from '../../base/client/client.js';

/** How long a command waits for a node: one that is restarted, or added. */
export const nodeWait_ms = 30_000;

type Selection = { service: string } | { stack: string; deployment?: number | undefined };

/** How far the daemon says that a service has come, or each service of a stack. */
export function getRollouts(client: Client, query: Selection): Promise<Rollout[]> {
  return client.get<Rollout[]>('/shoal/rollouts', { query });
}
