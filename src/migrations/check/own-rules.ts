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

/**
 * Before this version replaces an earlier daemon, and at each start, since it may have done so unchecked: in a new container, or at a reboot. Throws
 * `failed-precondition` if that could open a port.
 */
export async function checkOwnRules(stateDirectory: string, runOnNode: RunOnNode = tryRun): Promise<void> {
  const isMember = existsSync(join(stateDirectory, 'node.json'));
  if (!isMember || existsSync(checkedFile(stateDirectory))) return;
  const tables = await listTables(runOnNode);
  // Beside an engine with its own table, the chain is missing whatever the setting, and nothing changes.
  if (tables.includes('chain before_iptables {') || tables.includes('table ip docker-bridges')) return;
  const rules = await readOwnRules(runOnNode);
  if (rules.length === 0) return;
  const message = obstacle(
    `this node was not upgraded: its own firewall rules in DOCKER-USER ${rewriteRules}, or they would no longer protect it.`,
    ...rules,
    "For each rule in DOCKER-USER that names a container's port or address, insert one like this ON EVERY NODE, and save it. Both versions obey it:",
    'iptables -I DOCKER-USER -p tcp -m conntrack --ctdir ORIGINAL --ctorigdstport PUBLISHED_PORT -j DROP',
    'When the rules are right, confirm that on this node only. The new daemon does not start without it:',
    `$ touch ${quoteShellWord(checkedFile(stateDirectory))}`,
    `Then repeat the upgrade, or start the daemon. ${removeRules}`,
  );
  throw new ShoalError('failed-precondition', message);
}
