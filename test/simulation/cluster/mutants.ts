import type { Mutant } from '../mutants.js';

// `npm run simulate:mutants -- services`: of what decides which tasks there are and where; files are below src.
export const servicesMutants: readonly Mutant[] = [
  {
    name: 'a service that starts before what it depends on',
    file: 'manager/reconcile/placement/dependencies.js',
    find: 'if (missing === undefined)',
    replace: 'if (true)',
    seed: 30,
  },
  {
    name: 'a service that goes on waiting for what it depends on',
    file: 'manager/controllers/services/reconcile-queue.js',
    find: 'if (names.has(name))',
    replace: 'if (false)',
    unitTest: 'unit/manager/reconcile/placement/dependencies.test.js',
  },
  {
    name: 'a job that completes once too often',
    file: 'manager/reconcile/slots/job.js',
    find: 'completions - started)',
    replace: 'completions - started + 1)',
  },
  {
    name: 'a stop of the engine that counts as the end of its tasks',
    seed: 3,
    file: 'worker/tasks/task-end.js',
    find: "if (cause === 'engine')",
    replace: 'if (false)',
  },
  {
    name: 'restarts that are forgotten with the task history',
    file: 'manager/reconcile/restarts/restart-counts.js',
    find: 'if (isRestart)',
    replace: 'if (isRestart && restarts.length === 0)',
    unitTest: 'unit/manager/reconcile/restarts/restart-counts.test.js',
  },
  {
    name: 'a job that exceeds its concurrent tasks',
    file: 'manager/reconcile/slots/job.js',
    find: 'maxConcurrent - inProgress',
    replace: 'maxConcurrent - inProgress + 1',
  },
  {
    name: 'constraints without effect',
    file: 'scheduler/filters.js',
    find: 'passes: (candidate) => matches(candidate.node),',
    replace: 'passes: () => true,',
  },
  {
    name: 'reservations without effect',
    file: 'scheduler/nodes.js',
    find: 'nanoCPUs <= this.nanoCPUs)',
    replace: 'true)',
  },
  {
    name: 'tasks that stay on nodes without room for them',
    file: 'manager/reconcile/placement/cluster-nodes.js',
    find: 'if (room.hasRoomFor(task))',
    replace: 'if (true)',
  },
  {
    name: 'tasks for nodes that are paused',
    file: 'model/node/availability.js',
    find: "=== 'active';",
    replace: "!== 'drain';",
  },
  {
    name: 'a global job that ignores nodes that join later',
    file: 'manager/controllers/services/reconcile-queue.js',
    find: 'isGlobal(Spec?.Mode)',
    replace: 'Spec?.Mode?.Global',
  },
  {
    name: 'pending tasks that are not reconciled when a node gets room',
    file: 'manager/controllers/services/reconcile-queue.js',
    find: 'if (!freed)',
    replace: 'if (true)',
  },
  {
    name: 'labels that change under running tasks without effect',
    file: 'manager/reconcile/updates/spec-match.js',
    find: 'if (this.#satisfies(this.hasPresentSpec(task) ? this.#template : task.Spec, task))',
    replace: 'if (true)',
  },
  {
    name: 'pending tasks that keep an outdated spec',
    file: 'manager/reconcile/updates/spec-match.js',
    find: "task.NodeID !== '' && ",
    replace: '',
  },
  {
    name: 'an update that never ends',
    file: 'manager/reconcile/updates/rolling-update.js',
    find: '        completeUpdate(reconciler);',
    replace: '        ;',
  },
  {
    name: 'one replica too few after scaling down',
    file: 'manager/reconcile/slots/replicated.js',
    find: 'occupied.length - replicas,',
    replace: 'occupied.length - replicas + (occupied.length > replicas ? 1 : 0),',
  },
  {
    name: 'a service that crowds one node',
    file: 'scheduler/pickers.js',
    find: 'state.runningOn(candidate) * serviceTaskWeight',
    replace: '-state.runningOn(candidate)',
  },
  {
    name: 'drained nodes that keep their tasks',
    file: 'manager/reconcile/placement/cluster-nodes.js',
    find: "=== 'drain' ? 'drained'",
    replace: "=== 'drain' ? 'usable'",
  },
  {
    name: 'an update that takes outdated tasks for current ones',
    file: 'manager/reconcile/updates/rolling-update.js',
    find: 'if (slot.live.some((task) => reconciler.isNew(task)',
    replace: 'if (true || slot.live.some((task) => reconciler.isNew(task)',
  },
  {
    name: 'a completed job task that is restarted',
    file: 'manager/reconcile/slots/replicated.js',
    find: 'slot.live.length > 0 || slot.hasCompleted',
    replace: 'slot.live.length > 0',
    unitTest: 'unit/manager/reconcile/slots/job.test.js',
  },
  {
    name: 'an update that exceeds its parallelism',
    file: 'manager/reconcile/updates/rolling-update.js',
    find: 'policy.parallelism - inProgress',
    replace: 'policy.parallelism - inProgress + 1',
  },
  {
    name: 'an update that ignores stop-first',
    file: 'manager/reconcile/restarts/release-tasks.js',
    find: 'if (!reconciler.startsFirst(slot.runningTask) ||',
    replace: 'if (',
  },
  {
    name: 'tasks that stop before their successor is prepared',
    file: 'manager/reconcile/restarts/release-tasks.js',
    find: 'return isTaskPrepared(task) ||',
    replace: 'return true ||',
  },
  {
    name: 'an update with start-first that waits for room forever',
    file: 'scheduler/group-placement.js',
    find: 'const awaits = this.#expectsRoomFor(request, lowOnDisk);',
    replace: 'const awaits = request.startFirst !== undefined;',
  },
  {
    name: 'a successor that does not wait for its predecessor to stop',
    file: 'manager/reconcile/restarts/release-tasks.js',
    find: 'if (stopping.length > 0)',
    replace: 'if (false)',
  },
  {
    name: 'a rollback with the policy of updates',
    file: 'manager/reconcile/policy.js',
    find: 'rollingBack ? service.Spec?.RollbackConfig :',
    replace: 'false ? service.Spec?.RollbackConfig :',
  },
  {
    name: 'updates that wait for clocks that were ahead',
    file: 'manager/reconcile/time.js',
    find: 'time > now + skew_ms',
    replace: 'false',
  },
  {
    name: 'plans that are delayed by a clock that was set back',
    file: 'manager/controllers/runner.js',
    find: 'now < lastNow - backwardsSlew_ms_max',
    replace: 'false',
  },
  {
    name: 'a successor that does not wait because a clock was ahead',
    file: 'manager/reconcile/restarts/release-tasks.js',
    find: 'if (!isInTheFuture(requestedAt, now))',
    replace: 'if (isInTheFuture(requestedAt, now)) return 0; if (true)',
    unitTest: 'unit/manager/reconcile/restarts/restarts.test.js',
  },
  {
    name: 'a limit of replicas on a node without effect',
    seed: 3,
    file: 'scheduler/filters.js',
    find: 'present < limit',
    replace: 'true',
  },
  {
    name: 'a task that starts where its data is not',
    file: 'scheduler/volume-locations.js',
    find: 'if (ownNode !== undefined)',
    replace: 'if (false)',
  },
  {
    name: 'a service that starts without the volume of another one',
    file: 'scheduler/volume-locations.js',
    find: 'if (others.length > 0 && !isApart)',
    replace: 'if (false)',
    seed: 14,
  },
  {
    name: 'data that is forgotten with the last task that used it',
    file: 'manager/reconcile/reconcile.js',
    find: 'plan.writeVolumeLocations(recordLocations(view, plan.removedTasks));',
    replace: '',
  },
  {
    name: 'a container that starts beside the one before it on their volume',
    file: 'features/overlap-guard/node.js',
    find: 'if (found === undefined)',
    replace: 'if (true)',
  },
  {
    name: 'start-first on a local volume',
    file: 'manager/volumes/overlap.js',
    find: "common === undefined ? ''",
    replace: "true ? ''",
    unitTest: 'unit/manager/reconcile/updates/volume-overlap.test.js',
  },
  {
    name: 'replicas that share a slot',
    file: 'manager/reconcile/slots/replicated.js',
    find: 'if (occupied.has(number))',
    replace: 'if (false)',
  },
  {
    name: 'successors whose start is not noticed',
    file: 'manager/controllers/services/reconcile-queue.js',
    find: 'return awaitingProgress && is === awaited',
    replace: 'return false && is === awaited',
  },
  {
    name: 'removed endpoints that are not published to nodes',
    file: 'network/routes/desired-routes.js',
    find: 'const replaced = new Set(RemovedTaskIDs);',
    replace: 'const replaced = new Set();',
  },
];

