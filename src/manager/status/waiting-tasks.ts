import { massSilenceLabels } from '../../model/node/mass-silence-labels.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import { factsOf, reasonCodeOf } from '../../model/reasons/reasons.js';
import type { Problem } from '../../model/status/report.js';
import type { Task } from '../../model/types.js';
import { countOf } from '../../model/wording.js';
import type { View } from '../../store/view.js';
import { adviceFor, fitsNoAbsentNode } from './advice.js';
import { type Judgement, newProblem } from './judgement.js';

/** Tasks of any services that wait for the same reason have the same remedy. */
export function waitingProblems(view: View, judgements: readonly Judgement[]): Problem[] {
  const groups = new Map<string, { count: number; services: Map<string, Task>; isOutage: boolean }>();
  for (const { health, waiting, outage } of judgements) {
    for (const task of waiting) {
      const reason = fitsNoAbsentNode(view, task) ? 'constraint' : (reasonCodeOf(task.Status) ?? 'unknown');
      const group = groups.getOrInsertComputed(reason, () => ({ count: 0, services: new Map(), isOutage: false }));
      group.count++;
      group.isOutage ||= outage !== undefined;
      group.services.set(health.Name, task);
    }
  }
  return Array.from(groups, ([reason, { count, services, isOutage }]) => {
    const names = [...services.keys()].sort();
    const first = services.get(names[0]!)!;
    const isAlike = [...services.values()].every(({ Status }) => Status?.Err === first.Status?.Err);
    const causes = names.slice(0, 3).map((name) => `${name}: ${services.get(name)?.Status?.Err}`);
    const tasks = `${countOf(count, 'task')} of ${abbreviatedList(names)}`;
    const silence = factsOf(first.Status, 'mass-silence');
    return newProblem('tasks-waiting', reason, {
      Severity: isOutage ? 'error' : 'warning',
      Message: `${tasks} cannot be scheduled`,
      Details: isAlike ? (first.Status?.Err ?? '') : causes.join('. '),
      Remedy: adviceFor(view, first),
      ...(silence && describeSilence(tasks, silence)),
      Facts: {
        ...silence,
        reason,
        tasks: String(count),
        services: names.join(','),
        ...(names.length === 1 && { serviceID: first.ServiceID }),
      },
    });
  });
}

function describeSilence(tasks: string, { since = '', until = '' }) {
  return {
    Message: `Most nodes became unreachable at the same time: ${tasks} will be replaced gradually`,
    Details: `The managers may be behind a network partition while those tasks still run. The last task will be replaced by ${until.slice(0, 19)}Z.`,
    Remedy:
      'Check the network connection of the managers. Nodes that return keep their tasks. If the nodes have really failed, an administrator can replace all their tasks now:',
    Command: `shoal swarm update --${massSilenceLabels.confirmed.flag} ${since}`,
  };
}
