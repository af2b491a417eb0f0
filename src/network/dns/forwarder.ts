import { connect } from 'node:net';
import type { Runtime } from '../../model/runtime.js';
import { dnsPort, nameservers_max } from './resolv-conf.js';
import { encodeTcpMessage, TcpMessageReader } from './tcp-messages.js';
import { isAnswerTo, Upstream } from './upstream.js';

/** As Docker, which also waits this long for the node's DNS server. */
const serverTimeout_ms = 4_000;
/** So the later servers cannot wait for their turn: each is asked by this time at the latest. */
const askedBy_ms = [0, 2_000, 3_000];
/** From this time on, the answer of a later server no longer waits for the earlier ones. */
const orderKept_ms = 3_700;
/** How long the list of the node's name servers is cached: queries come in bursts. */
const cacheTtl_ms = 1_000;
/** Limits of pending queries, so that one busy container uses up neither the agent's file descriptors nor the share of the others. */
const pending_max = 4_096;
const pendingPerClient_max = 1_024; // as Docker
/** SERVFAIL and REFUSED, after which Docker tries another server (RFC 1035, 4.1.1). */
const retriableCodes: ReadonlySet<number> = new Set([2, 5]);

export interface ForwarderOptions extends Pick<Runtime, 'clock' | 'random'> {
  /** The node's current name servers. */
  nameservers(): Promise<readonly string[]>;
  /** 53 when left out; tests use another. */
  port?: number;
}

export interface ForwardOptions {
  /** Address of the client. */
  client: string;
  /** Name servers of the client's task; if empty, the node's are used. */
  nameservers: readonly string[];
  /** Our own addresses: forwarding to them would be an endless loop. */
  excluded: ReadonlySet<string>;
  protocol: 'udp' | 'tcp';
}

/** Asks name servers outside the cluster, one after the other. */
export class Forwarder {
  private pendingCount = 0;
  private readonly pendingByClient = new Map<string, number>();
  private readonly upstreams = new Map<string, Upstream>();
  private cachedNameservers: Promise<readonly string[]> | undefined;
  private cacheExpiry_ms = 0;

  constructor(private readonly options: ForwarderOptions) {}

  /** The answer, byte for byte; undefined when no server answered. */
  async forward(
    query: Buffer,
    { client, nameservers, excluded, protocol }: ForwardOptions,
  ): Promise<Buffer | undefined> {
    const pendingOfClient = this.pendingByClient.get(client) ?? 0;
    if (this.pendingCount >= pending_max || pendingOfClient >= pendingPerClient_max) return undefined;
    this.pendingCount += 1;
    this.pendingByClient.set(client, pendingOfClient + 1);
    try {
      const servers = nameservers.length > 0 ? nameservers : await this.systemNameservers();
      return await this.tryServers(
        query,
        servers.filter((server) => !excluded.has(server)).slice(0, nameservers_max),
        protocol,
      );
    } finally {
      this.pendingCount -= 1;
      const left = (this.pendingByClient.get(client) ?? 1) - 1;
      if (left > 0) this.pendingByClient.set(client, left);
      else this.pendingByClient.delete(client);
    }
  }

  private systemNameservers(): Promise<readonly string[]> {
    const now_ms = this.options.clock.monotonic();
    if (this.cachedNameservers === undefined || now_ms >= this.cacheExpiry_ms) {
      this.cachedNameservers = this.options.nameservers();
      this.cacheExpiry_ms = now_ms + cacheTtl_ms;
    }
    return this.cachedNameservers;
  }

  /** The answer of the first server in the order that has one in time. If all fail with an error code, the first such answer. */
  private tryServers(
    query: Buffer,
    servers: readonly string[],
    over: ForwardOptions['protocol'],
  ): Promise<Buffer | undefined> {
    const { clock } = this.options;
    /** By server, of those that were asked; null: it did not answer. */
    const results: (Buffer | null | 'pending')[] = [];
    const cancels: (() => void)[] = [];
    let keepsOrder = true;
    let isDone = false;
    return new Promise((resolve) => {
      const decide = () => {
        if (isDone) return;
        const first = results.find((result) => isFinalAnswer(result) || (keepsOrder && result === 'pending'));
        const isWaiting = results.includes('pending');
        if (isFinalAnswer(first) || (!isWaiting && results.length === servers.length)) {
          isDone = true;
          for (const cancel of cancels) cancel();
          resolve(isFinalAnswer(first) ? first : results.find((result) => Buffer.isBuffer(result)));
        } else if (results.at(-1) !== 'pending') ask(results.length);
      };
      const ask = (at: number) => {
        const server = servers[at];
        if (server === undefined || at !== results.length || results.some(isFinalAnswer)) return;
        results.push('pending');
        void (over === 'udp' ? this.overUDP(query, server) : this.overTCP(query, server)).then((answer) => {
          results[at] = answer ?? null;
          decide();
        });
      };
      for (let at = 1; at < servers.length; at++) cancels.push(clock.after(askedBy_ms[at]!, () => ask(at)));
      const giveUpOrder = () => {
        keepsOrder = false;
        decide();
      };
      if (servers.length > 1) cancels.push(clock.after(orderKept_ms, giveUpOrder));
      decide();
    });
  }

  private overUDP(query: Buffer, server: string): Promise<Buffer | undefined> {
    let upstream = this.upstreams.get(server);
    if (upstream === undefined) {
      for (const [known, { isIdle }] of this.upstreams) if (isIdle) this.upstreams.delete(known);
      const { clock, random } = this.options;
      upstream = new Upstream(server, { clock, random, port: this.port });
      this.upstreams.set(server, upstream);
    }
    return upstream.ask(query, serverTimeout_ms);
  }

  private overTCP(query: Buffer, server: string): Promise<Buffer | undefined> {
    return new Promise((resolve) => {
      const socket = connect(this.port, server);
      const end = (answer?: Buffer) => {
        cancel();
        socket.destroy();
        resolve(answer);
      };
      const cancel = this.options.clock.after(serverTimeout_ms, () => end());
      const frames = new TcpMessageReader();
      socket.on('error', () => end());
      socket.on('close', () => end());
      socket.on('data', (bytes: Buffer) => {
        for (const answer of frames.add(bytes)) {
          const isIts =
            answer.length > 2 && answer.readUInt16BE(0) === query.readUInt16BE(0) && isAnswerTo(query, answer);
          return end(isIts ? answer : undefined);
        }
      });
      socket.write(encodeTcpMessage(query));
    });
  }

  private get port(): number {
    return this.options.port ?? dnsPort;
  }
}

const isFinalAnswer = (result: unknown): result is Buffer =>
  Buffer.isBuffer(result) && !retriableCodes.has(result.readUInt8(3) & 15);
