import type { KernelTools } from '../tools/kernel-tools.js';
import { isOurID, isOurPriority, type XfrmConfig, type XfrmPolicy, type XfrmState } from './xfrm-config.js';

/** Shoal's IPsec states and policies in the kernel. Throws what the tools throw, for example if the kernel has no IPsec. */
export async function observeXfrmConfig(tools: KernelTools): Promise<XfrmConfig> {
  const [states, policies] = await Promise.all([
    tools.run('ip', ['-4', 'xfrm', 'state', 'list']),
    tools.run('ip', ['-4', 'xfrm', 'policy', 'list']),
  ]);
  return { states: parseStates(states), policies: parsePolicies(policies) };
}

/** An entry begins with an unindented line; its further lines are indented. */
function entriesOf(text: string): string[] {
  return text.split(/\n(?=src )/).filter((entry) => entry.startsWith('src '));
}

/** Shoal's states in the output of `ip xfrm state list`, which has no JSON form. */
export function parseStates(text: string): XfrmState[] {
  return entriesOf(text).flatMap((entry) => {
    const ends = /^src (\S+) dst (\S+)/.exec(entry);
    const ids = /proto esp spi (0x[0-9a-f]+) reqid (\d+)/.exec(entry);
    if (ends === null || ids === null || !isOurID(Number(ids[2]))) return [];
    const key = /aead \S+ 0x([0-9a-f]+) /.exec(entry)?.[1] ?? '';
    return [{ from: ends[1]!, to: ends[2]!, spi: Number(ids[1]), reqid: Number(ids[2]), key }];
  });
}

/** Shoal's policies in the output of `ip xfrm policy list`. */
export function parsePolicies(text: string): XfrmPolicy[] {
  return entriesOf(text).flatMap((entry): XfrmPolicy[] => {
    const selector = /^src (\S+) dst (\S+) proto udp (?:.*\s)?dport (\d+)/.exec(entry);
    const rank = /dir (in|out) (.*)priority (\d+)/.exec(entry);
    if (selector === null || rank === null || !isOurPriority(Number(rank[3]))) return [];
    const template = /tmpl src (\S+) dst (\S+)\s+proto esp (?:spi (0x[0-9a-f]+)\S* )?reqid (\d+)/.exec(entry);
    return [
      {
        direction: rank[1] as XfrmPolicy['direction'],
        from: selector[1]!,
        to: selector[2]!,
        port: Number(selector[3]),
        priority: Number(rank[3]),
        association: template
          ? { from: template[1]!, to: template[2]!, spi: Number(template[3] ?? 0), reqid: Number(template[4]) }
          : undefined,
      },
    ];
  });
}
