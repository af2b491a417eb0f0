import { hostPart } from '../../../model/network/ip.js';
import { sendsEncrypted } from '../../../model/network/node-encryption.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import { encryptedPort } from '../../../network/encryption/encrypting-peers.js';
import { type DoctorResults, type NewFinding, pathChecks } from '../results.js';
import type { NodePair, ProbedNode } from './measure-paths.js';
import { probeKey, probeKinds, probeSizes, unknownSource } from './probe-packets.js';

/** Linux removes all IPv6 addresses from an interface with a smaller MTU. */
const ipv6MTU_min = 1280;

/** What is wrong with one path. Equal faults at one node become one finding. */
interface Fault extends Omit<NewFinding, 'Message'> {
  traffic: string;
  /** The end at which to fix it. Left out: the end with more such faults. */
  at?: ProbedNode;
  /** What to look for in the receiver's firewall. */
  port?: string;
  /** Of a note: why the check does not fail. */
  detail?: string;
}
type Outcome = Fault | { state: 'ok' | 'unknown' | 'skipped'; reason?: string };

/** Adds the checks of each path. Without `usesEncryption`, blocked ESP is only a note. */
export function judgePaths(results: DoctorResults, pairs: readonly NodePair[], usesEncryption: boolean): void {
  const judges = {
    'cluster-port': judgeClusterPort,
    tunnel: judgeTunnel,
    'encrypted-tunnel': (pair: NodePair) => judgeEncryptedTunnel(pair, usesEncryption),
    mtu: judgeMTU,
  };
  for (const name of pathChecks) {
    const faults: { from: ProbedNode; to: ProbedNode; fault: Fault }[] = [];
    for (const [from, to] of pairs) {
      const outcome = judges[name]([from, to]);
      if ('state' in outcome) results.addCheck(name, outcome.state, to.name, outcome.reason, from.name);
      else {
        faults.push({ from, to, fault: outcome });
        const { detail = '' } = outcome;
        results.addCheck(name, detail ? 'skipped' : 'failed', to.name, detail, from.name);
      }
    }
    const count = (end: 'from' | 'to', node: ProbedNode) => faults.filter((one) => one[end] === node).length;
    const endOf = ({ from, to, fault }: (typeof faults)[number]) =>
      fault.at ?? (count('from', from) > count('to', to) ? from : to);
    const groups = Map.groupBy(faults, (one) =>
      [endOf(one).name, endOf(one) === one.to, one.fault.traffic, one.fault.Cause].join(),
    );
    for (const group of groups.values()) {
      const { traffic, at: _, detail: _detail, port: Port, ...finding } = group[0]!.fault;
      const node = endOf(group[0]!);
      const names = (end: 'from' | 'to') => abbreviatedList([...new Set(group.map((one) => one[end].name))]);
      const Sources = group.map(({ from }) =>
        name === 'cluster-port' ? hostPart(from.clusterAddress) : from.peer!.Address,
      );
      results.addFinding(node.name, {
        Message: `${traffic} from ${names('from')} do not reach ${names('to')}`,
        ...finding,
        Traffic: Port && node === group[0]!.to ? { Port, Sources } : null,
      });
    }
  }
}

const sentOn = ([from, to]: NodePair) => from.sent?.Peers.find((one) => one.Number === to.node.Number);
const wasCounted = ([from, to]: NodePair, where: 'Arrived' | 'Accepted', kind: number) =>
  to.counted![where].includes(probeKey(from.node.Number, kind));
const gapOf = ([from, to]: NodePair) => from.gap ?? to.gap;
/** Only nodes that need a tunnel have one. */
const shareTunnel = ([from, to]: NodePair, kind: number) =>
  sentOn([from, to])?.Kinds.includes(kind) && sentOn([to, from])?.Kinds.includes(kind);

/** `error`: the code of a failed connection to a cluster port. */
export function explainConnectError(error: string, port: string): Pick<NewFinding, 'Code' | 'Cause' | 'Fix'> {
  const advice = 'Run "shoal doctor" on the receiving node to check its daemon and firewall.';
  return error === 'ECONNREFUSED'
    ? {
        Code: 'cluster-port-refused',
        Cause:
          'the connection is refused: the daemon is stopped, locked or has left the cluster, or a firewall rejects it',
        Fix: advice,
      }
    : {
        Code: 'cluster-port-blocked',
        Cause: `the connection fails (${error}): a firewall drops it, there is no route, or the machine is off`,
        Fix: `Check that the machine is on. Allow ${port} between all nodes, also in your provider's firewall or security group. ${advice}`,
      };
}

function judgeClusterPort(pair: NodePair): Outcome {
  const error = sentOn(pair)?.ConnectError;
  if (error === undefined) return gapOf(pair) ?? { state: 'unknown', reason: `${pair[0].name} sent no probe` };
  if (error === '') return { state: 'ok' };
  const [, to] = pair;
  const port = `${to.clusterAddress.split(':').at(-1)}/tcp`;
  return {
    ...explainConnectError(error, port),
    traffic: `Connections to ${port}`,
    port,
    at: to.clock ? undefined : to,
  };
}

