// The API of 0.5.0 shows neither a node's firewall rules nor its daemon's environment. So a shell script reads them: directly on this node, and
// in a temporary job on the others.
import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import type { CommandContext } from '../../cli/base/context.js';
import { CliError } from '../../cli/base/errors.js';

export type RunOnNode = (command: string, args: readonly string[]) => Promise<{ stdout: string }>;

export interface CheckContext extends Pick<CommandContext, 'client' | 'clock' | 'sleep'> {
  /** Runs a command on the daemon's machine. Left out: this program runs elsewhere. */
  runOnNode?: RunOnNode;
}

/** A part of the response of GET /shoal/upgrade. */
export interface CheckedCluster {
  /** The node that responds. */
  NodeID: string;
  Nodes: readonly { ID: string; Name: string; Version: string; IsManager: boolean; IsDown: boolean }[];
}

/** Undefined: it could not be read. */
export interface NodeFacts {
  /** The owner's rules in DOCKER-USER. */
  userRules: string[] | undefined;
  /** Whether the daemon has HTTP_PROXY or HTTPS_PROXY. */
  hasProxy: boolean | undefined;
}

/** Unlike `iptables-legacy -S`, these commands create no tables. */
const listRules =
  'for c in iptables iptables-nft iptables-legacy ip6tables ip6tables-nft ip6tables-legacy; do $c-save; done 2>/dev/null';
export const listUserRules = `${listRules} | grep '^-A DOCKER-USER ' | sort -u`;
const findTools = 'PATH=$PATH:/usr/sbin:/sbin';

/** It never prints a proxy's URL, which may contain a password, and never fails, which would notify receivers. */
const script = String.raw`${findTools}
${listUserRules}
iptables-save >/dev/null && echo rules=listed
for file in $(grep -lszx daemon /proc/[0-9]*/cmdline); do
  process=$(dirname $file)
  grep -qszE '(^|/)shoal(\.c?js)?$' $file && [ "$(readlink $process/ns/net)" = "$(readlink /proc/self/ns/net)" ] || continue
  grep -qiz '^https\?_proxy=.' $process/environ
  case $? in 0) echo proxy=yes ;; 1) echo proxy=no ;; esac
done
exit 0`;

/** Those of the engine, and of 0.5.0. */
const builtInRules = ['-A DOCKER-USER -j RETURN', '-A DOCKER-USER -m mark --mark 0x53000000/0xff000000 -j ACCEPT'];

/** These options see the same in both versions. */
const unaffectedOption = /^(?:-[Aijmps]|--(?:ctorig\w+|ctdir|ctstate|comment|reject-with|src-range))$/;

const matchesOnlyPublishedPort = (rule: string): boolean =>
  rule.includes(' --ctorigdstport ') &&
  rule.split(' ').every((word) => !word.startsWith('-') || unaffectedOption.test(word));

const ownRulesIn = (lines: readonly string[]): string[] => [
  ...new Set(
    lines.filter(
      (line) => line.startsWith('-A DOCKER-USER ') && !builtInRules.includes(line) && !matchesOnlyPublishedPort(line),
    ),
  ),
];

function parseFacts(output: string): NodeFacts {
  const lines = output.split(/\r?\n/);
  const rules = ownRulesIn(lines);
  return {
    userRules: rules.length > 0 || lines.includes('rules=listed') ? rules : undefined,
    hasProxy: lines.includes('proxy=yes') || (lines.includes('proxy=no') ? false : undefined),
  };
}

/** It also works in the daemon's own image, whose base may have only a shell and iptables itself. */
export async function readOwnRules(runOnNode: RunOnNode): Promise<string[]> {
  const command = `${findTools}; ${listRules}; iptables-nft -S DOCKER-USER; ip6tables-nft -S DOCKER-USER`;
  return ownRulesIn((await runOnNode('sh', ['-c', command])).stdout.split('\n'));
}

/** Shoal's nftables table, and the names of all tables. '' if the node has no such table, as after a reboot. */
export async function listTables(runOnNode: RunOnNode): Promise<string> {
  return (await runOnNode('sh', ['-c', `${findTools}; nft --terse list table ip shoal && nft list tables`])).stdout;
}

