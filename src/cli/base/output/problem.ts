import { excerptLines, logCommandOf, type Problem } from '../../../model/status/report.js';
import { oneLine } from './table.js';

/** A problem with its evidence and its remedies, without a final line break. */
export function describeProblem(problem: Problem, label: string = problem.Severity): string {
  const { Message, Details, Excerpts = [], Alternatives = [] } = problem;
  const remedies = [problem, { Remedy: '', Command: logCommandOf(problem) }, ...Alternatives];
  return [
    `${label}: ${Message}`,
    Details,
    ...Excerpts.flatMap(excerptLines),
    ...remedies.flatMap(({ Remedy, Command }) => [Remedy, Command && `$ ${Command}`]),
  ]
    .filter((line) => line !== '')
    .map(oneLine)
    .join('\n  ');
}
