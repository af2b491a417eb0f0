import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { connect, type Socket, SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import type { Clock } from '../../model/async/clock.js';
import { Limiter } from '../../model/async/limiter.js';
import { controlGroupsOf } from '../usage/cgroup-usage.js';
import { sendCheckRequest } from './check-request.js';
import type {
  CheckRequest,
  CheckResponse,
  ListeningSocket,
  PortProbe,
  ProbedContainer,
  SocketTable,
} from './port-probe.js';

/** The engine's DNS server, which listens in the namespaces of containers. */
const engineResolver = '127.0.0.11';
/** The programs of gVisor and Kata Containers, whose containers have a network stack of their own. */
const sandbox = /^(\S*\/)?(runsc|containerd-shim-kata)|\/run\/(vc|kata)\//;
/** Reading a table walks the connections of the whole machine, so it is reused for this long while the number of sockets stays the same. */
const reuse_ms = 2_000;
/** Enough for a second SYN. */
const connect_ms = 2_000;

/** Reads /proc/PID/net, which needs no privileges, but the process IDs of the engine's machine. */
export class MachinePortProbe implements PortProbe {
  /** Raft's writes need the other threads of the pool. */
  readonly #reads = new Limiter(1);
  readonly #recent = new WeakMap<ProbedContainer, { counts: string; at_ms: number; table: SocketTable }>();

  constructor(
    private readonly clock: Clock,
    private readonly proc = '/proc',
  ) {}

  async readSockets(container: ProbedContainer): Promise<SocketTable> {
    const directory = `${this.proc}/${container.pid}`;
    const recent = this.#recent.get(container);
    if (recent === undefined) this.#checkProcess(container);
    const { ipv4, ipv6 } = countSockets(directory);
    const [counts, at_ms] = [`${ipv4} ${ipv6}`, this.clock.monotonic()];
    if (recent?.counts === counts && at_ms - recent.at_ms < reuse_ms) return recent.table;
    const table = await this.#reads.run(() => readSocketTable(directory, { ipv4, ipv6 }));
    this.#recent.set(container, { counts, at_ms, table });
    return table;
  }

  #checkProcess({ id, pid }: ProbedContainer): void {
    // Without the container's id in a path, it is another process with this number.
    if (![...(controlGroupsOf(pid, this.proc)?.values() ?? [])].some((path) => path.includes(id)))
      throw new Error("the daemon does not see the processes of the engine's containers");
    if (sandbox.test(readFileSync(`${this.proc}/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ')))
      throw new Error('a container runs in a sandbox with its own network stack');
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
    const read = (file: string) => readFileSync(`${this.proc}/${pid}/net/${file}`, 'latin1');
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

/** `directory`: that of a process in /proc. */
export async function readSocketTable(directory: string, counts = countSockets(directory)): Promise<SocketTable> {
  return [
    ...(counts.ipv4 > 0 ? await readListening(`${directory}/net/tcp`) : []),
    ...(counts.ipv6 > 0 ? await readListening(`${directory}/net/tcp6`) : []),
  ].filter(({ address }) => address !== engineResolver);
}

function countSockets(directory: string): Record<'ipv4' | 'ipv6', number> {
  let text = readFileSync(`${directory}/net/sockstat`, 'latin1');
  try {
    text += readFileSync(`${directory}/net/sockstat6`, 'latin1');
  } catch {} // a kernel without IPv6
  const count = (pattern: RegExp) => Number(pattern.exec(text)?.[1] ?? 0);
  return { ipv4: count(/^TCP: inuse (\d+)/m), ipv6: count(/^TCP6: inuse (\d+)/m) };
}

/** The kernel lists listening sockets (state 0A) first, so the connections of a busy server are not read. */
async function readListening(path: string): Promise<ListeningSocket[]> {
  const file = await open(path);
  try {
    const sockets: ListeningSocket[] = [];
    const buffer = Buffer.allocUnsafe(4096);
    for (let rest = ''; ; ) {
      const { bytesRead } = await file.read(buffer, 0, buffer.length, null);
      if (bytesRead === 0) return sockets;
      const lines = (rest + buffer.toString('latin1', 0, bytesRead)).split('\n');
      rest = lines.pop()!;
      for (const line of lines) {
        const [, address, port, state] = /^ *\d+: (\w+):(\w{4}) \S+ (\w\w) /.exec(line) ?? [];
        if (state === '0A') sockets.push({ address: parseAddress(address!), port: Number.parseInt(port!, 16) });
        else if (state !== undefined) return sockets;
      }
    }
  } finally {
    await file.close();
  }
}

/** `hex`: 32-bit words in the machine's byte order. */
function parseAddress(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  const digits = bytes.toString('hex');
  if (bytes.length === 4 || /^0{20}f{4}/.test(digits)) return bytes.subarray(-4).join('.');
  return `[${new SocketAddress({ address: digits.match(/.{4}/g)!.join(':'), family: 'ipv6' }).address}]`;
}
