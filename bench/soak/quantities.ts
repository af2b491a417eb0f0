import { quoteShellCommand } from '../../src/model/shell-words.js';
import { portRules } from '../../src/network/traffic/port-rules.js';

export type Rule =
  /** Its level may rise by this much. */
  | { tolerance: number }
  /** It may grow, but never beyond this. */
  | { bound: number }
  /** It counts events, of which the run must have one. */
  | { happens: 'somewhere' | 'everywhere' };

/** Sizes are in KiB. */
const MiB = 1024;
/** Evaluates `expression` on the ruleset. `elements(true)` are those of the sets of port counters. Those that the kernel expires are left out. */
const onElements = (expression: string) =>
  `nft -j list ruleset | ${quoteShellCommand([
    process.execPath,
    '-p',
    `const portSets = ${JSON.stringify([...portRules(true).sets.keys()])};
    const sets = JSON.parse(fs.readFileSync(0)).nftables.flatMap((one) => one.set ?? one.map ?? []);
    const elements = (ofPorts) => sets.filter(({ name }) => portSets.includes(name) === ofPorts).flatMap(({ elem = [] }) => elem).filter((one) => one.elem?.expires === undefined);
    ${expression}`,
  ])}`;
/** A host inherits the namespaces of all labs on the machine, which come and go. */
const listMounts = 'grep -v /run/netns/ /proc/1/mountinfo';

/** What is measured on every host. A command prints one number; measure.ts defines its variables and functions. */
export const quantities: Record<string, Rule & { command: string }> = {
  'daemon memory (KiB)': { command: 'sum RssAnon: $daemon/status', tolerance: 12 * MiB },
  'child process memory (KiB)': {
    command: `sum RssAnon: $(sed 's|.*|/proc/&/status|' $cgroup/cgroup.procs | grep -v $daemon/)`,
    tolerance: 6 * MiB,
  },
  'socket keeper memory (KiB)': { command: 'sum RssAnon: $keeper/status', tolerance: 2 * MiB },
  'OOM kills': { command: 'sum oom_kill $cgroup/memory.events $cgroup/memory.oom_control', bound: 0 },
  descriptors: {
    command: `find $keeper/fd $(sed 's|.*|/proc/&/fd|' $cgroup/cgroup.procs) -mindepth 1 | grep -c ''`,
    tolerance: 5,
  },
  threads: { command: 'sum Threads: $daemon/status', tolerance: 1 },
  processes: { command: 'set -- /proc/[0-9]*; echo $#', tolerance: 1 },

  'nftables objects': { command: `rules=$(nft -a list ruleset) && echo "$rules" | grep -c '# handle'`, tolerance: 0 },
  'nftables elements': { command: onElements('elements(false).length'), tolerance: 0 },
  // A port gets the counter of a status class or latency bucket with its first such response, which may be late.
  'ports with counters': {
    command: onElements('new Set(elements(true).map((one) => one.elem?.val ?? one)).size'),
    tolerance: 0,
  },
  links: { command: 'count ip -o link', tolerance: 0 },
  addresses: { command: 'count ip -o address', tolerance: 0 },
  routes: { command: 'count ip -o route show table all', tolerance: 0 },
  'routing rules': { command: 'count ip -o rule', tolerance: 0 },
  'static neighbours': { command: 'count ip neighbour show nud permanent', tolerance: 0 },
  namespaces: {
    command: `{ readlink /proc/[0-9]*/ns/net $daemon/fd/*; ${listMounts}; } | grep -o 'net:[[0-9]*' | sort -u | wc -l`,
    tolerance: 0,
  },
  mounts: { command: `count ${listMounts}`, tolerance: 0 },
  cgroups: { command: 'count find $cgroup/.. -type d', tolerance: 0 },

  containers: { command: 'count docker ps -aq', tolerance: 2 },
  images: { command: 'count docker images -aq', tolerance: 2 },
  networks: { command: 'count docker network ls -q', tolerance: 0 },
  volumes: { command: 'count docker volume ls -q', tolerance: 0 },
  'engine data (KiB)': { command: 'size "$data"', tolerance: 8 * MiB },
  '/run (KiB)': { command: 'size /run', tolerance: 64 },
  'state files': {
    command:
      'count find "$state" -name logs -prune -o -name archives -prune -o -name spares -prune -o -name raft -prune -o -print',
    tolerance: 3,
  },
  'other state (KiB)': {
    command: 'size --exclude=raft --exclude=logs --exclude=archives --exclude=spares "$state"',
    tolerance: 128,
  },
  'image archives (KiB)': { command: `files '*/images/archives/*'`, tolerance: 5 * MiB },
  'spare images (KiB)': { command: `files '*/images/spares/*'`, tolerance: 5 * MiB },
  // The task history is not always full.
  'stored objects': { command: `metric 'swarm_manager_.*_total.*'`, tolerance: 4 },

  // Three categories of 10,000 events of 512 bytes: docs/decisions/0094-event-history.md.
  'Raft snapshot (KiB)': {
    command: `find "$state" -name 'snapshot-*' -printf '%k\\n' | { echo 0; cat; } | sort -n | tail -n 1`,
    bound: 15 * MiB,
  },
  // The 8 MiB that lead to a snapshot of a small cluster (docs/internals/raft.md), and two segments of 16 MiB.
  'Raft log (KiB)': { command: `files '*/raft/wal-*'`, bound: 40 * MiB },
  // The log, its reserve of 16 MiB, and a snapshot beside its successor.
  'Raft directory (KiB)': { command: `files '*/raft/*'`, bound: 86 * MiB },
  'log archive (KiB)': { command: `files '*/logs/*'`, bound: 512 * MiB },

  'Raft compactions': {
    command: 'metric swarm_raft_snapshot_latency_seconds_count',
    happens: 'somewhere',
  },
  'certificate renewals': {
    command: `grep 'certificate renewed' "$log" | grep -vc '"part":"ca"'`,
    happens: 'everywhere',
  },
  'expired images': { command: `grep -c 'removed an image that nothing needs' "$log"`, happens: 'somewhere' },
};
