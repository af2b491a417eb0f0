import type { CommandContext } from '../../../cli/base/context.js';
import { alignTable, oneLine } from '../../../cli/base/output/table.js';
import type { ImportResult } from '../../../model/api-types.js';
import type { ReportedObject } from './plan.js';

export type ReportFormat = 'text' | 'json';

/** An object of the Docker Swarm with what this cluster does about it; without a cluster that is unknown. */
type Row = ReportedObject & { Action?: string };

/** This cluster's answers, before the import and after it. */
const answerTexts: Readonly<Record<string, readonly [before: string, after: string]>> = {
  create: ['new', 'created'],
  update: ['to update', 'updated'],
  keep: ['same', 'same'],
  skip: ['skipped', 'skipped'],
  refuse: ['differs', 'differs'],
};

/** Prints a line for each object. `result` is this cluster's answer; undefined: there is none to compare with. */
export function printReport(
  { out }: CommandContext,
  report: readonly ReportedObject[],
  result: ImportResult | undefined,
  { format, isDone }: { format: ReportFormat; isDone: boolean },
): void {
  const answers = new Map((result?.Objects ?? []).map((one) => [`${one.Kind} ${one.Name}`, one]));
  const rows = report.map((object): Row => {
    const answer = answers.get(`${object.Kind} ${object.Name}`);
    if (answer === undefined) return object;
    const isUnread = !isDone && object.Kind === 'secret' && answer.Action === 'keep';
    const reason = isUnread ? 'its value is not compared in a dry run' : answer.Reason;
    return {
      ...object,
      ...(answer.Action && { Action: answer.Action }),
      Remarks: [...object.Remarks, ...(reason ? [reason] : [])],
    };
  });
  if (format === 'json') {
    out.write(`${JSON.stringify(rows, undefined, 4)}\n`);
    return;
  }
  const columns =
    result === undefined ? ['KIND', 'NAME', 'SPEC', 'REMARKS'] : ['KIND', 'NAME', 'SPEC', 'HERE', 'REMARKS'];
  const cells = rows.map(({ Kind, Name, Result, Action, Remarks }) => [
    Kind,
    oneLine(Name),
    Result,
    ...(result === undefined ? [] : [answerTexts[Action ?? '']?.[isDone ? 1 : 0] ?? '']),
    oneLine(Remarks.join('; ')),
  ]);
  out.write(alignTable([columns, ...cells]));
  const count = (of: ReportedObject['Result']) => rows.filter(({ Result }) => Result === of).length;
  out.write(`\n${count('unchanged')} unchanged, ${count('adapted')} adapted, ${count('omitted')} omitted\n`);
}
