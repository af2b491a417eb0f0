import type { DesiredTunnel } from '../overlay/desired-tunnels.js';
import { diffCommands } from '../overlay/ip-commands.js';
import { sysctlsFor } from '../overlay/sysctls.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { findDifference, parseNftListing } from '../tools/nft-listing.js';
import { type Ruleset, renderRuleset } from '../tools/nft-ruleset.js';
import type { DesiredState } from './desired-state.js';
import { comparisonTableName, tableName } from './identifiers.js';
import type { ObservedState, ObservedTunnel } from './observed-state.js';

/**
 * The differences between the desired and the observed state, a line each. Unlike the resync every few seconds it compares the text of every rule:
 * a temporary table is made from the desired rules, and nft's listings of both are compared. Throws what the tools throw.
 */
export async function findDifferences(
  desired: DesiredState,
  actual: ObservedState,
  tools: KernelTools,
): Promise<string[]> {
  return [
    ...missingCommands(desired.tunnel, actual),
    ...actual.bypassing.map((setting) => `not applied: link set ${setting} 1`),
    ...(await tableDifferences('ip', desired.rules?.ipv4, tools)),
    ...(await tableDifferences('ip6', desired.rules?.ipv6, tools)),
    ...sysctlDifferences(desired.tunnel, desired.balancesPorts, tools),
  ];
}

export function missingCommands(desired: DesiredTunnel, actual: ObservedTunnel): string[] {
  const { ip, bridge } = diffCommands(desired, actual);
  return [...ip.map((line) => `not applied: ip ${line}`), ...bridge.map((line) => `not applied: bridge ${line}`)];
}

export function sysctlDifferences(desired: DesiredTunnel, balancesPorts: boolean, tools: KernelTools): string[] {
  if (desired.tunnel === undefined) return [];
  return [...sysctlsFor(desired, balancesPorts)].flatMap(([path, value]) => {
    const found = tools.sysctl(path);
    return found === undefined || found === value ? [] : `${path} is ${found}, not ${value}`;
  });
}

async function tableDifferences(
  family: Ruleset['family'],
  rules: Ruleset | undefined,
  tools: KernelTools,
): Promise<string[]> {
  const text = await tools.run('nft', ['list', 'table', family, tableName]).catch(() => undefined);
  if (text === undefined || rules === undefined) {
    if (text === rules) return [];
    const table = `table ${family} ${tableName}`;
    return [text === undefined ? `${table} is missing` : `unexpected ${table}`];
  }
  const found = parseNftListing(text);
  const difference = findDifference(found, rules);
  if (difference !== undefined) return [difference];
  const chains = await wordsOf(rules, tools);
  return [...chains].flatMap(([name, desired]) =>
    desired.flatMap((rule, at) => {
      const is = found.chains.get(name)?.[at];
      return is === rule ? [] : [`chain ${name} of ${family} has "${is}", not "${rule}"`];
    }),
  );
}

/** The rules by chain, as nft formats them. */
async function wordsOf(
  { chains, ...rest }: Ruleset,
  tools: KernelTools,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const { family } = rest;
  const unhooked = new Map([...chains].map(([name, { rules }]) => [name, { hook: '', rules }]));
  await tools.run('nft', ['-f', '-'], renderRuleset({ ...rest, chains: unhooked }, comparisonTableName));
  try {
    return parseNftListing(await tools.run('nft', ['list', 'table', family, comparisonTableName])).chains;
  } finally {
    await tools.run('nft', ['delete', 'table', family, comparisonTableName]);
  }
}