/** `npm run simulate:mutants -- upgrades`: of what keeps managers of two versions together. */
export const upgradesMutants: readonly Mutant[] = [
  {
    name: 'a migration that keeps the labels of removed settings',
    file: 'migrations/steps/settings.js',
    find: 'delete Labels[',
    replace: 'void Labels[',
  },
  {
    name: 'a feature level that rises before every manager supports it',
    file: 'manager/controllers/feature-level.js',
    find: 'below.length > 0',
    replace: 'false',
    unitTest: 'unit/manager/controllers/feature-level.test.js',
  },
  {
    name: 'a feature level that rises while a manager is away',
    file: 'manager/controllers/runner.js',
    find: '!supportsLevel(plan.featureLevel)',
    replace: 'false',
    unitTest: 'unit/manager/controllers/runner.test.js',
  },
];

// `npm run simulate:mutants -- schedules`: of what starts services at their planned times.
export const schedulesMutants: readonly Mutant[] = [
  {
    name: 'a planned time that is decided again and again',
    file: 'features/schedules/runs.js',
    find: 'DecidedUntil: PlannedAt || before.DecidedUntil',
    replace: 'DecidedUntil: before.DecidedUntil',
  },
  {
    name: 'a suspended service that runs',
    file: 'features/schedules/controller.js',
    find: 'schedule.isSuspended',
    replace: 'false',
  },
  {
    name: 'planned times that pass while nobody leads',
    file: 'features/schedules/controller.js',
    find: 'schedule.times.latest(decided, now)',
    replace: 'schedule.times.latest(Math.max(decided, now - 1000), now)',
  },
  {
    name: 'a new service that is due for times before it was created',
    file: 'features/schedules/runs.js',
    find: 'DecidedUntil: rfc3339(now)',
    replace: 'DecidedUntil: rfc3339(now - 86_400_000)',
  },
  {
    name: 'a job that runs before it is due',
    file: 'manager/reconcile/slots/scheduled-runs.js',
    find: '(ScheduleStatus?.Iteration ?? 0)',
    replace: '(JobStatus?.JobIteration?.Index ?? 0)',
  },
  {
    name: 'runs that start beside one in progress',
    file: 'features/schedules/controller.js',
    find: "schedule.overlap === 'skip' ? 1 : runs_max",
    replace: 'runs_max',
  },
  {
    name: 'a deadline without effect',
    file: 'features/schedules/controller.js',
    find: 'now - plannedAt > schedule.deadline_ms',
    replace: 'false',
  },
  {
    name: 'a run in progress that is forgotten',
    file: 'features/schedules/runs.js',
    find: "State !== 'running')",
    replace: 'State)',
  },
  {
    name: 'an earlier run that nobody looks after',
    file: 'manager/reconcile/reconcile.js',
    find: 'of overlappingRuns(view, service)',
    replace: 'of []',
  },
  {
    name: 'every run made twice beside the tool that starts them',
    file: 'features/schedules/controller.js',
    find: '!schedule.isOfTool || running === undefined',
    replace: 'true',
  },
];

