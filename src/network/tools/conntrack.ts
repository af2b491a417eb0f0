import { looksLikeIPv6 } from '../../model/network/ip.js';
import { acceptMark, markMask, nodeNumberMask } from '../kernel/identifiers.js';
import type { KernelTools } from './kernel-tools.js';
import type { ReplyTuple } from './netlink.js';
import { formatMark } from './nft-ruleset.js';

/** A connection that Shoal's rules have redirected, as connection tracking lists it. */
export interface TrackedConnection {
  protocol: 'tcp' | 'udp';
  /** The kernel's name of the TCP state: SYN_SENT, ESTABLISHED, TIME_WAIT …; '' for UDP. */
  state: string;
  /** Until the kernel forgets it, unless another packet comes. */
  expiresIn_s: number;
  /** Identifies the connection: addresses and ports as the client sees them, and the node that it came through. */
  key: string;
  /** The address that replies: the task. */
  address: string;
  port: number;
  /** There was no reply yet. */
  isUnanswered: boolean;
  /** Packets of both sides; 0 where the kernel does not count. */
  clientPackets: number;
  serverPackets: number;
  /** Bytes beyond what headers need, by who sent them; both 0 where the kernel does not count. */
  clientPayload_bytes: number;
  serverPayload_bytes: number;
  /** The arguments that select it in `conntrack -D`. */
  selector: readonly string[];
}

const ourMark = `${formatMark(acceptMark)}/${formatMark(markMask)}`;
const balancedHereMark = `${formatMark(acceptMark)}/${formatMark(markMask + nodeNumberMask)}`;

/**
 * The connections to `addresses` that have not ended. The kernel keeps entries for minutes after a connection's end: on a busy node most lines,
 * hundreds of thousands, are about those. `onEnded` gets each of them that this node has balanced. Throws what the tools throw.
 */
export async function listConnections(
  tools: KernelTools,
  addresses: ReadonlySet<string>,
  onEnded?: (tuple: ReplyTuple) => void,
): Promise<TrackedConnection[]> {
  const isWanted = (line: string) => {
    if (!addresses.has(serverAddressOf(line))) return false;
    if (!endedPattern.test(line)) return true;
    if ((Number(lastField(line, 'mark')) & nodeNumberMask) === 0) onEnded?.(replyTupleOf(line));
    return false;
  };
  const all = [...addresses];
  return listByMark(tools, ourMark, isWanted, { ipv4: !all.every(looksLikeIPv6), ipv6: all.some(looksLikeIPv6) });
}

/** Where the connections lead that this node has balanced and that have not ended. Throws what the tools throw. */
export async function listDestinationsInUse(
  tools: KernelTools,
  hasIPv6: boolean,
): Promise<Pick<TrackedConnection, 'protocol' | 'address' | 'port'>[]> {
  const seen = new Set<string>();
  const isWanted = (line: string) => {
    const destination = `${line.slice(0, 3)} ${serverAddressOf(line)} ${lastField(line, 'sport')}`;
    if (seen.has(destination) || endedPattern.test(line)) return false;
    seen.add(destination);
    return true;
  };
  return listByMark(tools, balancedHereMark, isWanted, { ipv4: true, ipv6: hasIPv6 });
}

async function listByMark(
  tools: KernelTools,
  mark: string,
  isWanted: (line: string) => boolean,
  { ipv4, ipv6 }: { ipv4: boolean; ipv6: boolean },
): Promise<TrackedConnection[]> {
  const list = async (family: string[], keep: (line: string) => boolean) =>
    parseConnections(await tools.run('conntrack', ['-L', ...family, '-m', mark], undefined, keep));
  // Without a family, some versions of conntrack list both. `isWanted` must see each connection once.
  const isWantedIPv4 = (line: string) => !looksLikeIPv6(serverAddressOf(line)) && isWanted(line);
  return [...(ipv4 ? await list([], isWantedIPv4) : []), ...(ipv6 ? await list(['-f', 'ipv6'], isWanted) : [])];
}

