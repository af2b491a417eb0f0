import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import type { Clock } from '../../model/async/clock.js';
import { Limiter } from '../../model/async/limiter.js';
import { type ControlGroups, controlGroupsOf, cpuTimeFile } from '../usage/cgroup-usage.js';
import { sendCheckRequest } from './check-request.js';
import type { CheckRequest, CheckResponse, PortProbe, ProbedContainer, SocketTable } from './port-probe.js';
import { countSockets, readSocketTable } from './socket-table.js';

/** The programs of gVisor and Kata Containers, whose containers have a network stack of their own. */
const sandbox = /^(\S*\/)?(runsc|containerd-shim-kata)|\/run\/(vc|kata)\//;
/**
 * Reading a table walks the connections of the whole machine. So while the number of sockets stays the same, it is reused for this long, and then until the
 * container runs again: without CPU time it cannot replace a socket.
 */
const reuse_ms = 2_000;
/** Enough for a second SYN. */
const connect_ms = 2_000;

interface TableReading {
  table: SocketTable;
  at_ms: number;
  counts: string;
  cpuFile: string | undefined;
  cpuTime: string | undefined;
}

function readIfVisible(file: string | undefined): string | undefined {
  try {
    return file && readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}

/** Reads /proc/PID/net, which needs no privileges, but the process IDs of the engine's machine. */
export class MachinePortProbe implements PortProbe {
  /** Raft's writes need the other threads of the pool. */
  static readonly #reads = new Limiter(1);
  readonly #recent = new WeakMap<ProbedContainer, TableReading>();

  constructor(
    private readonly clock: Clock,
    private readonly proc = '/proc',
    private readonly cgroupRoot?: string,
  ) {}

  async readSockets(container: ProbedContainer): Promise<SocketTable> {
    const directory = `${this.proc}/${container.pid}`;
    const recent = this.#recent.get(container);
    const cpuFile = recent ? recent.cpuFile : cpuTimeFile(this.#checkProcess(container), container.id, this.cgroupRoot);
    const cpuTime = readIfVisible(cpuFile); // before the table, so that a change during its read shows next time
    const { ipv4, ipv6 } = countSockets(directory);
    const [counts, at_ms] = [`${ipv4} ${ipv6}`, this.clock.monotonic()];
    const hasSlept = cpuTime !== undefined && cpuTime === recent?.cpuTime;
    if (recent?.counts === counts && (hasSlept || at_ms - recent.at_ms < reuse_ms)) return recent.table;
    const table = await MachinePortProbe.#reads.run(() => readSocketTable(directory, { ipv4, ipv6 }));
    this.#recent.set(container, { table, at_ms, counts, cpuFile, cpuTime });
    return table;
  }

  #checkProcess({ id, pid }: ProbedContainer): ControlGroups {
    const groups = controlGroupsOf(pid, this.proc) ?? new Map<string, string>();
    // Without the container's id in a path, it is another process with this number.
    if (![...groups.values()].some((path) => path.includes(id)))
      throw new Error("the daemon does not see the processes of the engine's containers");
    if (sandbox.test(readFileSync(`${this.proc}/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ')))
      throw new Error('a container runs in a sandbox with its own network stack');
    return groups;
  }

  accepts(container: ProbedContainer, port: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const socket = this.#connect(container, port, connect_ms);
      socket.on('connect', () => {
        socket.destroy();
        resolve(true);
      });
      socket.on('error', (error: NodeJS.ErrnoException) =>
        error.code === 'ECONNREFUSED' ? resolve(false) : reject(error),
      );
    });
  }

  async request(
    container: ProbedContainer,
    port: number,
    request: CheckRequest,
    timeout_ms: number,
  ): Promise<CheckResponse> {
    const Host = request.Host || `${container.address}:${port}`;
    return sendCheckRequest(this.#connect(container, port, timeout_ms), { ...request, Host });
  }

  hasHadClients({ pid }: ProbedContainer): boolean | undefined {
    const read = (file: string) => readFileSync(`${this.proc}/${pid}/net/${file}`, 'utf8');
    try {
      const [names, values] = read('snmp')
        .match(/^Tcp:.*/gm)!
        .map((line) => line.split(' '));
      const counter = (name: string) => values![names!.indexOf(name)];
      // If all segments have come over loopback, the client is the container's own health check.
      return counter('PassiveOpens') !== '0' && counter('InSegs') !== /^ *lo: *\d+ +(\d+)/m.exec(read('dev'))?.[1];
    } catch {
      return undefined;
    }
  }

  #connect({ address }: ProbedContainer, port: number, timeout_ms: number): Socket {
    if (address === '') throw new Error('the container has no IPv4 address');
    const socket = connect({ host: address, port }).unref();
    // After a stall of the daemon, what has arrived meanwhile is read first.
    const giveUp = () => setImmediate(() => socket.destroy(new Error(`no response within ${timeout_ms / 1000} s`)));
    return socket.on('close', this.clock.after(timeout_ms, giveUp));
  }
}
