import type { CommandSpec } from '../base/command-line/command.js';
import { CliError } from '../base/errors.js';

/** Checks the node that the command is connected to. */
export const networkVerify: CommandSpec = {
  usage: '',
  flags: [],
  async run(context) {
    const { Revision, Differences, Delays, Unreachable } = await context.client.get<{
      Revision: number;
      Differences: string[];
      /** Latency of recent changes in milliseconds. */
      Delays: { Count: number; Median: number; Max: number };
      Unreachable?: { NodeID: string; Addr: string }[];
    }>('/shoal/networks/verify');
    const { Count, Median, Max } = Delays;
    if (Count > 0) {
      const changes = Count === 1 ? 'Last change' : `Last ${Count} changes`;
      context.out.write(`${changes} applied within ${Median} ms (median; maximum ${Max} ms)\n`);
    }
    for (const { NodeID, Addr } of Unreachable ?? []) {
      context.out.write(`Node ${NodeID} (${Addr}) is unreachable from here; its tasks are avoided\n`);
    }
    if (Differences.length === 0) {
      context.out.write(`Kernel state matches (revision ${Revision})\n`);
      return;
    }
    context.out.write(`${Differences.join('\n')}\n`);
    throw new CliError(`kernel state does not match (revision ${Revision})`);
  },
};
