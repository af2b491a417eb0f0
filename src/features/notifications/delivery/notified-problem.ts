import { maskOutput } from '../../../model/access/mask-output.js';
import { logCommandOf, type Problem } from '../../../model/status/report.js';
import type { NotifiedProblem } from '../../../model/types.js';
import { cutToBytes } from '../formats/plain-text.js';

/** Texts have what containers and users wrote, and go into the replicated state. */
const text_bytes_max = 1_000;
const line_bytes_max = 300;

export function notifiedProblem(problem: Problem, Since: string, includesLogs = false): NotifiedProblem {
  const { ID, Code, Severity, Message, Details, Remedy, Facts, Excerpts = [] } = problem;
  // By the time it is read, a crash loop has removed the task from the history.
  const Command = problem.Command || logCommandOf(problem, true);
  const line = (text: string) => cutToBytes(text, line_bytes_max);
  return {
    ID,
    Code,
    Severity,
    Message: line(Message),
    // An engine's error has its cause at the end.
    Details: cutToBytes(
      Details || (line(Message) === Message ? '' : `…${Message.slice(line(Message).length - 1)}`),
      text_bytes_max,
    ),
    Remedy: cutToBytes(Remedy, text_bytes_max),
    // A part of a command might do something else.
    Command: line(Command) === Command ? Command : '',
    Facts: Object.fromEntries(Object.entries(Facts).map(([name, value]) => [name, line(value)])),
    Since,
    Until: '',
    Excerpts: includesLogs
      ? Excerpts.map(({ Title, Lines }) => ({ Title: line(Title), Lines: Lines.map((one) => maskOutput(one, [])) }))
      : [],
  };
}

/** What is needed to say that it is over. */
export const withoutAdvice = (problem: NotifiedProblem): NotifiedProblem => ({
  ...problem,
  Details: '',
  Remedy: '',
  Command: '',
  Excerpts: [],
});
