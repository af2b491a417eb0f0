import { ShoalError } from '../../model/errors.js';
import { isSchedulable } from '../../model/node/availability.js';
import { unmetConstraints } from '../../model/node/constraints.js';
import { quoteShellWord } from '../../model/shell-words.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Service } from '../../model/types.js';
import type { View } from '../../store/view.js';

/**
 * Refuses `--start-empty` if constraints exclude every node that takes tasks (without any, every node that is up): it would give up the data and start nothing. Only
 * warns if the caller accepts the loss. `service`: after the update.
 */
export function checkEmptyStart(view: View, service: Service, acceptsLoss: boolean): string[] {
  // A task that has its node starts there, even if the node is paused.
  if (![...view.tasksOfService(service.ID)].some((task) => task.NodeID === '' && isDesiredUp(task))) return [];
  const spec = service.Spec!;
  const ready = [...view.list('Node')].filter(({ Status }) => Status?.State === 'ready');
  const [fewestUnmet = []] = (ready.some(isSchedulable) ? ready.filter(isSchedulable) : ready)
    .map((node) => unmetConstraints(node, spec.TaskTemplate))
    .sort((a, b) => a.length - b.length);
  if (fewestUnmet.length === 0) return [];
  const cause = `no available node satisfies the placement constraints of ${spec.Name}`;
  const flags = fewestUnmet.map((constraint) => `--constraint-rm ${quoteShellWord(constraint)}`).join(' ');
  if (acceptsLoss)
    return [
      `${cause}, so its tasks still wait. To start them on another node: shoal service update ${flags} ${spec.Name}`,
    ];
  throw new ShoalError(
    'failed-precondition',
    `${cause}, so --start-empty would give up its data and start nothing. Nothing was changed; "shoal status" shows how to recover. ` +
      `To give up the data anyway, add --accept-data-loss. To start empty on another node, add ${flags}`,
  );
}
