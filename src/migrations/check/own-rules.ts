// A node's own rules in DOCKER-USER, which a cluster with the defaults of 0.3 has matched against the ports of containers. The check on the first
// manager covers all nodes, but it can be forced or bypassed. So each node is also checked when it changes its version, and only a file overrides that.
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { tryRun } from '../../lab/run.js';
import { ShoalError } from '../../model/errors.js';
import { quoteShellWord } from '../../model/shell-words.js';
import { obstacle, removeRules, rewriteRules } from './check-settings.js';
import { listTables, type RunOnNode, readOwnRules } from './inspect-nodes.js';

const checkedFile = (stateDirectory: string): string => join(stateDirectory, 'firewall-checked');

/** Ends the checks of this node. A full disk must not stop its daemon, or its upgrade. */
export async function markRulesChecked(stateDirectory: string): Promise<void> {
  await writeFile(checkedFile(stateDirectory), '', { mode: 0o600 }).catch(() => {});
}

/** Before a running daemon is replaced. Throws `failed-precondition` if that could open a port. */
export async function checkRulesBeforeUpgrade(stateDirectory: string, runOnNode: RunOnNode = tryRun): Promise<void> {
  if (existsSync(checkedFile(stateDirectory))) return;
  const tables = await listTables(runOnNode);
  if (tables === '' || seesPublishedPort(tables)) return; // without its table, a running daemon forwards nothing
  refuseRules(await readOwnRules(runOnNode), stateDirectory, 'repeat the upgrade');
}

/** For a daemon that may have replaced an earlier one unchecked, as in a new container or at a reboot. Throws as `checkRulesBeforeUpgrade` does. */
export async function checkRulesAtStart(stateDirectory: string): Promise<void> {
  if (existsSync(checkedFile(stateDirectory))) return;
  const isMember = existsSync(join(stateDirectory, 'node.json'));
  if (isMember && !seesPublishedPort(await listTables(tryRun)))
    refuseRules(await readOwnRules(tryRun), stateDirectory, 'start the daemon again');
  await markRulesChecked(stateDirectory);
}

/** Beside an engine with its own table, the chain is missing whatever the setting, and nothing changes. */
const seesPublishedPort = (tables: string): boolean =>
  tables.includes('chain before_iptables {') || tables.includes('table ip docker-bridges');

function refuseRules(rules: readonly string[], stateDirectory: string, lastStep: string): void {
  if (rules.length === 0) return;
  const message = obstacle(
    `this node was not upgraded: its own firewall rules in DOCKER-USER ${rewriteRules}, or they would no longer protect it.`,
    ...rules,
    'For each rule that does not, add one ON EVERY NODE, and save it. Both versions obey a rule that has this in place of --dport and -d:',
    '-m conntrack --ctdir ORIGINAL --ctorigdstport PUBLISHED_PORT',
    `Then confirm that the rules are right, and ${lastStep}:`,
    `$ touch ${quoteShellWord(checkedFile(stateDirectory))}`,
    removeRules,
  );
  throw new ShoalError('failed-precondition', message);
}
