import type { GitLog, GitSource, OperationInit } from '../../model/types.js';
import type { View } from '../../store/view.js';

// A run's log is in the replicated state, so every manager can follow it, and it outlasts the leader that wrote it.

/** Characters. Of a longer log the end stays. */
const logLength_max = 128 * 1024;
/** Parts are merged at this number: writing the whole log with each line would fill Raft's log. */
const parts_max = 32;

const partsOf = (view: View, stack: string, run: number): GitLog[] =>
  [...view.list('GitLog')]
    .filter(({ Stack, Run }) => Stack === stack && Run === run)
    .sort((a, b) => a.Offset - b.Offset);

const endOf = (parts: readonly GitLog[]) => (parts.at(-1)?.Offset ?? 0) + (parts.at(-1)?.Text.length ?? 0);
const removePart = ({ ID }: GitLog): OperationInit => ({ Action: 'remove', Kind: 'GitLog', ID });

export function appendToRunLog(view: View, Stack: string, Run: number, added: string): OperationInit[] {
  const parts = partsOf(view, Stack, Run);
  const end = endOf(parts) + added.length;
  const isFull = parts.length >= parts_max || end - (parts[0]?.Offset ?? 0) > 1.5 * logLength_max;
  const merged = isFull ? parts : [];
  const Text = lastLinesWithin(merged.map((part) => part.Text).join('') + added, logLength_max);
  const ID = `${Stack}/${Run}/${end}`;
  return [
    { Action: 'check', Kind: 'GitSource', ID: Stack },
    ...merged.map(removePart),
    { Action: 'create', ID, GitLog: { ID, Stack, Run, Offset: end - Text.length, Text } },
  ];
}

export function lastLinesWithin(text: string, length: number): string {
  return text.length <= length ? text : text.slice(text.indexOf('\n', text.length - length) + 1);
}

export const omittedLines = '[lines omitted]\n';

export function readRunLog(view: View, stack: string, run: number, offset: number): { Text: string; Offset: number } {
  const parts = partsOf(view, stack, run);
  const text = parts.map(({ Text, Offset }) => Text.slice(Math.max(0, offset - Offset))).join('');
  return {
    Text: (parts[0]?.Offset ?? 0) > offset ? omittedLines + text : text,
    Offset: Math.max(offset, endOf(parts)),
  };
}

export function removeLogsOfFormerRuns(view: View, { ID, Runs }: Pick<GitSource, 'ID' | 'Runs'>): OperationInit[] {
  return [...view.list('GitLog')]
    .filter(({ Stack, Run }) => Stack === ID && !Runs.some((run) => run.Number === Run))
    .map(removePart);
}
