import { listenLabels } from '../../model/service/listen-labels.js';
import type { Problem } from '../../model/status/report.js';
import { explainNotListening } from '../../model/task/readiness.js';
import { adviceByReason } from './advice.js';
import type { Judgement } from './judgement.js';
import { limitationProblems } from './limited-nodes.js';
import type { ServiceSlots } from './service-slots.js';
import { waitingProblems } from './waiting-tasks.js';

/** These concern a rollout whichever task they name, if any. */
const rolloutCodes = [
  'update-paused',
  'update-rolled-back',
  'update-stalled',
  'replicas-missing',
  'tasks-retrying',
  'task-warning',
];

/** What a command that waits for the service shows. Failures of an earlier spec are left out: it may be deploying their fix. */
export function rolloutProblems(slots: ServiceSlots, judgement: Judgement, lacksNode: boolean): Problem[] {
  const { view, service } = slots;
  const concernsRollout = ({ Code, Facts, Excerpts }: Problem) => {
    if (Code === 'tasks-failing' && Facts.task === judgement.health.Update?.Culprit?.TaskID) return false; // the update's problem has it
    const task = view.get('Task', Facts.task ?? '');
    if (Code === 'service-failed' && !Excerpts && !(task && adviceByReason(task))) return false; // `FinalFailure` says as much
    return rolloutCodes.includes(Code) || (task !== undefined && slots.hasPresentSpec(task));
  };
  const isOfPort = (code: string | undefined) => code === 'published-port-unavailable';
  const blocked = [...(service.Endpoint?.Ports.length ? view.list('Node') : [])].filter(({ Description }) =>
    Description?.Limitations.some(({ Code }) => isOfPort(Code)),
  );
  return [
    ...[...judgement.problems, ...judgement.notices].filter(concernsRollout),
    ...(lacksNode ? waitingProblems(view, [judgement]) : []),
    ...limitationProblems(view, blocked, [service]).filter(({ Facts }) => isOfPort(Facts.limitation)),
  ];
}

/** A command may end before a closed port has become a problem. */
export function closedPortWarning(slots: ServiceSlots, { problems, notices }: Judgement): string | undefined {
  if ([...problems, ...notices].some(({ Code }) => Code === 'not-listening')) return undefined;
  if (listenLabels.mode.read(slots.service.Spec?.Labels) === 'off') return undefined; // its nodes may not know yet
  for (const [task] of slots.all) {
    const why = explainNotListening(task);
    if (why && slots.hasPresentSpec(task)) return `${slots.nameOf(task)} ${why.text}. It may still be starting.`;
  }
  return undefined;
}
