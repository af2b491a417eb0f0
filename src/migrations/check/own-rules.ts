// A node's own rules in DOCKER-USER, which a cluster with the defaults of 0.3 has matched against the ports of containers.
import { obstacle, rewriteRules } from './check-settings.js';
import { inspectThisNode, type RunOnNode } from './inspect-nodes.js';

/** Shoal's nftables table, and the names of all tables. '' if the node has no such table, as after a reboot. */
export async function listTables(runOnNode: RunOnNode): Promise<string> {
  return (
    await runOnNode('sh', ['-c', 'PATH=$PATH:/usr/sbin:/sbin; nft --terse list table ip shoal && nft list tables'])
  ).stdout;
}

/** Why the node's rules stop its upgrade; undefined if it has none, or `tables` show that they already see the published port. */
export async function ownRulesObstacle(runOnNode: RunOnNode, tables: string): Promise<string | undefined> {
  // Beside an engine with its own table, the chain is missing whatever the setting, and nothing changes.
  if (tables.includes('chain before_iptables {') || tables.includes('table ip docker-bridges')) return undefined;
  const { userRules = [] } = await inspectThisNode(runOnNode);
  if (userRules.length === 0) return undefined;
  return obstacle(
    `This node's own firewall rules in DOCKER-USER ${rewriteRules}, or they would no longer protect it.`,
    ...userRules,
    'For each such rule, add one ON EVERY NODE, and save it. Both versions obey a rule that has this in place of --dport and -d:',
    '-m conntrack --ctdir ORIGINAL --ctorigdstport PUBLISHED_PORT',
    'Shoal cannot tell whether you have done that, so you must then confirm it.',
  );
}
