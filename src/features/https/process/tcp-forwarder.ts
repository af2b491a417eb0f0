import type { Socket } from 'node:net';
import type { Clock } from '../../../model/async/clock.js';
import { readBuffered } from '../../../model/async/read-buffered.js';
import { restartWindow_ms } from '../../../model/node/restart-window.js';
import type { HttpSettings } from '../../../model/types.js';
import { type SendProbe, sendTcpProbe } from '../../../network/reachability/probe.js';
import { descriptorLimit, limitsFor } from '../../../network/user-space/connection-limit.js';
import { clientKeyOf } from '../proxy/clients/shares.js';
import {
  type ConnectionServer,
  type ProxyConfiguration,
  type ProxyLimitations,
  type ProxyTraffic,
  proxyLimitation,
} from '../proxy/configuration.js';
import { requestNonce } from './nonce-exchange.js';
import { ProxyDialer } from './proxy-dialer.js';
import { signedProxyHeader } from './proxy-header.js';
import { ProxyWatch } from './proxy-watch.js';

export interface TcpForwarderOptions {
  clock: Clock;
  log(message: string): void;
  /** By default what the process's descriptors allow, up to 32,768. */
  connections_max?: number;
  sendProbe?: SendProbe;
}

/** A node that has just stopped being a proxy still gets connections, and passes them on. More would be a circle. */
const hops_max = 2;
/** After the proxy has closed its side, a client has this long to read the rest, whatever it still sends. */
const lingering_ms = 30_000;

/** Passes connections to the same port of a node that is a proxy. Time limits of requests are the proxy's. */
export class TcpForwarder implements ConnectionServer {
  onDrained = () => {};
  #settings: HttpSettings | undefined;
  readonly #dialer: ProxyDialer;
  readonly #watch: ProxyWatch;
  readonly #connections_max: number;
  /** With the address of the proxy; '' while it is chosen. */
  readonly #clients = new Map<Socket, string>();
  readonly #countByClient = new Map<string, number>();
  /** Of former proxies: cancels the end of their connections. */
  readonly #departures = new Map<string, () => void>();
  /** By port: why the last connection reached no proxy. */
  readonly #unreachable = new Map<number, string>();
  readonly #probedPorts = new Set<number>();
  #onEmpty = () => {};

