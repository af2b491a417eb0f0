import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Clock } from '../../../model/async/clock.js';
import { waitAtMost } from '../../../model/async/pause.js';
import { withTimeLimit } from '../../../model/async/time-limit.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { hostPart } from '../../../model/network/ip.js';
import type { CountedProbes, ProbedPeer, ProbeRun, SentProbes } from '../../../model/types.js';
import { plainTunnel } from '../../../network/kernel/identifiers.js';
import { type ObservedState, observeKernel } from '../../../network/kernel/observed-state.js';
import { runBatch } from '../../../network/overlay/apply-tunnel.js';
import { networkMTU, tunnelMTU } from '../../../network/overlay/mtu.js';
import type { KernelTools } from '../../../network/tools/kernel-tools.js';
import {
  discardPort,
  espProbeCommands,
  parseCountedKeys,
  probeKinds,
  probePayload,
  probeSizes,
  probeTable,
  probeTablePrefix,
} from './probe-packets.js';

/** One probe that arrives is enough, so ordinary packet loss causes no finding. */
const rounds = 5;
const round_ms = 250;
/** The kernel repeats a SYN after one second and after three. */
const connect_ms_max = 4_000;
/** For a manager that never comes back for the counts. */
const run_ms_max = 30_000;
const runs_max = 32;
const tunnelHeaders_bytes = 1500 - tunnelMTU(plainTunnel, 1500);

/** Resolves with '' if the cluster port accepts a connection, else with the error's code. */
export async function probeClusterPort(address: string, clock: Clock): Promise<string> {
  const socket = connect({ host: hostPart(address), port: Number(address.split(':').at(-1)) });
  try {
    await withTimeLimit(clock, connect_ms_max, once(socket, 'connect'));
    return '';
  } catch (error) {
    return error instanceof ShoalError ? 'ETIMEDOUT' : String((error as NodeJS.ErrnoException).code);
  } finally {
    socket.destroy();
  }
}

/** A node's part in the check of paths: it sends probes, and counts those of its peers. */
export class PathProber {
  /** Cancels the expiry of each run, by the name of its table. */
  readonly #runs = new Map<string, () => void>();

  constructor(
    private readonly kernel: KernelTools | { missing: string },
    private readonly clock: Clock,
  ) {}

