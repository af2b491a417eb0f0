import { isIPv6 } from 'node:net';
import type { Clock } from '../../model/async/clock.js';
import type { Metrics } from '../../model/metrics/metrics.js';
import type { Random } from '../../model/random.js';
import type { DescriptorBudget } from './connection-limit.js';
import type { BalancedEndpoint, EndpointSelector } from './endpoint-selector.js';

/** In place of an address to listen at: all addresses of IPv4 and, if the machine has it, of IPv6, with one socket. */
export const bothFamilies = '*';

/** Settings that all published ports of the data plane share. */
export interface PortSettings {
  readonly clock: Clock;
  readonly metrics: Metrics | undefined;
  readonly random: Random;
  readonly budget: DescriptorBudget;
  /** As of a moment ago. */
  machineAddresses(): readonly string[];
  readonly idle_ms: number;
  /** Has `tick` called until it returns false. */
  scheduleTick(): void;
  unreachable(target: BalancedEndpoint, code: string): void;
  /** Something was refused because `what` is used up. */
  limitReached(what: string): void;
}

/** A published port of one protocol that is being listened on. */
export interface PublishedPort {
  readonly selector: EndpointSelector;
  /** Checks timeouts. Returns whether to call it again. */
  tick(now_ms: number): boolean;
  /** Stops listening; resolves once the port is free. Open connections continue, and still need `tick`. */
  stop(): Promise<void>;
  /** Of a port that must know the machine's addresses: takes the present ones. */
  followAddresses?(): void;
  /** Resets all connections or flows. */
  resetAll(): void;
  /** Number of open connections or flows. */
  readonly openCount: number;
}

/** Has `listen` called for each of the addresses, or throws the system's error and stops the port. IPv6 addresses are skipped on a machine without IPv6. */
export async function listenOnAll(
  port: PublishedPort,
  addresses: readonly string[],
  listen: (address: string) => Promise<void>,
): Promise<void> {
  const missing: unknown[] = [];
  try {
    for (const address of addresses) {
      await listen(address).catch((error) => {
        if (!isIPv6(address) || !isUnsupportedFamily(error)) throw error;
        missing.push(error);
      });
    }
    if (missing.length === addresses.length) throw missing.at(-1);
  } catch (error) {
    await port.stop();
    throw error;
  }
}

/** Whether the machine lacks the address or its family: binding `::` on a machine without IPv6 is no conflict. */
export function isUnsupportedFamily(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'EAFNOSUPPORT' || code === 'EADDRNOTAVAIL' || code === 'EPROTONOSUPPORT';
}
