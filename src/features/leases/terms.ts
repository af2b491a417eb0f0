import { restartWindow_ms } from '../../model/node/restart-window.js';
import type { Task } from '../../model/types.js';

// Why two tasks never run in one slot:
//
// 1. A slot has one `Lease` in the store, and a node starts a task only with a grant of it (node.ts).
// 2. A manager grants it only from a state that a majority has confirmed after the request, and not once it is revoked (grants.ts).
// 3. The node counts from when it asked. At the end its watchdog kills the container, and keeps it from starting (watchdog/).
// 4. The lease goes when its node has seen the container's processes gone, or when a leader has seen it revoked for all its duration (controller.ts).
//
// None of this depends on what is planned for tasks, or on the time of day.

export const leaseIDOf = ({ ServiceName, Slot }: Task): string => `${ServiceName}.${Slot}`;

/** What a node takes before its daemon restarts. */
export const extendedLease_ms = (lease_ms: number): number => lease_ms + restartWindow_ms;

/** An engine that has not stopped a container so long after its grace period is taken to hang. */
export const stopMargin_ms = 15_000;

/** How long the leader waits after a revocation: longer than the lease, for clocks of different pace, and for a watchdog that is late. */
export const revocationWait_ms = (lease_ms: number): number => lease_ms * 1.05 + 3_000;