/** Where the probes of a kind were lost; undefined if they passed. */
function locateLoss(pair: NodePair, kind: number, port: string, label = port) {
  if (wasCounted(pair, 'Accepted', kind)) return undefined;
  const [from, to] = pair;
  if (wasCounted(pair, 'Arrived', kind)) {
    const Cause = `they arrive, but the firewall or the reverse path filter (rp_filter) of ${to.name} drops them`;
    return { at: to, port, Cause, Fix: `Allow ${label} from the other nodes in the firewall of ${to.name}.` };
  }
  const error = sentOn(pair)?.SendErrors[kind];
  if (error) {
    const Cause = `${from.name} cannot send them (${error}): its firewall drops them, or it has no route`;
    return { at: from, Cause, Fix: `Allow outgoing ${label} on ${from.name}, and check its routes.` };
  }
  return {
    Cause: 'they are lost in the network between the machines',
    Fix: `Allow ${label} between all nodes in your provider's firewall or security group, and in any NAT router.`,
  };
}

function judgeTunnel(pair: NodePair): Outcome {
  const gap = gapOf(pair);
  if (gap) return gap;
  if (wasCounted(pair, 'Arrived', unknownSource)) return unknownSourceFault(pair);
  if (wasCounted(pair, 'Arrived', probeKinds.tunnel))
    return { state: 'ok', ...(sendsEncrypted(pair[0].peer) && { reason: 'encrypted with WireGuard' }) };
  const port = `${pair[1].peer!.DataPathPort}/udp`;
  const loss = locateLoss(pair, probeKinds.port, port);
  if (loss) return { Code: 'tunnel-blocked', traffic: `VXLAN packets (${port})`, ...loss };
  if (!shareTunnel(pair, probeKinds.tunnel)) return { state: 'ok', reason: `${port} is open; no tunnel is in use yet` };
  return {
    Code: 'tunnel-broken',
    traffic: 'Packets inside the VXLAN tunnel',
    Cause: `${port} is open, but encapsulated packets are dropped or damaged`,
    Fix: sendsEncrypted(pair[1].peer)
      ? `Allow ${port} on the WireGuard interface shw0 in the firewalls of both nodes, and check that "wg show shw0" has a recent handshake.`
      : "Allow outgoing traffic on shv0 in the sender's firewall. On virtual machines, especially VMware, turn off transmit checksum offloading with ethtool.",
  };
}

function unknownSourceFault([from]: NodePair): Fault {
  const { Address } = from.peer!;
  return {
    Code: 'tunnel-source-unknown',
    traffic: `VXLAN packets with the source ${Address}`,
    at: from,
    Cause: `NAT gives them a source address that ${from.name} neither has nor advertises. Nodes drop such packets`,
    Fix: `Make the NAT send the packets of ${from.name} from ${Address}, or restart its daemon with their source address as --advertise-addr.`,
  };
}

function judgeEncryptedTunnel(pair: NodePair, usesEncryption: boolean): Outcome {
  if (pair.some(({ peer }) => !peer?.EncryptionEpoch))
    return { state: 'skipped', reason: 'a node has no IPsec support' };
  const gap = gapOf(pair);
  if (gap) return gap;
  const loss = locateLoss(pair, probeKinds.esp, 'esp', 'IP protocol 50 (ESP)');
  if (wasCounted(pair, 'Arrived', probeKinds.encrypted)) return { state: 'ok' };
  const { ESPError } = pair[0].sent!;
  if (loss && ESPError !== '')
    return {
      state: usesEncryption ? 'unknown' : 'skipped',
      reason: `${pair[0].name} could not send ESP probes: ${ESPError}`,
    };
  const Severity = usesEncryption ? 'error' : 'note';
  const detail = usesEncryption ? '' : 'ESP is blocked, but no network is encrypted';
  if (loss) return { Code: 'esp-blocked', Severity, detail, traffic: 'Packets of encrypted networks (ESP)', ...loss };
  if (!shareTunnel(pair, probeKinds.encrypted)) return { state: 'ok', reason: 'ESP is open; no tunnel is in use yet' };
  const port = `${encryptedPort(pair[1].peer!)}/udp`;
  return {
    Code: 'encrypted-tunnel-broken',
    traffic: 'Packets inside the encrypted tunnel',
    port,
    Cause: `ESP is open, but a host firewall drops ${port}, or the nodes have different keys`,
    Fix: `Allow ${port} in the firewalls of both nodes, and check that both are connected to a manager.`,
  };
}

function judgeMTU(pair: NodePair): Outcome {
  const gap = gapOf(pair);
  if (gap) return gap;
  const [from] = pair;
  const { FullSize, Interface } = from.sent!;
  const passes = (kind: number) => wasCounted(pair, 'Accepted', kind);
  if (passes(probeKinds.fullSize)) return { state: 'ok', reason: `${FullSize} bytes` };
  if (!passes(probeKinds.port)) return { state: 'unknown', reason: 'not even small probes arrive' };
  const largest = probeSizes.find(passes);
  return {
    Code: 'mtu-too-large',
    traffic: `Packets of ${FullSize} bytes`,
    at: from,
    Cause: `the path MTU is smaller than that of the interface: ${largest ? `the largest probe that arrived had ${largest}` : `it is below ${probeSizes.at(-1)}`} bytes`,
    Fix: "Lower the MTU of the sender's interface, and save that in its network configuration. Overlay networks that are already on the node keep their MTU until you create them again. An MTU below 1280 turns off IPv6 on the interface.",
    Command:
      largest && largest >= ipv6MTU_min && Interface
        ? `ip link set dev ${quoteShellWord(Interface)} mtu ${largest}`
        : '',
  };
}