const rebalancing = 'unit/manager/controllers/rebalancing.test.js';

// `npm run simulate:mutants -- rebalancing`: of what moves tasks to nodes with fewer.
export const rebalancingMutants: readonly Mutant[] = [
  {
    name: 'more tasks at a time than an update replaces',
    file: 'features/rebalancing/choose-moves.js',
    find: 'Math.min(count - tasks.length, updatePolicy.parallelism, spare)',
    replace: 'count - tasks.length',
  },
  {
    name: 'further moves while a service is busy with some',
    file: 'features/rebalancing/choose-moves.js',
    find: 'if (isBusy)',
    replace: 'if (false)',
  },
  {
    name: 'a service that moves in the middle of an update',
    file: 'features/rebalancing/choose-moves.js',
    find: "'updating', 'paused', 'rollback_started', 'rollback_paused'",
    replace: '',
  },
  {
    name: 'the only replica that runs twice',
    file: 'features/rebalancing/choose-moves.js',
    find: 'replicas === 1 &&',
    replace: 'false &&',
  },
  {
    name: 'a host port that changes its node',
    file: 'features/rebalancing/choose-moves.js',
    find: "PublishMode === 'host'",
    replace: 'false',
  },
  {
    name: 'a local volume that stays behind',
    file: 'manager/volumes/service-data.js',
    find: '!isShared && (isWritable',
    replace: "kind !== 'named' && !isShared && (isWritable",
  },
  {
    name: 'a volume of the image that stays behind',
    file: 'manager/volumes/service-data.js',
    find: '!isShared && (isWritable',
    replace: "kind !== 'anonymous' && !isShared && (isWritable",
  },
  {
    name: 'tasks that move back and forth',
    file: 'features/rebalancing/choose-moves.js',
    find: 'target.tasks - 1 < home.tasks',
    replace: 'true',
  },
  {
    name: 'a task that stops before its successor on the new node runs',
    file: 'manager/reconcile/service-reconciler.js',
    find: '!this.service.Spec?.UpdateConfig?.Order',
    replace: 'false',
  },
  {
    name: 'data that stays behind',
    file: 'manager/volumes/service-data.js',
    find: '!isShared && (isWritable',
    replace: "kind !== 'directory' && !isShared && (isWritable",
  },
  {
    name: 'a task that fails on the new node again and again',
    file: 'manager/reconcile/restarts/replace-tasks.js',
    find: 'if (hasFailed ||',
    replace: 'if (',
  },
  {
    name: 'a node that stays empty because the service has preferences',
    file: 'features/rebalancing/choose-moves.js',
    find: 'else if (this.#hasSpread)',
    replace: 'else if (false)',
    unitTest: rebalancing,
  },
];