  constructor(private readonly options: TcpForwarderOptions) {
    this.#dialer = new ProxyDialer(options.clock);
    this.#watch = new ProxyWatch({
      clock: options.clock,
      send: options.sendProbe ?? sendTcpProbe,
      onDead: (address) => {
        options.log(`the proxy at ${address} does not respond: the connections that were forwarded to it are reset`);
        this.#dialer.avoid(address);
        this.#resetClientsOf(address);
      },
    });
    this.#connections_max = options.connections_max ?? limitsFor(descriptorLimit()).connections;
  }

  configure({ settings }: Pick<ProxyConfiguration, 'settings'>): void {
    // A proxy's address also changes with node encryption, and connections to the former one go on.
    const departed = (this.#settings?.Proxies ?? []).filter(
      (former) =>
        !settings.Proxies.some(
          ({ NodeID, Address, IsInTunnel = former.IsInTunnel }) =>
            (IsInTunnel && NodeID === former.NodeID) || Address === former.Address,
        ),
    );
    this.#settings = settings;
    const addresses = settings.Proxies.map(({ Address }) => Address);
    for (const address of addresses) {
      this.#departures.get(address)?.();
      this.#departures.delete(address);
    }
    // The watch misses a dead node if a firewall rejects probes in its place. One that retires has ended its connections by then.
    for (const { Address: gone } of departed) {
      const cancel = this.options.clock.after(restartWindow_ms, () => {
        this.#departures.delete(gone);
        this.#resetClientsOf(gone);
      });
      this.#departures.set(gone, cancel);
    }
    this.#dialer.addresses = addresses;
  }

  /** Also tries the failed ports again, so that the limitation ends without a client. */
  limitations(): ProxyLimitations {
    for (const port of this.#unreachable.keys()) {
      if (this.#probedPorts.has(port)) continue;
      this.#probedPorts.add(port);
      this.#dialer.dial(port, (proxy) => {
        this.#probedPorts.delete(port);
        if (proxy !== undefined) this.#unreachable.delete(port);
        proxy?.destroy();
      });
    }
    return { 'http-proxy-unreachable': proxyLimitation([...this.#unreachable.values()]) };
  }

  accept(
    client: Socket,
    { isSecure, clientAddress, hops = 0 }: { isSecure: boolean; clientAddress: string; hops?: number },
  ): void {
    const key = clientKeyOf(clientAddress);
    const refusal = this.#refusal(key, hops);
    if (refusal !== undefined) {
      this.options.log(`closed a connection of ${clientAddress}: ${refusal}`);
      client.destroy();
      return;
    }
    this.#clients.set(client, '');
    this.#count(key, 1);
    const port = isSecure ? this.#settings!.SecurePort : this.#settings!.PlainPort;
    const giveUp = this.#dialer.dial(port, (proxy, address) => {
      this.#unreachable.delete(port);
      if (proxy === undefined) {
        const reason = `no proxy accepts connections at port ${port}; tried: ${this.#dialer.addresses.join(', ') || 'none'}`;
        this.#unreachable.set(port, reason);
        this.options.log(reason);
        client.destroy();
        return;
      }
      this.#clients.set(client, address);
      this.#watch.add(proxy, address, port);
      handshake(client, proxy, (nonce) => {
        const header = signedProxyHeader(clientAddress, hops + 1, this.#settings!.ForwardingKey, nonce);
        proxy.write(Buffer.concat([header, readBuffered(client)]));
        join(client, proxy, this.options.clock);
      });
    });
    client.once('close', () => {
      giveUp();
      this.#clients.delete(client);
      this.#count(key, -1);
      if (this.#clients.size === 0) this.#onEmpty();
    });
  }

  drainingTasks(): readonly string[] {
    return [];
  }

  takeTraffic(): ProxyTraffic {
    return { tasks: [], awaited: [], hosts: [] };
  }

  /** It cannot tell where a request ends, so it leaves the closing to clients and proxies. */
  retire(): Promise<void> {
    return new Promise((resolve) => {
      this.#onEmpty = resolve;
      if (this.#clients.size === 0) resolve();
    });
  }

  /** A client whose response is complete may still read it; `join` ends its connection. */
  #resetClientsOf(address: string): void {
    for (const [client, proxy] of this.#clients) if (proxy === address && client.writable) client.resetAndDestroy();
  }

  #refusal(key: string, hops: number): string | undefined {
    if (hops >= hops_max) return `${hops} nodes have forwarded it, and none was a proxy`;
    const max = this.#connections_max;
    if (this.#clients.size >= max) return `this node forwards ${max} connections, which is its limit`;
    // One address may have many clients behind it, so it is held back only when room is short.
    const isGreedy = this.#clients.size >= max * 0.8 && (this.#countByClient.get(key) ?? 0) >= max * 0.1;
    return isGreedy ? `the last fifth of this node's ${max} connections is for addresses that have few` : undefined;
  }

  #count(key: string, more: number): void {
    const count = (this.#countByClient.get(key) ?? 0) + more;
    if (count === 0) this.#countByClient.delete(key);
    else this.#countByClient.set(key, count);
  }
}

/** Calls `done` once the proxy awaits the PROXY header. If either side leaves first, the other is closed. */
function handshake(client: Socket, proxy: Socket, done: (nonce: Buffer) => void): void {
  const abandon = () => proxy.destroy();
  client.once('close', abandon);
  requestNonce(proxy, (nonce) => {
    client.off('close', abandon);
    if (nonce !== undefined && !client.destroyed) return done(nonce);
    abandon();
    client.destroy();
  });
}

function join(client: Socket, proxy: Socket, clock: Clock): void {
  client.pipe(proxy);
  proxy.pipe(client);
  client.once('close', () => (client.readableEnded && client.writableEnded ? proxy.destroySoon() : proxy.destroy()));
  // The proxy never reads on after it has ended an answer's connection.
  proxy.once('end', () => {
    if (client.destroyed) return;
    const cancel = clock.after(lingering_ms, () => client.destroy());
    client.once('close', cancel);
  });
  proxy.once('close', () => {
    if (proxy.readableEnded) client.resume();
    // A reset, so that an answer that ends with its connection does not look complete.
    else if (!client.destroyed) client.resetAndDestroy();
  });
}
