import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import { alignTable, oneLine } from '../base/output/table.js';
import { openRaftState, stateDirFlag } from './state-dir.js';

const quietFlag = booleanFlag('quiet', 'Only display errors', { short: 'q' });

/** Exits with 1 and prints the recovery steps when a manager could not start from this log. */
export const raftVerify: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [stateDirFlag, quietFlag],
  async run(context, values) {
    const state = await openRaftState(context, values);
    const { files, hardState, base, last, membership, damage } = await state.inspect();
    if (!values.get(quietFlag)) {
      const rows = files.map(({ name, bytes, records, firstIndex, lastIndex, state: found }) => {
        const entries = firstIndex === 0 ? (lastIndex === 0 ? '' : `-${lastIndex}`) : `${firstIndex}-${lastIndex}`;
        return [name, String(bytes), String(records), entries, oneLine(found)];
      });
      context.out.write(alignTable([['FILE', 'BYTES', 'RECORDS', 'ENTRIES', 'STATE'], ...rows]));
    }
    if (damage !== undefined) throw new CliError(oneLine(damage));
    if (values.get(quietFlag)) return;
    const { formatMembers } = await import('../../daemon/state/raft-log-reader.js');
    const { term, vote, commit } = hardState;
    context.out.write(`\nEntries ${base.index + 1} to ${last.index}, the last of term ${last.term}\n`);
    context.out.write(`Term ${term}, vote ${vote === 0 ? 'none' : vote}, committed up to at least ${commit}\n`);
    context.out.write(`Members: ${oneLine(formatMembers(membership)) || 'none'}\n`);
  },
};
