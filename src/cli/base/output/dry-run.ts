import type { Preview } from '../../../model/api-types.js';
import type { Flag } from '../command-line/flag.js';
import type { CommandContext } from '../context.js';
import { alignTable, oneLine } from './table.js';

type DryRunFormat = 'text' | 'json';

/** `--dry-run`, `--dry-run=json` */
export const dryRunFlag: Flag<DryRunFormat> = {
  name: 'dry-run',
  kind: '',
  valueWhenBare: 'text',
  usage: 'Show the effect on tasks and nodes without changing anything (--dry-run=json for JSON)',
  isShoalOnly: true,
  parse(text) {
    if (text !== 'text' && text !== 'json') throw new Error('use text, json');
    return text;
  },
};

/** The query parameter for a dry run. */
export const dryRunQuery = { dryRun: true } as const;

/** Prints the result of a dry run. */
export function printPreview(context: CommandContext, preview: Preview, form: DryRunFormat): void {
  if (form === 'json') {
    context.out.write(`${JSON.stringify(preview, undefined, 4)}\n`);
    return;
  }
  const { Tasks: tasks = [], Nodes: nodes = [] } = preview;
  context.out.write('Dry run: nothing was changed.\n');
  context.out.write(formatChanges(preview.Changes ?? []));
  if (tasks.length > 0) {
    const rows = tasks.map((task) => [
      task.Name,
      task.Action,
      formatNodes(task),
      task.Step ? String(task.Step) : '',
      task.Reason || task.Order,
    ]);
    context.out.write(`\n${formatRows([['TASK', 'ACTION', 'NODE', 'STEP', 'DETAIL'], ...rows])}`);
  }
  if (nodes.length > 0) {
    const rows = nodes.map((node) => [node.Node || node.NodeID, node.Kept ?? 0, node.Stopped ?? 0, node.Started ?? 0]);
    context.out.write(`\n${formatRows([['NODE', 'KEPT', 'STOPPED', 'STARTED'], ...rows])}`);
  }
  context.out.write(`\n${formatSummary(preview)}\n`);
  for (const warning of preview.Warnings ?? []) context.out.write(`Warning: ${oneLine(warning)}\n`);
}

/** One line per changed field: `+` added, `-` removed, `~` changed. */
export function formatChanges(changes: NonNullable<Preview['Changes']>): string {
  return changes
    .map(({ Field: field = '', Before: before = '', After: after = '' }) => {
      const sign = before === '' ? '+' : after === '' ? '-' : '~';
      const values = [before, after].filter((value) => value !== '').join(' -> ');
      return `  ${sign} ${oneLine(`${field}: ${values}`)}\n`;
    })
    .join('');
}

const actionLabels = {
  replace: 'replaced',
  start: 'started',
  stop: 'stopped',
  keep: 'kept',
  wait: 'pending',
} as const;

/** The number of tasks by action, and of steps. */
export function formatSummary(preview: Preview): string {
  const { Tasks: tasks = [], Steps: steps = 0, LumpedFrom: combinedFrom = 0 } = preview;
  const counts = Object.entries(actionLabels).map(([action, word]) => {
    const count = tasks.filter(({ Action }) => Action === action).length;
    return count === 0 ? '' : `${count} ${word}`;
  });
  const total = counts.filter((count) => count !== '').join(', ');
  if (total === '') return 'No tasks affected.';
  const combined = combinedFrom > 0 ? ` (steps from ${combinedFrom} on are combined)` : '';
  const end = preview.Unfinished ? ' (truncated)' : '';
  return `Tasks: ${total}; in ${steps} step${steps === 1 ? '' : 's'}${combined}, if every task starts${end}.`;
}

function formatNodes(task: NonNullable<Preview['Tasks']>[number]): string {
  const from = task.FromNode || task.FromNodeID || '';
  const to = task.ToNode || task.ToNodeID || '';
  if (task.Action === 'keep' || from === to) return to;
  if (from === '') return to;
  return to === '' ? from : `${from} -> ${to}`;
}

function formatRows(rows: readonly (readonly (string | number | undefined)[])[]): string {
  return alignTable(rows.map((row) => row.map((cell) => oneLine(String(cell ?? '')))));
}
