import type { Clock } from '../../../model/async/clock.js';
import type { AddressFamily } from '../../../model/network/ip.js';
import { hexOf, ourConnections, payloadAt, payloadHas } from '../../kernel/nft-expressions.js';
import type { RuleChain } from '../../tools/nft-ruleset.js';
import { requestBeginnings } from '../../traffic/request-meter.js';
import type { Destinations } from '../dnat-targets.js';
import { dnatSets } from './dnat-sets.js';

/** How long clients are asked to close after a task left rotation. Connections in use have ended by then, or will not end this way. */
const duration_ms = 60_000;
/** Positions at which headers are matched. Each takes three rules, which only the HTTP messages of stopping tasks pass. */
const places = { first: 'HTTP/1.1 200'.length, count: 384 };
/** Before Linux 6.18 no payload expression may begin beyond this byte: kernels refuse it, or drop the offset's high bits. */
const shortOffset_max = 255;
const compared_bytes_max = 16;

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
 * header, only overwrite bytes. `Connection: keep-alive` becomes `Connection: close`: in a response, and in a request, so that the server says it
 * where its own header is out of reach. In a response without that header but with `Content-Length`, HTTP/1.1 becomes HTTP/1.0, which means the same
 * (RFC 9112, 9.3). All other responses stay as they are: HTTP/1.0 has no chunks. These rules exist only while some task has recently left rotation.
 */
export function keepAliveCloseElements(ending: ReadonlySet<string>, family: AddressFamily = 4, hasLongOffsets = false) {
  const { ports, addresses } = dnatSets(ending, family);
  const chains = new Map<string, RuleChain>();
  if (ports.size + addresses.size > 0) {
    const tasks =
      family === 6
        ? ['ct reply ip6 saddr @ending_addresses']
        : ['ct reply ip saddr . ct reply proto-src @ending_ports', 'ct reply ip saddr @ending_addresses'];
    const hooked = (hook: string, direction: string, action: string) => ({
      hook: `type filter hook ${hook} priority -144; policy accept`,
      rules: tasks.map(
        (task) => `${ourConnections(0, 0)} meta l4proto tcp ct direction ${direction} ${task} ${action}`,
      ),
    });
    for (const [name, rules] of Object.entries(hasLongOffsets ? longChains : shortChains))
      chains.set(name, { hook: '', rules });
    chains.set('ending', hooked('prerouting', 'reply', `${payloadHas(0, 'HTTP/1.1 ')} goto last_answer`));
    chains.set('ending_requests', hooked('postrouting', 'original', 'goto last_request'));
  }
  return { chains, ports, addresses };
}

/** A header in letters of either case. */
function matchText(from_bytes: number, text: string): string {
  const parts: string[] = [];
  for (let done = 0; done < text.length; done += compared_bytes_max) {
    const part = text.slice(done, done + compared_bytes_max);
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

/** Matches three bytes of CR LF CR LF, so every second position is enough. Both characters lie between 0x08 and 0x0f. */
const stopAtBody = (place: number) => `${payloadAt(place, 3)} & 0xf8f8f8 == 0x080808 return`;

const [header, kept, length] = ['\r\nconnection: ', 'keep-alive', '\r\ncontent-length'];

function rewritingChains(lastPlace: number): Record<string, readonly string[]> {
  const all = Array.from({ length: lastPlace - places.first + 1 }, (_, at) => places.first + at);
  const inHeaders = (rule: (place: number) => string) =>
    all.flatMap((place) => (place % 2 === 0 ? [stopAtBody(place), rule(place)] : [rule(place)]));
  return {
    close_header: inHeaders(
      (place) =>
        `${matchText(place, `${header}${kept}\r\n`)} ${setText(place + header.length, 'close'.padEnd(kept.length), ' ')}`,
    ),
    last_request: requestBeginnings.map((text) => `${payloadHas(0, text)} goto close_header`),
    last_answer: [
      'jump close_header',
      ...inHeaders((place) => `${matchText(place, length)} ${setText('HTTP/1.'.length, '0', '.')}`),
    ],
  };
}

const shortChains = rewritingChains(shortOffset_max - compared_bytes_max);
const longChains = rewritingChains(places.first + places.count - 1);
