import type { Clock } from '../../../model/async/clock.js';
import type { AddressFamily } from '../../../model/network/ip.js';
import { acceptMark, markMask } from '../../kernel/identifiers.js';
import { hexOf, payloadAt, payloadHas } from '../../kernel/nft-expressions.js';
import { formatMark, type RuleChain } from '../../tools/nft-ruleset.js';
import type { Destinations } from '../dnat-targets.js';
import { dnatSets } from './dnat-sets.js';

/** How long clients are asked to close after a task left rotation. Connections in use have ended by then, or will not end this way. */
const duration_ms = 60_000;
/** Positions in a response at which headers are matched. Each takes two rules, which only responses of stopping tasks pass. */
const places = { first: 'HTTP/1.1 200'.length, count: 384 };

/** Destinations that recently left rotation, whose clients should close their kept connections. */
export class KeepAliveClose {
  private readonly until_ms = new Map<string, number>();

  constructor(private readonly clock: Clock) {}

  /** The destinations change from `before` to `after`. Returns the TCP destinations whose connections should be closed. */
  update(before: Destinations, after: Destinations): ReadonlySet<string> {
    const now = this.clock.monotonic();
    for (const [destination, { keepsHttpUntouched }] of before) {
      if (keepsHttpUntouched || destination.startsWith('udp')) continue;
      if (!after.has(destination)) this.until_ms.set(destination, now + duration_ms);
    }
    for (const [destination, until_ms] of this.until_ms) {
      // An address that is in use again may be another task's by now.
      if (after.has(destination) || until_ms <= now) this.until_ms.delete(destination);
    }
    return new Set(this.until_ms.keys());
  }
}

/**
 * Has clients close kept HTTP/1 connections to tasks that left rotation, after a response, so that their next request goes to another
 * task. The user-space data plane asks the server to (http-connection-close.ts); nftables cannot insert a
 * header, only overwrite bytes. In a response, `Connection: keep-alive` becomes `Connection: close`. In one without that header but with
 * `Content-Length`, HTTP/1.1 becomes HTTP/1.0, which means the same (RFC 9112, 9.3). All other responses stay as they are: HTTP/1.0 has no
 * chunks. These rules exist only while some task has recently left rotation.
 */
export function keepAliveCloseElements(ending: ReadonlySet<string>, family: AddressFamily = 4) {
  const { ports, addresses } = dnatSets(ending, family);
  const chains = new Map<string, RuleChain>();
  if (ports.size + addresses.size > 0) {
    const answer = `ct mark & ${formatMark(markMask)} == ${formatMark(acceptMark)} meta l4proto tcp ct direction reply`;
    const begins = `${payloadHas(0, 'HTTP/1.1 ')} goto last_answer`;
    chains.set('last_answer', { hook: '', rules: lastAnswerRules });
    chains.set('ending', {
      hook: 'type filter hook prerouting priority -144; policy accept',
      rules:
        family === 6
          ? [`${answer} ct reply ip6 saddr @ending_addresses ${begins}`]
          : [
              `${answer} ct reply ip saddr . ct reply proto-src @ending_ports ${begins}`,
              `${answer} ct reply ip saddr @ending_addresses ${begins}`,
            ],
    });
  }
  return { chains, ports, addresses };
}

/** A header in letters of either case. At most 16 bytes are compared at once. */
function matchText(from_bytes: number, text: string): string {
  const parts: string[] = [];
  for (let done = 0; done < text.length; done += 16) {
    const part = text.slice(done, done + 16);
    const capital = (letter: string) => String.fromCharCode(letter.charCodeAt(0) & 0xdf);
    const mask = part.replace(/[^a-z]/gi, '\xff').replace(/[a-z]/gi, '\xdf');
    const value = part.replace(/[a-z]/gi, capital);
    parts.push(`${payloadAt(from_bytes + done, part.length)} & ${hexOf(mask)} == ${hexOf(value)}`);
  }
  return parts.join(' ');
}

/** Writes from an even offset: checksums are computed over pairs of bytes. */
function setText(from_bytes: number, text: string, before: string): string {
  const all = from_bytes % 2 === 0 ? text : before + text;
  return `${payloadAt(from_bytes + text.length - all.length, all.length)} set ${hexOf(all)} accept`;
}

const everywhere = (rule: (place: number) => string) =>
  Array.from({ length: places.count }, (_, at) => rule(places.first + at));
const [header, kept, length] = ['\r\nconnection: ', 'keep-alive', '\r\ncontent-length'];

const lastAnswerRules: readonly string[] = [
  ...everywhere(
    (place) =>
      `${matchText(place, `${header}${kept}\r\n`)} ${setText(place + header.length, 'close'.padEnd(kept.length), ' ')}`,
  ),
  ...everywhere((place) => `${matchText(place, length)} ${setText('HTTP/1.'.length, '0', '.')}`),
];
