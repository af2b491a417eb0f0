import { countOf } from '../../data/format.js';
import type { PreviewObject } from '../api-objects.js';

type PreviewedTask = NonNullable<PreviewObject['Tasks']>[number];

/**
 * What a change would do to tasks, in sentences. Those of `service` come first and need no name; a change may also give others the room that they
 * wait for.
 */
export function describePreview({ Tasks: tasks = [], Unfinished: isTruncated }: PreviewObject, service = ''): string[] {
  const affected = Map.groupBy(tasks, (task) => (service === '' ? '' : (task.Service ?? '')));
  const names = [...affected.keys()].sort((a, b) => Number(b === service) - Number(a === service));
  const sentences = names.flatMap((name) => {
    const found = describeTasks(affected.get(name)!);
    return name === service ? found : found.map((sentence) => `${name}: ${sentence}`);
  });
  if (sentences.length === 0) sentences.push('No task is affected.');
  if (isTruncated) sentences.push('The preview is truncated.');
  return sentences;
}

function describeTasks(tasks: readonly PreviewedTask[]): string[] {
  const by = (action: string) => tasks.filter(({ Action }) => Action === action);
  const [replaced, started, stopped] = [by('replace'), by('start'), by('stop')];
  const sentences: string[] = [];
  if (replaced.length > 0) sentences.push(describeReplaced(replaced));
  if (started.length > 0) sentences.push(`${countOf(started.length, 'task')} will start${onNodes(started, 'ToNode')}.`);
  if (stopped.length > 0)
    sentences.push(`${countOf(stopped.length, 'task')} will stop${onNodes(stopped, 'FromNode')}.`);
  for (const [reason, group] of Map.groupBy(by('wait'), ({ Reason }) => Reason ?? '')) {
    const names = group.length > 3 ? countOf(group.length, 'task') : group.map(({ Name }) => Name).join(', ');
    sentences.push(`${names} will have to wait${reason === '' ? '' : `: ${reason}`}.`);
  }
  return sentences;
}

function describeReplaced(tasks: readonly PreviewedTask[]): string {
  const startsFirst = tasks.every(({ Order }) => Order === 'start-first');
  const order = startsFirst ? 'stops once its successor runs' : 'stops before its successor starts';
  if (tasks.length === 1) return `1 task will be replaced: it ${order}.`;
  const steps = Map.groupBy(tasks, ({ Step }) => String(Step ?? 0));
  const together = Math.max(...[...steps.values()].map(({ length }) => length));
  const pace =
    together === tasks.length ? 'all at the same time' : together === 1 ? 'one at a time' : `${together} at a time`;
  return `${countOf(tasks.length, 'task')} will be replaced, ${pace}: each ${order}.`;
}

/** ` on node-1 and node-2`; nothing where there are many. */
function onNodes(tasks: readonly PreviewedTask[], field: 'FromNode' | 'ToNode'): string {
  const names = [...new Set(tasks.map((task) => task[field] ?? ''))].filter(Boolean).sort();
  if (names.length === 0 || names.length > 4) return '';
  return ` on ${new Intl.ListFormat('en').format(names)}`;
}

/** Whether the service does not answer for a while: its only task stops before the successor starts. */
export function hasInterruption({ Tasks: tasks = [] }: PreviewObject, service: string): boolean {
  const own = tasks.filter(({ Service, Action }) => Service === service && (Action === 'keep' || Action === 'replace'));
  return own.length === 1 && own[0]!.Action === 'replace' && own[0]!.Order !== 'start-first';
}
