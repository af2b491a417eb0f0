import type { Ruleset } from '../tools/nft-ruleset.js';
import { timeoutTableName } from './identifiers.js';
import { ourConnections } from './nft-expressions.js';

/**
 * How long connection tracking keeps a silent TCP connection of which one side has closed. The kernel's defaults are one and two minutes; an answer
 * that comes later has lost its translation, and never reaches the client.
 */
export const halfClosedTimeout_s = 3600;

/**
 * Commands that give this timeout to the connections that Shoal redirects and to those from overlay networks; the host's own settings stay. The table
 * is one of its own, and is never replaced: connections lose a timeout whose table is deleted, and not every kernel has such timeouts.
 */
export function renderHalfClosedTimeout(family: Ruleset['family']): string {
  const table = `${family} ${timeoutTableName}`;
  const policy = `{ fin_wait: ${halfClosedTimeout_s}, close_wait: ${halfClosedTimeout_s} }`;
  const rule = (chain: string, match: string) =>
    `add rule ${table} ${chain} ct status ! confirmed meta l4proto tcp ${match} ct timeout set "half_closed"`;
  const chain = (hook: string) => [
    `add chain ${table} ${hook} { type filter hook ${hook} priority 70; policy accept; }`,
    `flush chain ${table} ${hook}`,
    rule(hook, ourConnections(0, 0)),
  ];
  return `${[
    `add table ${table}`,
    `add ct timeout ${table} half_closed { protocol tcp; l3proto ${family}; policy = ${policy}; }`,
    ...chain('input'),
    ...chain('postrouting'),
    rule('postrouting', 'iifname "shl*"'),
  ].join('\n')}\n`;
}
