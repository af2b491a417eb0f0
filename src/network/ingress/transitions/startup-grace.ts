import type { Clock } from '../../../model/async/clock.js';
import type { AddressFamily } from '../../../model/network/ip.js';
import { acceptMark, markMask } from '../../kernel/identifiers.js';
import { formatMark, type RuleChain } from '../../tools/nft-ruleset.js';
import type { Destinations } from '../dnat-targets.js';
import { dnatSets } from './dnat-sets.js';

/** A server may take this long to listen after its container has started. */
export const startupGrace_ms = 10_000;

/** Destinations that recently came into rotation, whose servers may not listen yet. */
export class StartupGrace {
  private readonly until_ms = new Map<string, number>();

  constructor(private readonly clock: Clock) {}

  /**
   * The destinations change from `before` to `after`. Returns the TCP destinations that are new. After a restart of the daemon all are: any of them may
   * have come while it was away.
   */
  update(before: Destinations, after: Destinations): ReadonlySet<string> {
    const now = this.clock.monotonic();
    for (const destination of after.keys()) {
      if (before.has(destination) || destination.startsWith('udp')) continue;
      this.until_ms.set(destination, now + startupGrace_ms);
    }
    for (const [destination, until_ms] of this.until_ms) {
      if (!after.has(destination) || until_ms <= now) this.until_ms.delete(destination);
    }
    return new Set(this.until_ms.keys());
  }
}

/**
 * A container whose server does not listen yet refuses connections (a reset with sequence number 0 answers a SYN, RFC 9293, 3.10.7.1). For tasks that
 * recently started the refusal is dropped: the client sends its SYN again after a second, and gets the next task, as it would at once in user space.
 * On an overlay network that also holds for proxies that connect to the task's own address: they get the same task, once it listens.
 * These rules exist only while some task has recently started.
 */
export function startupGraceElements(starting: ReadonlySet<string>, family: AddressFamily = 4) {
  const { ports, addresses } = dnatSets(starting, family);
  const chains = new Map<string, RuleChain>();
  if (ports.size + addresses.size > 0) {
    const ours = `ct mark & ${formatMark(markMask)} == ${formatMark(acceptMark)}`;
    const refused = 'ct direction reply tcp flags & (rst | ack) == rst | ack tcp sequence 0';
    chains.set('starting', {
      hook: 'type filter hook prerouting priority -145; policy accept',
      rules:
        family === 6
          ? [`${refused} ct reply ip6 saddr @starting_addresses drop`]
          : [
              `${ours} ${refused} ct reply ip saddr . ct reply proto-src @starting_ports drop`,
              `${refused} ct reply ip saddr @starting_addresses drop`,
            ],
    });
  }
  return { chains, ports, addresses };
}
