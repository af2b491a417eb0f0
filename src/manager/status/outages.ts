import { abbreviatedList } from '../../model/node/node-names.js';
import { factsOf } from '../../model/reasons/reasons.js';
import { isJob } from '../../model/service/service-mode.js';
import type { Problem } from '../../model/status/report.js';
import { type Judgement, newProblem } from './judgement.js';
import { runsOnLiveNode, type ServiceSlots, type SlotHistory } from './service-slots.js';

/** See Judgement. `lacking`: the slots that are to have a running task, and have none. */
export function findOutage(slots: ServiceSlots, lacking: readonly SlotHistory[]): Judgement['outage'] {
  const { view, service, tasks } = slots;
  if (lacking.length === 0 || isJob(service.Spec?.Mode) || tasks.some((task) => runsOnLiveNode(view, task)))
    return undefined;
  const lastRuns = lacking.map((slot) => slot.find(({ Status }) => Status?.RunningAt));
  return lastRuns.some((task) => factsOf(task?.Status, 'interrupted')?.cause === 'engine') ? 'interrupted' : 'other';
}

/** One problem for all services that a reboot has taken down, and of which nothing else is reported. */
export function interruptionProblems(judgements: readonly Judgement[]): Problem[] {
  const isReported = ({ problems, waiting }: Judgement) =>
    waiting.length > 0 || problems.some(({ Severity }) => Severity === 'error');
  const names = judgements
    .filter((one) => one.outage === 'interrupted' && !one.health.IsUp && !isReported(one))
    .map(({ health }) => health.Name)
    .sort();
  if (names.length === 0) return [];
  return [
    newProblem('services-interrupted', '', {
      Severity: 'error',
      Message: `${abbreviatedList(names)} ${names.length === 1 ? 'has' : 'have'} no running task`,
      Details: 'A restart of the machine or of Docker Engine has interrupted the tasks.',
      Remedy: 'New tasks start automatically. To see their progress:',
      Command: `shoal service ps ${names[0]}`,
      Facts: { services: names.join(',') },
    }),
  ];
}