/** By node ID. Nodes that are down, drained or paused, or that cannot run the job, are missing. */
export async function inspectNodes(context: CheckContext, cluster: CheckedCluster): Promise<Map<string, NodeFacts>> {
  const own = context.runOnNode && parseFacts((await context.runOnNode('sh', ['-c', script])).stdout);
  const facts = new Map(own && [[cluster.NodeID, own]]);
  const nodes = await context.client.get<{ ID: string; Spec: { Availability: string } }[]>('/nodes');
  const isActive = (id: string) => nodes.some(({ ID, Spec }) => ID === id && Spec.Availability === 'active');
  const others = cluster.Nodes.flatMap(({ ID, IsDown }) => (IsDown || facts.has(ID) || !isActive(ID) ? [] : ID));
  if (others.length === 0) return facts;
  const constraints = own ? [`node.id!=${cluster.NodeID}`] : [];
  for (const [id, output] of await runJob(context, others, constraints)) facts.set(id, parseFacts(output));
  return facts;
}

const job_ms_max = 60_000;
const poll_ms = 250;

/** Resolves to the script's output on each node where it has run. */
async function runJob(context: CheckContext, nodeIDs: readonly string[], constraints: readonly string[]) {
  const { client, clock } = context;
  const name = `shoal-upgrade-check-${randomBytes(4).toString('hex')}`;
  const outputs = new Map<string, string>();
  await importImage(context, name);
  try {
    await client.post('/services/create', { body: jobSpec(name, constraints) });
    const query = { filters: JSON.stringify({ service: [name] }) };
    const waiting = new Set(nodeIDs);
    for (const end_ms = clock.monotonic() + job_ms_max; waiting.size > 0 && clock.monotonic() < end_ms;) {
      await context.sleep(poll_ms);
      const tasks = await client.get<{ ID: string; NodeID: string; Status: { State: string } }[]>('/tasks', { query });
      for (const { ID, NodeID, Status } of tasks) {
        if (!['complete', 'failed', 'rejected'].includes(Status.State) || !waiting.delete(NodeID)) continue;
        if (Status.State === 'complete') outputs.set(NodeID, await readOutput(context, ID));
      }
    }
    return outputs;
  } finally {
    for (const path of [`/services/${name}`, `/images/${name}`])
      await client.delete(path).catch((thrown) => thrown instanceof CliError || Promise.reject(thrown));
  }
}

/** It has only links to the programs of the node, so no registry is needed. The other nodes copy it from this one. */
async function importImage({ client }: CheckContext, repo: string): Promise<void> {
  const { writeTar } = await import('../../model/encoding/write-tar.js');
  const upload = writeTar(async (add) => {
    for (const name of ['bin', 'sbin', 'lib', 'lib64', 'usr'])
      await add({ name, type: 'symlink', linkname: `host/${name}` });
  });
  await buffer(await client.stream('/images/create', { method: 'POST', query: { fromSrc: '-', repo }, upload }));
}

function jobSpec(Name: string, Constraints: readonly string[]): object {
  return {
    Name,
    Labels: { 'shoal.pull-policy': 'never' },
    Mode: { GlobalJob: {} },
    TaskTemplate: {
      ContainerSpec: {
        Image: Name,
        Command: ['chroot', '/host', 'sh', '-c', script],
        Mounts: [{ Type: 'bind', Source: '/', Target: '/host', ReadOnly: true }],
        CapabilityAdd: ['CAP_NET_ADMIN', 'CAP_SYS_PTRACE'],
        Privileges: { AppArmor: { Mode: 'disabled' }, SELinuxContext: { Disable: true } },
        Init: false,
        TTY: true, // the log then has no frames
      },
      Networks: [{ Target: 'host' }],
      Placement: { Constraints },
      RestartPolicy: { Condition: 'none' },
      LogDriver: { Name: 'json-file' },
    },
  };
}

async function readOutput({ client }: CheckContext, taskID: string): Promise<string> {
  return String(await buffer(await client.stream(`/tasks/${taskID}/logs`, { query: { stdout: true } })));
}
