// What must hold before this version replaces a running daemon. All advice is for the client of 0.5.0.
import { CliError, DaemonError } from '../../cli/base/errors.js';
import type { SwarmInfo } from '../../cli/system/swarm-info.js';
import type { ServerVersion } from '../../cli/system/version.js';
import type { EventPage } from '../../model/events/cluster-event.js';
import { checkSettings, obstacle } from './check-settings.js';
import { confirm } from './confirmations.js';
import type { CheckContext, CheckedCluster } from './inspect-nodes.js';

export interface UpgradeCheck {
  /** The version of the running daemon. */
  running: string;
  /** Each says why the upgrade must not begin, and what to do. A line that begins with `$` is a command. */
  obstacles: string[];
  /** The names of the settings that the upgrade would change. */
  changes: string[];
}

const previousRelease = '0.5.0';
const isPrevious = (version: string) => version.startsWith('0.5.');
/** Nodes of 0.1.0 have the version "before 0.2.0". */
const isTooOld = (version: string) => /^(?:before )?0\.[1-4]\./.test(version);

/** Leaves the cluster's settings and services as they are. Throws `CliError` if the daemon does not respond. */
export async function checkUpgrade(context: CheckContext): Promise<UpgradeCheck> {
  const { Components } = await context.client.get<ServerVersion>('/version');
  const running = Components?.find(({ Name }) => Name === 'Shoal')?.Version ?? '';
  const found = (obstacles: string[], changes: string[] = []) => ({ running, obstacles, changes });
  if (isTooOld(running))
    return found([
      `This node runs ${running}, and a running cluster can be upgraded only from ${previousRelease}. Upgrade all nodes to ${previousRelease} first.`,
    ]);
  const { Swarm = {} } = await context.client.get<{ Swarm?: SwarmInfo }>('/info');
  try {
    if (Swarm.ControlAvailable) {
      const cluster = await context.client.get<CheckedCluster>('/shoal/upgrade');
      const old = oldNodes(cluster);
      const isMigrated = cluster.Nodes.some(({ IsManager, Version }) => IsManager && Version && !isPrevious(Version));
      if (old.length > 0 || isMigrated || !isPrevious(running)) return found(old);
      const { obstacles, changes } = await checkSettings(context, cluster);
      return found(obstacles, changes);
    }
    const locked = obstacle('The cluster cannot be checked while this manager is locked:', '$ shoal swarm unlock');
    return found(isPrevious(running) && Swarm.LocalNodeState === 'locked' ? [locked] : []);
  } catch (thrown) {
    if (!(thrown instanceof DaemonError)) throw thrown;
    // A later daemon has migrated its cluster already.
    return found(isPrevious(running) ? [obstacle(`The cluster could not be checked: ${thrown.answer}`)] : []);
  }
}

function oldNodes({ Nodes }: CheckedCluster): string[] {
  return Nodes.filter(({ Version }) => isTooOld(Version)).map(({ ID, Name, Version, IsManager, IsDown }) =>
    obstacle(
      `${Name} runs ${Version}, which cannot work with the new version. Upgrade it to ${previousRelease} first, or remove it${IsDown ? '' : ' once it has left or is down'}:`,
      `$ ${IsManager ? `shoal node demote ${ID} && ` : ''}shoal node rm ${ID}`,
    ),
  );
}

/** Spares the new daemon the checks that the upgrade has done, or that were forced. It does not follow from another manager's version that they were. */
export async function confirmUpgrade(
  stateDirectory: string,
  { changes }: UpgradeCheck,
  isForced = false,
): Promise<void> {
  await confirm(stateDirectory, 'firewall');
  if (isForced || changes.length > 0) await confirm(stateDirectory, 'cluster');
}

/** `isInstalled`: the new files have replaced those of the running daemon. `override`: how to upgrade anyway. */
export function upgradeRefusal({ running, obstacles }: UpgradeCheck, isInstalled: boolean, override: string): CliError {
  const reinstall = `Install ${running} on this node again before anything restarts its daemon: the new version may refuse to start.`;
  const lines = [
    `The upgrade was stopped before it changed the cluster. For the steps below, use the client of ${previousRelease} on a manager.`,
    ...obstacles,
    [
      ...(isInstalled && (isPrevious(running) || isTooOld(running)) ? [reinstall] : []),
      'Follow the steps above in their order. Then repeat the upgrade.',
      override,
    ].join('\n'),
  ];
  return new CliError(lines.join('\n\n'));
}

/** What to print before an upgrade that goes ahead; '' if there is nothing to say. */
export function describeCheck({ obstacles, changes }: UpgradeCheck): string {
  const lines = obstacles.map((text) => `WARNING: ignored because of --force: ${text}\n`);
  if (changes.length > 0) lines.push(`The upgrade changes these settings (see the changelog): ${changes.join(', ')}\n`);
  return lines.join('');
}

/** What to print after the upgrade: the notes of the migration. '' if there are none, or the daemon cannot tell, as a worker cannot. */
export async function describeMigration(
  { client }: Pick<CheckContext, 'client'>,
  { running }: UpgradeCheck,
): Promise<string> {
  if (!isPrevious(running)) return '';
  const query = { filters: JSON.stringify({ type: ['cluster'] }) };
  const page = await client.get<EventPage>('/shoal/events', { query }).catch(() => undefined);
  const notes = page?.Events.findLast(({ Action }) => Action === 'migrate')?.Actor.Attributes.message?.split('\n');
  return notes ? `The upgrade has changed the cluster:\n${notes.map((note) => `- ${note}\n`).join('')}` : '';
}
