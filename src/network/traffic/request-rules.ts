import { type AddressFamily, looksLikeIPv6 } from '../../model/network/ip.js';
import type { Destinations } from '../ingress/dnat-targets.js';
import { answeredFlag, nodeNumberMask, requestedFlag, statusDueFlag, virtualIPFlag } from '../kernel/identifiers.js';
import { clearFlag, hasPayload, nftFamily, ourConnections, payloadHas, setFlag } from '../kernel/nft-expressions.js';
import type { RuleChain, Ruleset } from '../tools/nft-ruleset.js';
import { portRules, statusClasses } from './port-rules.js';
import { requestBeginnings } from './request-meter.js';

// The table `shoal_requests` follows the requests of each connection by flags of its mark, as request-meter.ts does in user space, which says what a
// request is. What it sees is counted by task, for services that ask for that, and by published port (port-rules.ts), once metrics are read.

/** What the kernel supports. */
export interface RequestCounting {
  /** Whether rules can match the payload of packets. Without that only connections are seen. */
  readsPayload: boolean;
  /** Whether it has the dynamic sets of port-rules.ts. */
  measuresPorts: boolean;
}

export interface CountedTraffic extends RequestCounting {
  /** Those of the tasks that are counted. */
  destinations: Destinations;
  countsPorts: boolean;
}

/** Names of counters. */
export const taskCounters = {
  requests: (taskID: string) => `requests_${taskID}`,
  failed: (taskID: string) => `failed_${taskID}`,
};

const firstPacket = 'ct status ! confirmed';
/** RFC 9293, 3.10.7.1. */
const refusal = 'tcp flags & (rst | ack) == rst | ack tcp sequence 0';
const has = (flag: number) => ourConnections(flag, flag);
const lacks = (flag: number) => ourConnections(0, flag);

const statusOffset = 'HTTP/1.1 '.length;
/** May be in one packet with the final response. */
const interim = 'HTTP/1.1 100 Continue\r\n\r\n';

/** Undefined where nothing is counted. */
export function requestRuleset(counted: CountedTraffic, family: AddressFamily): Ruleset | undefined {
  const destinations = new Map([...counted.destinations].filter(([to]) => looksLikeIPv6(to) === (family === 6)));
  const countsPorts = counted.countsPorts && counted.measuresPorts && family === 4;
  if (destinations.size === 0 && !countsPorts) return undefined;
  const ports = portRules(countsPorts);
  const chains = {
    packet: [
      `${firstPacket} goto task_request`,
      `ct direction reply ${refusal} goto task_failure`,
      ...(counted.readsPayload ? ['meta l4proto tcp goto data'] : []),
    ],
    task_request: countByTask(destinations, family, taskCounters.requests),
    task_failure: countByTask(destinations, family, taskCounters.failed),
    ...(counted.readsPayload && { ...dataChains(), ...ports.chains }),
  };
  // On the node that chose the task: on the task's node the connection's mark has a node number.
  const balancedHere = `${lacks(nodeNumberMask + (destinations.size === 0 ? virtualIPFlag : 0))} goto packet`;
  const hooked = (hook: string, rule: string) => ({
    hook: `type filter hook ${hook} priority 80; policy accept`,
    rules: [rule],
  });
  const taskIDs = [...destinations.values()].map(({ taskID }) => taskID);
  return {
    family: nftFamily[family].ip,
    counters: new Set(taskIDs.flatMap((id) => [taskCounters.requests(id), taskCounters.failed(id)])),
    sets: counted.measuresPorts ? ports.sets : new Map(),
    chains: new Map<string, RuleChain>([
      ['leaving', hooked('postrouting', balancedHere)],
      ['arriving', hooked('input', `iifname != "lo" ${balancedHere}`)],
      ...Object.entries(chains).map(([name, rules]): [string, RuleChain] => [name, { hook: '', rules }]),
    ]),
  };
}

function dataChains(): Record<string, string[]> {
  const byStatus = (offset: number, before = '') =>
    statusClasses.map((digit) => `${payloadHas(offset - before.length, before + digit)} goto status_${digit}`);
  const status = (digit: string) => [
    `${clearFlag(requestedFlag + statusDueFlag)} ${setFlag(answeredFlag)}`,
    ...(digit === '5' ? ['jump task_failure'] : []),
    `${lacks(virtualIPFlag)} jump port_status_${digit}`,
    'accept',
  ];
  return {
    data: [
      // Two bytes, since some systems send one as a keep-alive probe.
      `ct direction original ${lacks(requestedFlag)} ${hasPayload(2)} goto from_client`,
      'ct direction original accept',
      // A task may answer a connection before it has read its request.
      `${ourConnections(answeredFlag, answeredFlag + requestedFlag)} accept`,
      `${hasPayload(1)} jump from_task`,
      `${has(statusDueFlag)} tcp flags & (fin | rst) != 0 ${clearFlag(statusDueFlag)} goto task_failure`,
    ],
    from_client: [
      `${has(answeredFlag)} jump task_request`, // the connection itself was counted for the first one
      ...requestBeginnings.map((text) => `${payloadHas(0, text)} ${setFlag(statusDueFlag)}`),
      `${setFlag(requestedFlag)} ${lacks(virtualIPFlag)} goto port_request`,
    ],
    from_task: [
      'jump port_answer',
      `${payloadHas(0, 'HTTP/1.')} ${hasPayload(statusOffset + 1)} goto status_line`,
      `${has(statusDueFlag)} jump rest_of_status_line`,
      `${hasPayload(statusOffset + 1)} ${clearFlag(statusDueFlag)} return`,
      // The packet ends before the status.
      `${payloadHas(0, 'HT')} ${setFlag(statusDueFlag)}`,
      `${hasPayload(2)} return`,
      `${payloadHas(0, 'H')} ${setFlag(statusDueFlag)}`,
    ],
    status_line: [
      ...byStatus(statusOffset),
      clearFlag(statusDueFlag),
      `${payloadHas(interim.length - 4, '\r\n\r\nHTTP/1.')} goto after_interim`,
    ],
    after_interim: byStatus(interim.length + statusOffset),
    // How much of the line came before is not known: the status is first, or follows the line's first space.
    rest_of_status_line: Array.from({ length: statusOffset }, (_, at) => byStatus(at, at === 0 ? '' : ' ')).flat(),
    ...Object.fromEntries(statusClasses.map((digit) => [`status_${digit}`, status(digit)])),
  };
}

function countByTask(destinations: Destinations, family: AddressFamily, counterOf: (taskID: string) => string) {
  const server = `ct reply ${nftFamily[family].ip} saddr`;
  const maps = new Map<string, string[]>();
  for (const [destination, { taskID }] of destinations) {
    const [protocol, address, port] = destination.split(' ');
    const [lookup, key] =
      port === undefined
        ? [`${has(virtualIPFlag)} counter name ${server}`, destination]
        : [
            `${lacks(virtualIPFlag)} meta l4proto ${protocol} counter name ${server} . ct reply proto-src`,
            `${address} . ${port}`,
          ];
    maps.getOrInsert(lookup, []).push(`${key} : "${counterOf(taskID)}"`);
  }
  return [...maps].map(([lookup, elements]) => `${lookup} map { ${elements.join(', ')} }`);
}
