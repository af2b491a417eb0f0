/**
 * How long a node whose daemon has stopped counts as restarting. Until then its containers, published ports, overlay networks and names stay as
 * they are, managers leave its tasks where they are, and stop no task that the node may still send clients to. Afterwards the managers run its
 * tasks elsewhere, and its kernel takes no new connections (docs/internals/data-path.md#restarts-of-the-daemon).
 *
 * One value for both sides: routes that no manager waits for any more must not be in use. A daemon is back within two seconds on an idle machine,
 * and within ten on one with far too little processor time.
 */
export const restartWindow_ms = 30_000;

/** In place of task ids: the tasks that left rotation before the node's daemon started. Its kernel may have connections to them. */
export const formerTasks = '*';

/** What a daemon that stops with its machine, and so is not back soon, reports in place of an engine's error. Part of the protocol. */
export const machineShutdown = 'the machine is shutting down';
