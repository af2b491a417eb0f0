import { findClusterProblems, type ManagerFacts } from '../../manager/status/cluster-problems.js';
import type { Clock } from '../../model/async/clock.js';
import { waitAtMost } from '../../model/async/pause.js';
import { withTimeLimit } from '../../model/async/time-limit.js';
import { isOneOf } from '../../model/collections.js';
import { messageOf } from '../../model/errors.js';
import { dataPathPortOf } from '../../model/network/data-path.js';
import { isEncrypted } from '../../model/network/encrypted-networks.js';
import { acceptLabelOf } from '../../model/node/accepted-limitations.js';
import { nodeReference } from '../../model/node/node-names.js';
import type { Runtime } from '../../model/runtime.js';
import type { Problem } from '../../model/status/report.js';
import type { Diagnosis, DoctorFinding, MachineFacts, Node } from '../../model/types.js';
import { peerOf } from '../../network/routes/network-table.js';
import type { View } from '../../store/view.js';
import { nodeEncryptionStatus } from '../node-encryption/status.js';
import { judgeMachine, openFirewallFix, optionalCapabilities } from './judge-machine.js';
import type { DoctorNode } from './node-client.js';
import { judgeClocks } from './paths/judge-clocks.js';
import { judgePaths } from './paths/judge-paths.js';
import { measurePaths, type NodePair, type ProbedNode } from './paths/measure-paths.js';
import { DoctorResults, machineChecks, pathChecks } from './results.js';

export interface DiagnosedCluster extends Pick<Runtime, 'clock' | 'random'> {
  /** This manager's own, so no leader is needed. */
  view: View;
  managerID: string;
  facts: ManagerFacts;
  connect(node: Node): DoctorNode;
}

/** The number of paths grows with its square. */
const nodes_max = 20;
const inspect_ms_max = 20_000;
const findRule_ms_max = 2_000;
const findClosedPorts_ms_max = 8_000;
const reinspect_ms = 2_000;

/** Checks the nodes and the paths between them within 28 s. With `focus`, only that node and the paths to and from it. */
export async function diagnoseCluster(cluster: DiagnosedCluster, focus?: Node): Promise<Diagnosis> {
  const { view, clock, random } = cluster;
  const members = [...view.list('Node')];
  const nodes = sampleNodes(cluster, members, focus)
    .map((node) => openNode(cluster, node))
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  const judged = nodes.filter(({ node }) => !focus || node.ID === focus.ID);
  const pairs = nodes
    .flatMap((from) => nodes.map((to): NodePair => [from, to]))
    .filter(([from, to]) => from !== to && (judged.includes(from) || judged.includes(to)));
  const DataPathPort = dataPathPortOf(view.cluster());
  const usesEncryption = [...view.list('Network')].some(isEncrypted);
  const noted = optionalCapabilities.filter((code) => code !== 'no-ipsec' || !usesEncryption);
  const results = new DoctorResults();
  const deadline_ms = clock.monotonic() + inspect_ms_max;
  const timeLeft_ms = () => Math.round(deadline_ms - clock.monotonic());
  const inspect = ({ client }: ProbedNode) =>
    client && withTimeLimit(clock, timeLeft_ms(), client.Inspect({ DataPathPort })).catch(messageOf);
  /** A node reports unreachable peers for some seconds after a repair, so that counts only if it lasts. */
  const confirmFacts = async (one: ProbedNode, facts: MachineFacts | string | undefined) => {
    if (typeof facts !== 'object' || hasFailedPath(results, one)) return facts;
    while (facts.Limitations.some(({ Code }) => Code === 'peers-unreachable') && timeLeft_ms() > reinspect_ms) {
      await waitAtMost(clock, reinspect_ms, () => {});
      const later = await inspect(one);
      if (typeof later === 'object') facts.Limitations = later.Limitations;
    }
    return facts;
  };
  try {
    const inspections = judged.map(inspect);
    if (pairs.length === 0)
      results.addUnchecked([...pathChecks, 'clock'], 'skipped', '', 'the cluster has only one node');
    else {
      await measurePaths(nodes, pairs, { ID: 1 + random.below(2 ** 31), DataPathPort }, clock);
      judgePaths(results, pairs, usesEncryption);
      judgeClocks(results, nodes, judged);
    }
    const facts = await Promise.all(
      judged.map(async (one, at) => (one.silence ? undefined : confirmFacts(one, await inspections[at]))),
    );
    for (const [at, one] of judged.entries())
      judgeNode(results, one, facts[at], hasFailedPath(results, one) ? [...noted, 'peers-unreachable'] : noted);
    if (members.length === 1) await noteClosedPorts(results, nodes[0]!, DataPathPort, clock);
    judgeClusterState(results, cluster, focus);
    if (members.length > nodes.length) {
      const reason = `only a random sample of ${nodes.length} of ${members.length} nodes was checked; --node selects one`;
      results.addCheck('cluster', 'skipped', '', reason);
    }
    const responding = judged.filter(({ client, silence }) => client && !silence);
    await Promise.all(responding.map(({ name, client }) => addFirewallRules(results.diagnosis, name, client!, clock)));
    return results.diagnosis;
  } finally {
    for (const { client } of nodes) client?.close?.();
  }
}

