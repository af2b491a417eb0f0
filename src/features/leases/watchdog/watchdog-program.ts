import { killContainers } from './container-processes.js';
import { bootTime_ms, GuardFiles } from './guard-files.js';

// A program of its own, which a daemon starts and which outlives it: it kills the containers whose leases have run out. It needs neither the daemon,
// nor the engine, the network or a disk.

const look_ms = 200;
/** A daemon that returns finds by the guard why the container has ended. */
const keep_ms = 10 * 60_000;
/** The next task may be on its way. */
const idle_ms_max = 10_000;

const files = new GuardFiles(process.argv[2]!);
let needed_ms = bootTime_ms();
/** The containers that had a guard at the last look, by their tasks. */
let guarded = new Map<string, string>();

/** Kills the containers whose deadline is not after `time_ms`. Returns how many guards there are. */
function enforce(time_ms: number): number {
  // A listing may miss a file that is being replaced.
  const guards = [...new Set([...files.tasks(), ...guarded.keys()])].flatMap((taskID) => {
    const guard = files.read(taskID);
    return guard === undefined ? [] : { taskID, ...guard };
  });
  const before = guarded;
  guarded = new Map(guards.map(({ taskID, containerID }) => [taskID, containerID]));
  // A daemon removes a guard only when no process is left. If another has removed it, nothing else would end that container.
  killContainers([...before].flatMap(([taskID, containerID]) => (guarded.has(taskID) ? [] : containerID)));
  const ended = guards.filter(({ deadline_ms }) => deadline_ms <= time_ms);
  for (const { taskID } of ended) files.removePermit(taskID); // first: what starts after the kill must fail
  if (killContainers(ended.map(({ containerID }) => containerID))) return guards.length;
  for (const { taskID, deadline_ms } of ended) if (deadline_ms + keep_ms < bootTime_ms()) files.remove(taskID);
  return guards.length;
}

function look(): void {
  const now_ms = bootTime_ms();
  if (enforce(now_ms) > 0) needed_ms = now_ms;
  if ((files.watcher ?? process.pid) !== process.pid) process.exit();
  if (now_ms - needed_ms > idle_ms_max) {
    files.resign();
    if (files.tasks().length === 0) process.exit(); // a daemon that adds a guard from now on finds no watchdog, and starts one
  }
  files.recordWatching();
}

function lookSafely(): void {
  try {
    look();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') return;
    killContainers([...guarded.values()]); // the directory was removed
    process.exit();
  }
}

// Not "shoal" or "node": whoever kills daemons by their name does not mean this.
process.title = 'lease-watchdog';
// Told to stop, as by a service manager that ends all processes of a unit, it leaves nothing behind unguarded.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) {
  process.on(signal, () => {
    enforce(Number.POSITIVE_INFINITY);
    process.exit();
  });
}
process.on('SIGUSR1', () => {}); // Node would open a debugger
lookSafely();
setInterval(lookSafely, look_ms);
