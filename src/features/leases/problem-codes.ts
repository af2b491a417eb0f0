export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Leases: guide/failover.md
    /**
     * A task of a service with `shoal.at-most-one` is waiting for its lease.
     * @fix Follow the advice for the reported [reason](reasons.md).
     */
    'lease-awaited': 'problem';
    /**
     * A task was started before its service got `shoal.at-most-one`, so the service may run twice.
     * @fix If the task's node is down, start it or power it off. Otherwise, run `shoal service restart NAME`.
     */
    'lease-missing': 'problem';
    /**
     * A task with a lease does not stop, so its replacement cannot start.
     * @fix Look for hanging storage on the node. Restart its engine or reboot the machine.
     */
    'task-stuck': 'problem';
  }
}