/** If so, a finding names the cause of its unreachable peers. */
function hasFailedPath({ diagnosis }: DoctorResults, { name }: ProbedNode): boolean {
  return diagnosis.Checks.some(
    ({ Name, State, Node, From }) =>
      State === 'failed' && ['cluster-port', 'tunnel'].includes(Name) && [Node, From].includes(name),
  );
}

/** Nobody can send probes to the only node, so its firewall rules must tell whether a second one could join. */
async function noteClosedPorts(
  results: DoctorResults,
  { name, client, clusterAddress }: ProbedNode,
  dataPathPort: number,
  clock: Clock,
): Promise<void> {
  const isReadable = results.diagnosis.Checks.some(
    ({ Name, State }) => Name === 'firewall' && isOneOf(State, ['ok', 'failed']),
  );
  if (!client || !isReadable || clusterAddress === '') return;
  const ports = [`${clusterAddress.split(':').at(-1)}/tcp`, `${dataPathPort}/udp`];
  const searches = ports.map(async (Port) => ({ Port, ...(await client.FindFirewallRule({ Port, Sources: [] })) }));
  const found = await withTimeLimit(clock, findClosedPorts_ms_max, Promise.all(searches)).catch(messageOf);
  if (typeof found === 'string') return results.addCheck('firewall', 'unknown', name, found);
  const closed = found.filter(({ Rule }) => Rule !== '');
  if (closed.length === 0) return;
  results.addFinding(name, {
    Code: 'firewall-drops',
    Severity: 'note',
    Message: `The firewall of ${name} closes ${closed.map(({ Port }) => Port).join(' and ')}, which a second node would need`,
    Cause: [...new Set(closed.map(({ Rule }) => Rule))].join('; '),
    Fix: `This matters only if you add a node. ${openFirewallFix}`,
    Command: closed.map(({ Command }) => Command).join(' && '),
  });
}

/** The selected node, this manager and the other managers come first. Nodes that are down come last: they are reported anyway. */
function sampleNodes(
  { managerID, random }: DiagnosedCluster,
  members: readonly Node[],
  focus: Node | undefined,
): Node[] {
  const rankOf = ({ ID, Spec, Status }: Node) =>
    [ID === focus?.ID, ID === managerID, Spec?.Role === 'manager', Status?.State === 'ready', true].indexOf(true);
  return members
    .map((node) => ({ node, rank: rankOf(node), lot: random.below(2 ** 31) }))
    .sort((a, b) => a.rank - b.rank || a.lot - b.lot)
    .slice(0, nodes_max)
    .map(({ node }) => node);
}

function openNode({ view, connect, managerID }: DiagnosedCluster, node: Node): ProbedNode {
  const name = nodeReference(view, node);
  const clusterAddress = node.Status?.ClusterAddr || node.ManagerStatus?.Addr || '';
  const known = { node, name, clusterAddress, peer: peerOf(node, view.cluster()) };
  if (clusterAddress !== '' || node.ID === managerID) return { ...known, client: connect(node) };
  return { ...known, client: undefined, gap: { state: 'unknown', reason: `${name} has no known address` } };
}

