/**
 * The codes of `shoal status`, each with how it is reported: `problem`, `notice` or `on request`. A feature adds its own in its problem-codes.ts.
 * The comments become docs/reference/problems.md. Users match the codes in alerts, so a released code never changes.
 */
export interface ProblemCodes {
  // Managers: guide/high-availability.md
  /**
   * The managers have no leader, so the cluster accepts no changes.
   * @fix Start managers until a quorum is running.
   */
  'no-leader': 'problem';
  /**
   * This node cannot reach any manager. Only the node itself reports this problem.
   * @fix Start the managers, or repair the network. Run `shoal doctor` to check the connections. Do not reboot the node or restart its daemon.
   */
  'no-manager': 'problem';
  /**
   * Some managers are unreachable. A further failure may cause the loss of quorum.
   * @fix Start the managers. If a manager is permanently lost, demote it and promote another node.
   */
  'managers-unreachable': 'problem';
  /**
   * The cluster has two managers, so it loses quorum if either fails.
   * @fix Add a third manager with `shoal node promote`.
   */
  'two-managers': 'problem';
  /**
   * The disk of the manager that you queried is full. The manager refuses most changes and does not count towards the quorum.
   * @fix Remove or stop services, run `shoal system prune`, or delete files outside the state directory. The manager recovers automatically.
   */
  'manager-disk-full': 'problem';
  /**
   * The cluster's root certificate expires within 90 days.
   * @fix Run `shoal swarm ca --rotate`.
   */
  'root-certificate-ends': 'problem';
  /**
   * An access token expires within 14 days. Tokens that were created for 14 days or less are not reported. Only administrators see this problem.
   * @fix Create a successor with the suggested command, give it to the token's users, and remove the old token with `shoal token rm`.
   */
  'token-expires': 'problem';
  /**
   * The last scheduled backup of the cluster state failed on the manager that you queried.
   * @fix Fix the reported cause. To back up immediately, run `shoal swarm backup FILE`.
   */
  'backup-failed': 'problem';
  /**
   * The manager that you queried has not backed up the cluster state for two intervals, and for at least an hour.
   * @fix Check the manager's log, and run `shoal swarm backup FILE`.
   */
  'backup-old': 'problem';

  // Nodes: guide/nodes.md
  /**
   * A node is down or disconnected.
   * @fix Check the machine, its network, the Shoal daemon and Docker Engine.
   */
  'node-down': 'problem';
  /**
   * After a restart, nodes have not yet told the manager that you queried which of their tasks still run. No notification is sent.
   * @fix Check again in a few seconds.
   */
  'nodes-unconfirmed': 'problem';
  /**
   * A node has been marked as down repeatedly.
   * @fix Check its network, load and engine. If the machine sometimes stalls, raise `--dispatcher-heartbeat` with `shoal swarm update`.
   */
  'node-flaps': 'problem';
  /**
   * A node's disk is nearly full or read-only. If this is the engine's disk, the node gets no new tasks, but restarts its own unless the disk is read-only.
   * @fix Check the usage with `shoal system df`, and free space with `shoal system prune`. Repair a read-only file system.
   */
  'node-disk-low': 'problem';
  /**
   * A node [lacks a capability](limitations.md) that a service or the cluster relies on.
   * @fix Apply the suggested fix, or accept the limitation with the suggested node label.
   */
  'node-limited': 'problem';
  /**
   * A node's certificate expires within 14 days. For a short-lived certificate, the limit is a sixth of its lifetime.
   * @fix Check the node's log for the reason why renewal fails.
   */
  'node-certificate-ends': 'problem';
  /**
   * Nodes run different versions of Shoal, and `shoal upgrade --all` is not running.
   * @fix Upgrade the remaining nodes.
   */
  'mixed-versions': 'problem';

  // Services and tasks: guide/troubleshooting.md
  /**
   * Tasks cannot be scheduled, have waited two minutes for another service, or are being replaced gradually because most nodes became unreachable
   * together.
   * @fix Follow the advice for the reported [reason](reasons.md): for example, change a constraint or add capacity.
   */
  'tasks-waiting': 'problem';
  /**
   * Services have no running task, because a restart of a machine or engine has interrupted their tasks. No notification is sent.
   * @fix Wait for the new tasks. `shoal service ps NAME` shows their progress.
   */
  'services-interrupted': 'problem';
  /**
   * A replica is missing after a task failed, or tasks failed three times in 15 minutes.
   * @fix Read the task's output with `shoal service logs`, and fix the cause.
   */
  'tasks-failing': 'problem';
  /**
   * A task has failed and will not be restarted, or the service depends on a service that has failed.
   * @fix Fix the cause, then run `shoal service update --force NAME` for the failed service.
   */
  'service-failed': 'problem';
  /**
   * A node keeps retrying a step of a task, such as starting or stopping it.
   * @fix Read the error with `shoal service ps --no-trunc NAME`, and fix the cause on the node.
   */
  'tasks-retrying': 'problem';
  /**
   * A task has made no progress towards running for 10 minutes. The service counts as `waiting`.
   * @fix Run `shoal service ps NAME` to see which step the task is stuck in.
   */
  'replicas-missing': 'problem';
  /**
   * In the last 15 minutes, a step such as a pre-stop hook or an image refresh failed without failing its task.
   * @fix Read the warning with `shoal service ps --no-trunc NAME`.
   */
  'task-warning': 'problem';
  /**
   * A starting task has not passed its health check yet.
   * @fix Wait if the application starts slowly. Otherwise, check the output of the health check.
   */
  'health-check-awaited': 'notice';
  /**
   * A task of a project is not healthy yet, or does not listen yet, and its listen timeout ends within a minute.
   * @fix If it needs more time, as for a migration, raise `--listen-timeout`. That does not replace the task.
   */
  'listen-timeout-near': 'notice';

  // Rolling updates: guide/services.md
  /**
   * During an update, a new task has made no progress for 10 minutes. The old task is still running.
   * @fix Run `shoal service ps NAME` to see which step the task is stuck in.
   */
  'update-stalled': 'problem';
  /**
   * An update or rollback was paused by a failure or by a user.
   * @fix Deploy a working version, run `shoal service rollback NAME`, or resume the update in the dashboard.
   */
  'update-paused': 'problem';
  /**
   * An update was rolled back automatically in the last day.
   * @fix Deploy a working version. Any update clears the problem, including `shoal service update NAME` without flags.
   */
  'update-rolled-back': 'problem';
}

export type ProblemCode = keyof ProblemCodes;

/** Errors that say only that tasks are missing follow those that may be their cause, and have the remedy. */
export const symptomCodes: readonly ProblemCode[] = ['replicas-missing', 'services-interrupted', 'tasks-waiting'];

/** Problems that the leader sees, and sends no notification of. */
export const unnotifiedCodes: readonly ProblemCode[] = [
  'no-leader', // it is about to step down, and could store no message
  'services-interrupted', // it is part of every reboot, and another problem takes its place if the tasks do not start
];