  get #tools(): KernelTools {
    if ('missing' in this.kernel) throw new ShoalError('not-supported', this.kernel.missing);
    return this.kernel;
  }

  /** Throws `not-supported` on a node that has no tunnels. */
  async startCounting(run: ProbeRun): Promise<void> {
    const [tools, table] = [this.#tools, probeTablePrefix + run.ID];
    if (this.#runs.size >= runs_max) throw new ShoalError('overloaded', 'too many checks are running concurrently');
    this.#runs.set(
      table,
      this.clock.after(run_ms_max, () => void this.#end(table)),
    );
    await tools.run('nft', ['-f', '-'], probeTable(run));
  }

  async finishCounting({ ID }: ProbeRun): Promise<CountedProbes> {
    const table = probeTablePrefix + ID;
    try {
      const listing = await this.#tools.run('nft', ['list', 'table', 'ip', table]);
      return { Arrived: parseCountedKeys(listing, 'arrived'), Accepted: parseCountedKeys(listing, 'accepted') };
    } finally {
      await this.#end(table);
    }
  }

  /** Deletes all tables without a run: also those of a daemon that stopped during one, and those that could not be deleted before. */
  async #end(table: string): Promise<void> {
    this.#runs.get(table)?.();
    this.#runs.delete(table);
    const nft = (...args: string[]) => this.#tools.run('nft', args).catch(() => '');
    for (const name of (await nft('list', 'tables', 'ip')).split(/\s+/)) {
      if (name.startsWith(probeTablePrefix) && !this.#runs.has(name)) await nft('delete', 'table', 'ip', name);
    }
  }

  /** `localAddress`: the source address of this node's tunnels. */
  async send(run: ProbeRun, localAddress: string): Promise<SentProbes> {
    const observed = run.Peers.some(({ Address }) => Address !== '') ? await observeKernel(this.#tools) : undefined;
    const deviceMTU = observed?.mtuOf(localAddress);
    const innerMTU = Math.max(observed?.tunnel?.mtu ?? 0, networkMTU(plainTunnel, deviceMTU));
    const FullSize = Math.min(innerMTU, tunnelMTU(plainTunnel, deviceMTU)) + tunnelHeaders_bytes;
    const toPeer = async (peer: ProbedPeer) => {
      const connecting = probeClusterPort(peer.ClusterAddress, this.clock);
      if (!observed || peer.Address === '')
        return { Number: peer.Number, ConnectError: await connecting, Kinds: [], SendErrors: {} };
      const [outside, inside] = planProbes(peer, observed, FullSize);
      // Each peer has its own sockets: datagrams for a dead neighbour fill the send buffer.
      const [ConnectError, outsideErrors, insideErrors] = await Promise.all([
        connecting,
        withSocket(localAddress, (socket) => this.#sendRounds(socket, run, outside, run.DataPathPort)),
        withSocket(undefined, (socket) => this.#sendRounds(socket, run, inside, discardPort)),
      ]);
      const Kinds = [...outside, ...inside].map(({ kind }) => kind);
      return { Number: peer.Number, ConnectError, Kinds, SendErrors: { ...outsideErrors, ...insideErrors } };
    };
    const Interface = observed?.linkOf(localAddress)?.device ?? '';
    const [Peers, ESPError] = await Promise.all([
      Promise.all(run.Peers.map(toPeer)),
      this.#sendESP(run, localAddress).catch(messageOf),
    ]);
    return { Interface, FullSize, Peers, ESPError };
  }

  /** Resolves with an error of sending, or ''. */
  async #sendESP(run: ProbeRun, localAddress: string): Promise<string> {
    const peers = [
      ...new Set(run.Peers.flatMap(({ Address, EncryptedAddress }) => (Address && EncryptedAddress ? Address : []))),
    ];
    if (peers.length === 0) return '';
    return withSocket(localAddress, async (socket) => {
      const { add, remove } = espProbeCommands(run, socket.address(), peers);
      const { esp: kind } = probeKinds;
      try {
        await runBatch('ip', add, this.#tools);
        const probes = peers.map((to) => ({ kind, to }));
        const errors = await this.#sendRounds(socket, run, probes, discardPort);
        return errors[kind] ?? '';
      } finally {
        await runBatch('ip', remove, this.#tools).catch(() => {}); // what is left expires
      }
    });
  }

  /** Resolves with the errors by kind. */
  async #sendRounds(socket: Socket, run: ProbeRun, probes: readonly Probe[], port: number) {
    const errors: Record<number, string> = {};
    for (let round = 0; round < rounds; round++) {
      for (const { kind, to, size_bytes } of probes) {
        socket.send(probePayload(run, kind, size_bytes), port, to, (error: NodeJS.ErrnoException | null) => {
          if (error) errors[kind] = String(error.code);
        });
      }
      await waitAtMost(this.clock, round_ms, () => {});
    }
    return { ...errors };
  }
}

async function withSocket<T>(address: string | undefined, use: (socket: Socket) => Promise<T>): Promise<T> {
  const socket = createSocket('udp4').on('error', () => {}); // of receiving, which it is not for
  try {
    await once(socket.bind({ address }), 'listening');
    return await use(socket);
  } finally {
    socket.close();
  }
}

interface Probe {
  kind: number;
  to: string;
  size_bytes?: number;
}

/** The probes outside the tunnels, and those inside. Without a route into its tunnel, one of the latter would take the default route. */
function planProbes(peer: ProbedPeer, { routes, encrypted }: ObservedState, full_bytes: number): [Probe[], Probe[]] {
  const { Address: to, TunnelAddress, EncryptedAddress } = peer;
  return [
    [
      { kind: probeKinds.port, to },
      { kind: probeKinds.fullSize, to, size_bytes: full_bytes },
      ...probeSizes.filter((size) => size < full_bytes).map((size) => ({ kind: size, to, size_bytes: size })),
    ],
    [
      ...(routes.has(TunnelAddress) ? [{ kind: probeKinds.tunnel, to: TunnelAddress }] : []),
      ...(encrypted.routes.has(EncryptedAddress) ? [{ kind: probeKinds.encrypted, to: EncryptedAddress }] : []),
    ],
  ];
}
