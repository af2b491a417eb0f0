import { parseUnsignedInteger } from '../../model/unsigned-integer.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { valueFlag } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import { alignTable, oneLine } from '../base/output/table.js';
import { openRaftState, stateDirFlag } from './state-dir.js';

function parseIndex(word: string): number {
  const value = parseUnsignedInteger(word);
  if (value === undefined) throw new Error('use the index of an entry, such as 1200');
  return value;
}

const fromFlag = valueFlag('from', 'uint', 'Index of the first entry to display', parseIndex);
const toFlag = valueFlag('to', 'uint', 'Index of the last entry to display', parseIndex);

/** Prints every record of the log in write order; with --from or --to, only entries. */
export const raftDump: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [stateDirFlag, fromFlag, toFlag],
  async run(context, values) {
    const state = await openRaftState(context, values);
    const from = values.get(fromFlag) ?? 0;
    const to = values.get(toFlag) ?? Number.POSITIVE_INFINITY;
    const isRange = values.has(fromFlag) || values.has(toFlag);
    const rows = [['FILE', 'OFFSET', 'BYTES', 'TYPE', 'INDEX', 'TERM', 'CONTENT']];
    const { damage } = await state.dump((line) => {
      const isEntry = ['normal', 'membership', 'noop'].includes(line.type);
      if (isRange && !(isEntry && line.index >= from && line.index <= to)) return;
      const shown = line.index === 0 ? '' : String(line.index);
      const numbers = [String(line.offset), String(line.bytes), line.type, shown, String(line.term)];
      rows.push([line.file, ...numbers, oneLine(line.content)]);
    });
    context.out.write(alignTable(rows));
    if (damage !== undefined) throw new CliError(oneLine(damage));
  },
};
