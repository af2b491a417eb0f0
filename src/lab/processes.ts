import { existsSync, readdirSync } from 'node:fs';
import { tryReadFile } from '../model/optional-file.js';

/** Identifies a process by ID and start time, because process IDs are reused. */
export interface ProcessIdentity {
  pid: number;
  startTicks: string;
}

/** Clock ticks since boot at which the process began (proc(5), stat field 22); undefined when it is gone or a zombie. */
function startTicksOf(pid: number, proc = '/proc'): string | undefined {
  const stat = tryReadFile(`${proc}/${pid}/stat`) ?? '';
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' '); // the process name may contain spaces
  return fields[0] === 'Z' ? undefined : fields[19];
}

export function identifyProcess(pid: number, proc = '/proc'): ProcessIdentity | undefined {
  const startTicks = startTicksOf(pid, proc);
  return startTicks === undefined ? undefined : { pid, startTicks };
}

/** The process whose command line has these words in a row. `proc` is the /proc of its process ID namespace. */
export function findProcess(words: readonly string[], proc = '/proc'): ProcessIdentity | undefined {
  const wanted = `\0${words.join('\0')}\0`;
  for (const name of existsSync(proc) ? readdirSync(proc) : []) {
    if (!/^\d+$/.test(name)) continue;
    if (tryReadFile(`${proc}/${name}/cmdline`)?.includes(wanted)) return identifyProcess(Number(name), proc);
  }
  return undefined;
}

export function isProcessAlive(identity: ProcessIdentity | undefined): identity is ProcessIdentity {
  return identity !== undefined && startTicksOf(identity.pid) === identity.startTicks;
}

/** Signals the process unless it has ended. */
export function signalProcess(mark: ProcessIdentity | undefined, name: NodeJS.Signals): void {
  if (!isProcessAlive(mark)) return;
  try {
    process.kill(mark.pid, name);
  } catch {
    // it ended in the meantime
  }
}

export function childProcesses(pid: number): number[] {
  return (tryReadFile(`/proc/${pid}/task/${pid}/children`) ?? '').split(' ').filter(Boolean).map(Number);
}
