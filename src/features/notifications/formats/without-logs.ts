import type { Notification, NotifiedProblem } from '../../../model/types.js';

/**
 * The errors that end with a program's output: of hooks, of a volume's backup command, and of the daemon's. They have no field for it, since Docker's
 * clients show only the text, and nodes of all versions write them this way.
 */
const quotingError =
  /((?:post-start|pre-stop) hook failed[^:]*(?=: )|the backup command (?:exited with|printed nothing|lost its|had errors)[^:]*(?=: )|Command failed: \S+).*/s;

const withoutOutput = (text: string) => text.replace(quotingError, '$1');

/** For a receiver that must not get what tasks and commands have printed. */
export function withoutLogs(notification: Notification): Notification {
  const { Begun, Over, Deployments } = notification;
  return {
    ...notification,
    Begun: Begun.map(problemWithoutLogs),
    Over: Over.map(problemWithoutLogs),
    Deployments: Deployments.map((one) => ({ ...one, Reason: withoutOutput(one.Reason) })),
  };
}

function problemWithoutLogs(problem: NotifiedProblem): NotifiedProblem {
  const { Message, Details, Facts } = problem;
  // See `notifiedProblem`: the details may be the rest of a long message.
  const continuesOutput = Details.startsWith('…') && quotingError.test(Message.slice(0, -1) + Details.slice(1));
  return {
    ...problem,
    Message: withoutOutput(Message),
    Details: continuesOutput ? '' : withoutOutput(Details),
    Facts: Object.fromEntries(Object.entries(Facts).map(([name, value]) => [name, withoutOutput(value)])),
    Excerpts: [],
  };
}