/** `facts`: or why its inspection failed. Call it after the paths were judged. */
function judgeNode(
  results: DoctorResults,
  one: ProbedNode,
  facts: MachineFacts | string | undefined,
  noted: readonly string[],
): void {
  const { node, name, silence, gap } = one;
  if (typeof facts === 'object') {
    const accepted = facts.Limitations.map(({ Code }) => Code).filter(
      (code) => node.Spec?.Labels[acceptLabelOf(code)] === 'true',
    );
    // The daemon cannot repair a missing WireGuard, and another finding has its cause.
    const { Phase, Problem } = node.Description?.WireGuard ?? {};
    const withoutWireGuard = Boolean(Phase && Problem) && {
      NetworkDifferences: [],
      Skipped: { ...facts.Skipped, 'network-state': 'the node cannot use WireGuard' },
    };
    judgeMachine(results, { ...facts, ...withoutWireGuard, Hostname: name }, [...accepted, ...noted]);
    return;
  }
  results.addUnchecked(machineChecks, 'unknown', name, facts === undefined ? gap!.reason : `${name}: ${facts}`);
  const isExplained = results.diagnosis.Findings.some(
    ({ Node, Code }) => Node === name && Code.startsWith('cluster-port'),
  );
  if (!silence || isExplained) return;
  results.addFinding(name, {
    Code: 'node-unresponsive',
    Message: `${name} accepts connections, but requests to it fail`,
    Cause: silence,
    Fix: node.SuccessorID
      ? 'Its machine has joined again as another node: remove this entry.'
      : 'Run "shoal doctor" on that node, and check its clock and its load. If those are fine, lower the MTU: the TLS handshake needs large packets.',
  });
}

/** What `shoal status` says of managers, nodes, certificates and versions, unless a finding has the cause already. */
function judgeClusterState(
  results: DoctorResults,
  { view, facts, clock }: DiagnosedCluster,
  focus: Node | undefined,
): void {
  const causes: Record<string, RegExp> = {
    'node-down': /^engine-unavailable$/,
    'node-disk-low': /^disk-(low|read-only)$/,
  };
  const problems = findClusterProblems(view, { ...facts, backup: undefined }, clock.now());
  const findings = problems.flatMap((problem) => {
    const { Code, Facts } = problem;
    const node = view.get('Node', Facts.nodeID ?? '');
    if (focus && node && node.ID !== focus.ID) return [];
    const Node = node ? nodeReference(view, node) : '';
    if (results.diagnosis.Findings.some((one) => one.Node === Node && causes[Code]?.test(one.Code))) return [];
    return { ...findingOf(problem), Node, Command: '' };
  });
  results.addVerdict('cluster', '', [...findings, ...nodeEncryptionStatus.problems(view).map(findingOf)]);
  for (const notice of nodeEncryptionStatus.notices(view))
    results.addFinding('', { ...findingOf(notice), Severity: 'note' });
}

function findingOf({ Code, Severity, Message, Details, Facts, Remedy: Fix, Command }: Problem) {
  return { Code, Severity, Message, Cause: Facts.cause || Details || Message, Fix, Command };
}

/** Where traffic did not reach a node, asks it for the firewall rule. If it names none, the finding keeps its general advice. */
export async function addFirewallRules(
  { Findings, Notes }: Diagnosis,
  name: string,
  node: DoctorNode,
  clock: Clock,
): Promise<void> {
  const addRule = async (finding: DoctorFinding) => {
    if (finding.Node !== name || !finding.Traffic || finding.Command !== '') return;
    const found = await withTimeLimit(clock, findRule_ms_max, node.FindFirewallRule(finding.Traffic)).catch(
      () => undefined,
    );
    if (!found?.Rule) return;
    const Cause = `the firewall of ${name} drops them (${found.Rule})`;
    Object.assign(finding, { Cause, Fix: openFirewallFix, Command: found.Command });
  };
  await Promise.all([...Findings, ...Notes].map(addRule));
}
