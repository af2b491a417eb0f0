import type { Socket } from 'node:net';
import type { Clock } from '../../../model/async/clock.js';
import { type AddressBlock, contains, parseIP, unmappedIPv4 } from '../../../model/network/ip.js';
import type { HttpSettings } from '../../../model/types.js';
import { blocksOf } from '../proxy/routing/subnets.js';
import { nonceRequest, sendNonce } from './nonce-exchange.js';
import { type ProxyHeader, parseProxyHeader } from './proxy-header.js';

/** Where a connection comes from. */
export interface ConnectionOrigin {
  isSecure: boolean;
  clientAddress: string;
  /** How many nodes have forwarded it. */
  hops: number;
}

export interface ReceptionOptions {
  /** Gets the socket paused, with the bytes after the header in its buffer. */
  accept(socket: Socket, arrival: ConnectionOrigin): void;
  log(message: string): void;
  clock: Clock;
  /** Connections that have sent nothing yet. One more closes the oldest: a real client sends at once. */
  silent_max?: number;
}

type ReceptionSettings = Pick<HttpSettings, 'ForwardingKey' | 'TrustedProxies' | 'ProxyProtocol' | 'TunnelClients'>;

const firstBytes_ms = 10_000;

/** Reads the first bytes of each connection, to learn the client's address from a PROXY header of a node or of a trusted proxy. */
export class Reception {
  #key: Uint8Array = new Uint8Array();
  #trusted: readonly AddressBlock[] = [];
  /** By tunnel address. Another node's containers count as that node, as they do without node encryption. */
  #nodeAddresses: Readonly<Record<string, string>> = {};
  /** What closes each of them, oldest first. */
  readonly #silent = new Set<() => void>();
  #onEmpty = () => {};

  constructor(private readonly options: ReceptionOptions) {}

  configure({ ForwardingKey, TrustedProxies, ProxyProtocol, TunnelClients }: ReceptionSettings): void {
    this.#nodeAddresses = TunnelClients?.NodeAddresses ?? {};
    this.#key = ForwardingKey;
    this.#trusted = blocksOf(ProxyProtocol?.Subnets ?? TrustedProxies);
  }

  receive(socket: Socket, isSecure: boolean): void {
    const { accept, log, clock, silent_max = 10_000 } = this.options;
    socket.on('error', ignore); // 'close' follows
    const source = unmappedIPv4(socket.remoteAddress ?? '');
    const peer = this.#nodeAddresses[source] ?? source;
    if (peer === '') return void socket.destroy();
    let bytes: Buffer | undefined;
    let nonce: Buffer | undefined;
    const finish = () => {
      cancelTimer();
      socket.off('data', read).off('end', close).off('close', close);
      this.#silent.delete(close);
      if (this.#silent.size === 0) this.#onEmpty();
    };
    const close = () => {
      socket.destroy();
      finish();
    };
    const read = (more: Buffer) => {
      bytes = bytes === undefined ? more : Buffer.concat([bytes, more]);
      if (nonce === undefined && bytes.equals(nonceRequest.subarray(0, bytes.length))) {
        if (bytes.length < nonceRequest.length) return;
        nonce = sendNonce(socket);
        bytes = undefined;
        return;
      }
      const header = parseProxyHeader(bytes, this.#key, nonce);
      if (header === 'incomplete') return;
      const why = this.#refusal(header, peer, nonce !== undefined);
      if (why !== undefined) {
        log(`closed a connection of ${peer}: its PROXY header ${why}`);
        return close();
      }
      const { length = 0, clientAddress = peer, hops = 0 } = typeof header === 'string' ? {} : header;
      socket.pause();
      finish();
      if (length < bytes.length) socket.unshift(bytes.subarray(length));
      accept(socket, { isSecure, clientAddress, hops });
    };
    const cancelTimer = clock.after(firstBytes_ms, close);
    this.#silent.add(close);
    if (this.#silent.size > silent_max) this.#silent.values().next().value!();
    socket.on('data', read).on('end', close).on('close', close).resume();
  }

  /** Resolves once every connection is passed on or closed. */
  whenEmpty(): Promise<void> {
    return new Promise((resolve) => {
      this.#onEmpty = resolve;
      if (this.#silent.size === 0) resolve();
    });
  }

  #refusal(header: ProxyHeader | 'none' | 'invalid', peer: string, hasNonce: boolean): string | undefined {
    if (header === 'invalid') return 'is not valid';
    if (header === 'none') return hasNonce ? 'is missing' : undefined;
    return header.hops > 0 || this.#trusts(peer) ? undefined : 'comes from neither a node nor a trusted proxy';
  }

  #trusts(peer: string): boolean {
    const address = parseIP(peer);
    return address !== undefined && this.#trusted.some((block) => contains(block, address));
  }
}

function ignore(): void {}
