import type { Socket } from 'node:net';
import type { Clock } from '../../../model/async/clock.js';
import { defaultClusterPort } from '../../../model/node/cluster-port.js';
import { peerProbePort } from '../../../network/kernel/identifiers.js';
import { checkPeer, type SendProbe } from '../../../network/reachability/probe.js';

export interface ProxyWatchOptions {
  clock: Clock;
  send: SendProbe;
  onDead(address: string): void;
}

/** With two checks of 1.5 s, a proxy is dead 4 s after its last sign of life. */
const silence_ms = 1_000;
/**
 * One for each check, whose witness is the proxy's own port. The first is closed, so that the kernel responds and no process wakes up. The second is
 * open in firewalls, and responds while an overloaded proxy's accept queue is full.
 */
const probedPorts = [peerProbePort.plain, defaultClusterPort];
/** What libuv reads at once. Such a chunk may have waited in the kernel for a slow client, so it is no sign of life. */
const fullRead_bytes = 64 * 1024;

interface WatchedProxy {
  host: string;
  port: number;
  connections: number;
  heardAt_ms: number;
  cancel(): void;
}

/** Finds proxies whose machine is gone, without managers. It probes only those that have connections from this node, while all of these are silent. */
export class ProxyWatch {
  readonly #proxies = new Map<string, WatchedProxy>();

  constructor(private readonly options: ProxyWatchOptions) {}

  /** Watches the proxy until `socket` closes. The caller must begin to read from it in the same turn. */
  add(socket: Socket, host: string, port: number): void {
    const { clock } = this.options;
    const proxy = this.#proxies.getOrInsert(host, { host, port, connections: 0, heardAt_ms: 0, cancel() {} });
    proxy.heardAt_ms = clock.monotonic();
    if (proxy.connections++ === 0) this.#awaitSilence(proxy);
    socket.on('data', ({ length }) => {
      if (length < fullRead_bytes) proxy.heardAt_ms = clock.monotonic();
    });
    socket.once('close', () => {
      if (--proxy.connections > 0) return;
      proxy.cancel();
      this.#proxies.delete(host);
    });
  }

  #awaitSilence(proxy: WatchedProxy): void {
    const { clock } = this.options;
    const left_ms = proxy.heardAt_ms + silence_ms - clock.monotonic();
    if (left_ms > 0) proxy.cancel = clock.after(left_ms, () => this.#awaitSilence(proxy));
    else this.#check(proxy, 0);
  }

  #check(proxy: WatchedProxy, step: number): void {
    const { host, port, heardAt_ms } = proxy;
    const targets = { probe: { host, port: probedPorts[step]! }, witness: { host, port } };
    proxy.cancel = checkPeer(targets, this.options, (result) => {
      if (result === 'silent') {
        if (proxy.heardAt_ms !== heardAt_ms) return this.#awaitSilence(proxy);
        if (step + 1 < probedPorts.length) return this.#check(proxy, step + 1);
        this.options.onDead(host);
      }
      proxy.heardAt_ms = this.options.clock.monotonic();
      this.#awaitSilence(proxy);
    });
  }
}
