import { readdirSync, readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { childProcesses } from '../src/lab/processes.js';

const ticksPerSecond = 100; // of /proc/PID/stat; sysconf(_SC_CLK_TCK) is 100 on every Linux

/** Processor time that the processes have taken, in seconds; user and system. */
export function processSeconds(processes: readonly { pid?: number | undefined }[]): number {
  return processes.reduce((sum, { pid }) => sum + secondsIn(pid, 11), 0);
}

/** The same of one process, exact rather than in ticks of 10 ms; but without threads that have ended. */
export function threadSeconds(pid: number): number {
  const ran_ns = (thread: string) => Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + ran_ns(thread), 0) / 1e9;
}

/** The same of all children of this process that have ended, with theirs. */
export function endedChildrenSeconds(): number {
  return secondsIn('self', 13);
}

/** What a process and its descendants take. */
export interface ProcessTreeUse {
  /** Processor time since they started, with that of descendants that have ended. */
  seconds: number;
  /** How often it went to sleep; only the process itself, and its main thread. */
  wakeUps: number;
  /** Resident memory, without files that other processes map as well. */
  bytes: number;
  proportional_bytes: number;
}

/** Of a descendant that ends meanwhile, the time counts and the memory does not. */
export function processTreeUse(pid: number): ProcessTreeUse {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const fieldOf = (name: string) => Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(status)?.[1] ?? 0);
  const own = {
    seconds: secondsIn(pid, 11) + secondsIn(pid, 13),
    wakeUps: fieldOf('voluntary_ctxt_switches'),
    bytes: fieldOf('RssAnon') * 1024,
    proportional_bytes: proportionalSet_bytes(pid),
  };
  for (const child of childProcesses(pid)) {
    try {
      const { seconds, bytes, proportional_bytes } = processTreeUse(child);
      own.seconds += seconds;
      own.bytes += bytes;
      own.proportional_bytes += proportional_bytes;
    } catch {} // it has ended
  }
  return own;
}

/** PSS: resident memory, with its share of the files that other processes map as well. */
export function proportionalSet_bytes(pid: number): number {
  return 1024 * Number(/^Pss:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1]);
}

/** Two fields of /proc/PID/stat, user and system time, counted from the process's state. */
function secondsIn(pid: number | 'self' | undefined, field: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ');
  return (Number(fields[field]) + Number(fields[field + 1])) / ticksPerSecond;
}

/** Time of all processors together since the start of the machine, in seconds. */
export function machineSeconds(): { idle: number; busy: number } {
  let idle = 0;
  let busy = 0;
  for (const { times } of cpus()) {
    idle += times.idle / 1000;
    busy += (times.user + times.nice + times.sys + times.irq) / 1000;
  }
  return { idle, busy };
}

/** The process whose command line has all these words, or ends of words. */
export function processWith(words: readonly string[]): number {
  for (const name of readdirSync('/proc').filter((one) => /^\d+$/.test(one))) {
    let given: string[] = [];
    try {
      given = readFileSync(`/proc/${name}/cmdline`, 'utf8').split('\0');
    } catch {} // it has ended
    if (words.every((word) => given.some((one) => one.endsWith(word)))) return Number(name);
  }
  throw new Error(`no process runs with ${words.join(' ')}`);
}