/** Matches lines of `conntrack -L` about connections that have ended. */
export const endedPattern = /^tcp +\d+ \d+ (?:TIME_WAIT|LAST_ACK|CLOSE) /;

const serverAddressOf = (line: string) => lastField(line, 'src');

const replyTupleOf = (line: string): ReplyTuple => ({
  server: { address: serverAddressOf(line), port: Number(lastField(line, 'sport')) },
  client: { address: lastField(line, 'dst'), port: Number(lastField(line, 'dport')) },
});

/** Of the reply's direction: the first field of that name is the client's. */
function lastField(line: string, name: string): string {
  const from = line.lastIndexOf(` ${name}=`) + name.length + 2;
  return line.slice(from, line.indexOf(' ', from));
}

/** Deletes a tracking entry: the next packet starts a new connection. It is no error if the entry is gone already. */
export async function deleteConnection(tools: KernelTools, { selector, state }: TrackedConnection): Promise<void> {
  // With its state, so that a connection that was established since is left alone.
  await tools.run('conntrack', ['-D', ...selector, ...inState(state)]).catch(() => {}); // it ended meanwhile: conntrack calls that an error
}

/** Deletes all entries with the same destination and state in one call. */
export async function deleteConnections(
  tools: KernelTools,
  { protocol, state, address, port }: TrackedConnection,
): Promise<void> {
  const family = familyWords(address);
  const words = ['-p', protocol, ...inState(state), '-r', address, '--reply-port-src', String(port), '-m', ourMark];
  await tools.run('conntrack', ['-D', ...family, ...words]).catch(() => {}); // as above
}

const familyWords = (address: string) => (looksLikeIPv6(address) ? ['-f', 'ipv6'] : []);

const inState = (state: string) => (state === '' ? [] : ['--state', state]);

/** The lines of `conntrack -L`. */
export function parseConnections(text: string): TrackedConnection[] {
  return text.split('\n').flatMap((line) => parseConnection(line) ?? []);
}

function parseConnection(line: string): TrackedConnection | undefined {
  const protocol = /^(tcp|udp) /.exec(line)?.[1] as TrackedConnection['protocol'] | undefined;
  if (protocol === undefined) return undefined;
  const all = (field: string) => [...line.matchAll(new RegExp(` ${field}=(\\S+)`, 'g'))].map(([, value]) => value!);
  const [sources, targets, from, to] = ['src', 'dst', 'sport', 'dport'].map(all) as [
    string[],
    string[],
    string[],
    string[],
  ];
  if (sources.length !== 2 || from.length !== 2) return undefined;
  const [packets, bytes] = [all('packets').map(Number), all('bytes').map(Number)];
  const head_bytes = header_bytes[protocol] + (looksLikeIPv6(sources[1]!) ? moreOfIPv6_bytes : 0);
  const payload = (at: number) => Math.max(0, (bytes[at] ?? 0) - (packets[at] ?? 0) * head_bytes);
  const zone = all('zone-orig')[0];
  const original = ['-s', sources[0]!, '-d', targets[0]!, '--sport', from[0]!, '--dport', to[0]!];
  return {
    protocol,
    state: /^tcp +\d+ \d+ ([A-Z_0-9]+) /.exec(line)?.[1] ?? '',
    expiresIn_s: Number(/^\w+ +\d+ (\d+) /.exec(line)?.[1] ?? 0),
    key: [protocol, ...original, zone ?? ''].join(' '),
    address: sources[1]!,
    port: Number(from[1]),
    isUnanswered: line.includes('[UNREPLIED]'),
    clientPackets: packets[0] ?? 0,
    serverPackets: packets[1] ?? 0,
    clientPayload_bytes: payload(0),
    serverPayload_bytes: payload(1),
    selector: [
      ...familyWords(sources[1]!),
      '-p',
      protocol,
      ...original,
      ...(zone === undefined ? [] : ['--orig-zone', zone]),
    ],
  };
}

/** Headers of a packet: IP 20, TCP 20 with time stamps 12, or UDP 8. They are rarely much longer. */
const header_bytes = { tcp: 52, udp: 28 };
const moreOfIPv6_bytes = 20;