// `npm run simulate:mutants -- idle`: of what lets the nodes of idle managers do without heartbeats.
export const idleMutants: readonly Mutant[] = [
  {
    name: 'a leader that stays idle while a manager is late',
    seed: 4,
    file: 'manager/dispatcher/sessions/failure-detector.js',
    find: 'options.onManagerLate();',
    replace: ';',
  },
  {
    name: 'silence that counts only from the end of idleness',
    file: 'manager/dispatcher/sessions/raft-liveness.js',
    find: 'silence_ms[nodeID] ?? 0',
    replace: '0',
  },
  {
    name: 'silence that counts only from the loss of the leader',
    file: 'manager/dispatcher/dispatcher.js',
    find: 'recordLeaderLost(lostLeaderSilence_ms)',
    replace: 'recordLeaderLost(0)',
    unitTest: 'system/manager/dispatcher/sessions/heartbeats.test.js',
  },
  {
    name: 'a shorter period that counts before the node has answered',
    file: 'manager/dispatcher/sessions/session.js',
    find: 'Math.max(heartbeat_ms, this.followedHeartbeat_ms)',
    replace: 'Math.max(heartbeat_ms, this.announcedHeartbeat_ms)',
    unitTest: 'system/manager/dispatcher/sessions/heartbeats.test.js',
  },
  {
    name: 'paused heartbeats that are asked for only with the next round',
    file: 'manager/dispatcher/dispatcher.js',
    find: 'this.heartbeats.resume();',
    replace: '',
    unitTest: 'system/manager/dispatcher/sessions/heartbeats.test.js',
  },
  {
    name: 'a node that trusts Raft although its heartbeats get no answer',
    file: 'worker/session/heartbeats.js',
    find: 'this.unanswered_ms ?? now_ms',
    replace: 'now_ms',
  },
  {
    name: 'a node that trusts Raft before its session is open',
    file: 'worker/session/heartbeats.js',
    find: 'this.wasEverAsked ?',
    replace: 'true ?',
    unitTest: 'system/manager/dispatcher/sessions/heartbeats.test.js',
  },
  {
    name: 'heartbeats that never pause',
    file: 'manager/dispatcher/sessions/heartbeat-requests.js',
    find: 'if (session.isPaused)',
    replace: 'if (false)',
  },
];
