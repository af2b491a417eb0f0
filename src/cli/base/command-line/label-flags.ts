import { type LabelMap, type LabelPlace, type LabelRow, turnedOff } from '../../../model/labels/label-row.js';
import { rowsOn } from '../../../model/labels/label-table.js';
import { booleanFlag, type Flag, type FlagValues, parseBoolean, valueFlag } from './flag.js';

/** The value of each is that of its label; '' removes the label. */
type LabelFlags = ReadonlyMap<LabelRow, Flag<string>>;

/** The flags that the table of labels declares for a kind of object, but for those of lists. */
export function labelFlagsOn(place: LabelPlace): LabelFlags {
  const rows = rowsOn(place).filter(({ flag, keyOf }) => flag !== undefined && keyOf === undefined);
  return new Map(rows.map((row) => [row, { ...flagOf(row), isShoalOnly: true }]));
}

function flagOf(row: LabelRow): Flag<string> {
  const { flag = '', help, kind, parse, isJoined, unset } = row;
  const shown = row.default ?? unset;
  if (kind === '') return { ...booleanFlag(flag, help), parse: (text) => (parseBoolean(text) ? 'true' : '') };
  const read = (text: string, before: string | undefined) => {
    if (text === '' || text === unset) return '';
    if (text === turnedOff && row.protection) return text;
    const all = isJoined && before ? `${before},${text}` : text;
    if (kind !== undefined) parse(all);
    return all;
  };
  return valueFlag(flag, kind ?? 'string', help, read, {
    defaultText: shown && (/^\d+$/.test(shown) ? shown : `"${shown}"`),
    values: parse.words,
  });
}

/** The labels as the given flags change them. */
export function applyLabelFlags(
  flags: LabelFlags,
  before: LabelMap | null | undefined,
  values: FlagValues,
): Record<string, string> | undefined {
  const given = [...flags].filter(([, flag]) => values.has(flag));
  if (given.length === 0) return before ? { ...before } : undefined;
  const labels = { ...before };
  for (const [removed] of given.filter(([, flag]) => values.get(flag) === '')) {
    delete labels[removed.name];
    for (const { name, main } of rowsOn(removed.on)) if (main === removed.name) delete labels[name];
  }
  for (const [{ name }, flag] of given) if (values.get(flag)) labels[name] = values.get(flag)!;
  return labels;
}

/** What shells offer as a label: `name=value` where the values are known, otherwise as much as is. `names` is for removing one. */
export function labelCompletions(place: LabelPlace): { pairs: string[]; names: string[] } {
  const rows = rowsOn(place);
  const start = ({ name }: LabelRow) => name.replace(/[A-Z].*/, '');
  const pairs = rows.flatMap((row) =>
    row.pattern ? start(row) : (row.parse.words ?? ['']).map((word) => `${row}=${word}`),
  );
  return { pairs: [...new Set(pairs)], names: [...new Set(rows.map(start))] };
}
