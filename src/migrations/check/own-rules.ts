// A node's own rules in DOCKER-USER, which a cluster with the defaults of 0.3 has matched against the ports of containers. The check on the first
// manager covers all nodes, but it can be forced or bypassed. So each node is also checked when it changes its version, and only a file overrides that.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { tryRun } from '../../lab/run.js';
import { ShoalError } from '../../model/errors.js';
import { obstacle, removeRules, rewriteRules } from './check-settings.js';
import { commandToConfirm, isConfirmed } from './confirmations.js';
import { listTables, type RunOnNode, readOwnRules } from './inspect-nodes.js';

export const refusedFile = (stateDirectory: string): string => join(stateDirectory, 'firewall-refused');
export const isMember = (stateDirectory: string): boolean => existsSync(join(stateDirectory, 'node.json'));

export interface RulesAtRisk {
  refusal: ShoalError;
  /** False: neither Shoal's nftables table nor a manager has shown what the rules match. */
  isCertain: boolean;
}

/** Undefined if this version cannot open a port that the node's rules protect, or the owner has confirmed them. */
export async function findRulesAtRisk(stateDirectory: string, runOnNode: RunOnNode): Promise<RulesAtRisk | undefined> {
  if (isConfirmed(stateDirectory, 'firewall')) return undefined;
  const rules = await readOwnRules(runOnNode);
  if (rules.length === 0) return undefined;
  const tables = await listTables(runOnNode);
  // Beside an engine with its own table, the chain is missing whatever the setting, and nothing changes.
  if (tables.includes('chain before_iptables {') || tables.includes('table ip docker-bridges')) return undefined;
  const message = obstacle(
    `this node was not upgraded: its own firewall rules in DOCKER-USER ${rewriteRules}, or they would no longer protect it.`,
    ...rules,
    "Copy each rule that names a container's port or address, with the same source, target and order, ON EVERY NODE, and save it. In the copy, replace --dport and -d with this match, which both versions obey:",
    '-m conntrack --ctdir ORIGINAL --ctorigdstport PUBLISHED_PORT',
    'When the rules are right, confirm that on this node only. The new daemon does not start without it:',
    commandToConfirm(stateDirectory, 'firewall'),
    `Then repeat the upgrade, or start the daemon. ${removeRules}`,
  );
  const isCertain = tables !== '' || existsSync(refusedFile(stateDirectory));
  return { refusal: new ShoalError('failed-precondition', message), isCertain };
}

/** Before this version replaces a running daemon, which serves on after a refusal. Throws `failed-precondition` if that could open a port. */
export async function checkOwnRules(stateDirectory: string, runOnNode: RunOnNode = tryRun): Promise<void> {
  const risk = isMember(stateDirectory) && (await findRulesAtRisk(stateDirectory, runOnNode));
  if (risk) throw risk.refusal;
}
