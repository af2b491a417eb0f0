import type { ClusterStatus } from '../../api/dashboard/live-data.js';
import type { ClusterState } from './cluster-state.js';
import { countOf } from './format.js';
import { pageAddress } from './page-address.js';

/** Something that a person should look at. */
export interface Problem {
  /** The same as long as the problem is. */
  key: string;
  /** `bad`: something does not work now. `warning`: it will not, unless somebody does something. */
  tone: 'bad' | 'warning';
  title: string;
  /** What is known about it. */
  details?: string | undefined;
  /** What to do on the page at `address`: the text of a link. */
  action?: string;
  /** What to do, as a sentence, and the command for it. */
  remedy: string;
  command?: string;
  /** The page of what it is about. */
  address?: string;
  /** A task whose last lines may say why. */
  failedTask?: string;
}

const day_ms = 24 * 60 * 60 * 1000;
// As in deploy/monitoring/alerts.yml.
const nodeCertificate_days = 10;
const rootCertificate_days = 90;
const backup_days = 2;

/** What is wrong with the cluster itself, the worst first. `now_ms`: since 1970. */
export function findClusterProblems(cluster: ClusterState, now_ms: number): Problem[] {
  const { status } = cluster;
  return [
    ...(status ? managerProblems(cluster, status) : []),
    ...nodeProblems(cluster),
    ...(status ? certificateProblems(cluster, status, now_ms) : []),
    ...(status?.backup ? backupProblems(status.backup, now_ms) : []),
    ...versionProblems(cluster),
  ].sort((a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad'));
}

function managerProblems(cluster: ClusterState, { managers }: ClusterStatus): Problem[] {
  const nameOf = (id: string) => cluster.get('nodes', id)?.name ?? id;
  const lost = managers.filter(({ isReachable }) => !isReachable).map(({ id }) => nameOf(id));
  const quorum = Math.floor(managers.length / 2) + 1;
  const spare = managers.length - lost.length - quorum;
  const address = pageAddress('nodes');
  if (managers.length > 0 && !managers.some(({ isLeader }) => isLeader)) {
    return [
      {
        key: 'no leader',
        tone: 'bad',
        title: 'The managers have no leader: nothing can be changed',
        details:
          lost.length === 0
            ? 'They may be electing one. Services go on as they are.'
            : `Not reachable: ${lost.join(', ')}. Services go on as they are.`,
        remedy: `Start managers again until ${quorum} of ${managers.length} run.`,
        address,
      },
    ];
  }
  if (lost.length > 0) {
    return [
      {
        key: 'managers',
        tone: spare <= 0 ? 'bad' : 'warning',
        title: `${lost.join(', ')}: ${lost.length === 1 ? 'this manager is' : 'these managers are'} not reachable`,
        details:
          spare <= 0
            ? 'If one more fails, nothing can be changed any more.'
            : `${countOf(spare, 'more manager')} may fail before nothing can be changed any more.`,
        remedy: `Start ${lost.length === 1 ? 'it' : 'them'} again. If one is lost for good, demote it, and promote another node.`,
        command: `shoal node demote ${lost[0]}`,
        address,
      },
    ];
  }
  if (managers.length === 2) {
    const [worker] = cluster.list('nodes').filter(({ role, state }) => role === 'worker' && state === 'ready');
    return [
      {
        key: 'two managers',
        tone: 'warning',
        title: 'Two managers are no safer than one',
        details: 'If either of them fails, nothing can be changed any more.',
        remedy: 'Have three managers.',
        ...(worker && { command: `shoal node promote ${worker.name}` }),
        address,
      },
    ];
  }
  return [];
}

function nodeProblems(cluster: ClusterState): Problem[] {
  return cluster
    .list('nodes')
    .filter(({ state }) => state === 'down' || state === 'disconnected')
    .map((node): Problem => {
      const isEngine = /engine/i.test(node.message ?? '');
      return {
        key: `node ${node.id}`,
        tone: 'bad',
        title: `${node.name} is ${node.state}`,
        details: node.message,
        remedy: isEngine
          ? 'Its Docker Engine does not work: see its state on the node.'
          : 'See whether the machine runs and is connected, and the state of its daemon.',
        command: `systemctl status ${isEngine ? 'docker' : 'shoal'}`,
        address: pageAddress('nodes', node.id),
      };
    });
}

function certificateProblems(cluster: ClusterState, status: ClusterStatus, now_ms: number): Problem[] {
  const daysUntil = (time: string | undefined) =>
    time === undefined ? Number.POSITIVE_INFINITY : (Date.parse(time) - now_ms) / day_ms;
  const problems: Problem[] = [];
  const rootDays = daysUntil(status.rootCertificateEnd);
  if (rootDays < rootCertificate_days) {
    problems.push({
      key: 'root certificate',
      tone: rootDays < nodeCertificate_days ? 'bad' : 'warning',
      title: `The cluster's root certificate ${endsIn(rootDays)}`,
      remedy: 'Replace it: no connection breaks.',
      command: 'shoal swarm ca --rotate',
    });
  }
  for (const { id, name, state, certificateEnd } of cluster.list('nodes')) {
    const days = daysUntil(certificateEnd);
    if (days >= nodeCertificate_days || state === 'down') continue;
    problems.push({
      key: `certificate ${id}`,
      tone: days < 1 ? 'bad' : 'warning',
      title: `The certificate of ${name} ${endsIn(days)}`,
      remedy: 'The node could not renew it: its log says why.',
      command: 'journalctl -u shoal',
      address: pageAddress('nodes', id),
    });
  }
  return problems;
}

function endsIn(days: number): string {
  return days < 0 ? 'has ended' : days < 1 ? 'ends today' : `ends in ${countOf(Math.floor(days), 'day')}`;
}

function backupProblems({ time, failure }: { time: string; failure: string }, now_ms: number): Problem[] {
  if (failure !== '') {
    return [
      {
        key: 'backup',
        tone: 'bad',
        title: 'The last backup failed',
        details: failure,
        remedy: 'Mend the cause: the next one is made by itself. To make one now:',
        command: 'shoal swarm backup FILE',
      },
    ];
  }
  const days = (now_ms - Date.parse(time)) / day_ms;
  if (time === '' || days < backup_days) return [];
  return [
    {
      key: 'backup',
      tone: 'warning',
      title: `The last backup is ${countOf(Math.floor(days), 'day')} old`,
      remedy: "See this manager's log. To make one now:",
      command: 'shoal swarm backup FILE',
    },
  ];
}

function versionProblems(cluster: ClusterState): Problem[] {
  const versions = new Set(cluster.list('nodes').flatMap(({ version }) => version ?? []));
  if (versions.size < 2) return [];
  return [
    {
      key: 'versions',
      tone: 'warning',
      title: 'Nodes run different versions of Shoal',
      details: [...versions].sort().join(', '),
      remedy: 'Finish the upgrade: new features wait until all nodes have them.',
      address: pageAddress('nodes'),
    },
  ];
}
