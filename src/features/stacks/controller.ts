import type { FeatureController } from '../../manager/controllers/controller.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Deployment } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { removeEntry } from './history/entries.js';

const stackKinds = ['Service', 'Network', 'Secret', 'Config'] as const;

/** Moves the history of a stack to the trash with the last of its objects. Clients remove a stack object by object, and tell nobody when they are done. */
export const createStackHistoryController: FeatureController = () => {
  /** The stacks that may have a history and nothing else. Undefined: any, for all that a new leader knows. */
  let doubtful: Set<string> | undefined;
  return {
    name: 'stack-history',
    concerns(change, view) {
      if (!stackKinds.some((one) => one === change.kind) || view.count('Deployment') === 0) return false;
      const { before, after } = change as Change<(typeof stackKinds)[number]>;
      const [was, is] = [before, after].map((object) => object && stackOf(object));
      if (!was || was === is) return false;
      doubtful?.add(was);
      return true;
    },

    plan(view, now) {
      const deployments = [...view.list('Deployment')].filter((one) => doubtful?.has(stackOf(one)) ?? true);
      const empty = emptyStacks(view, deployments);
      doubtful = empty; // the plan may fail
      const Operations = deployments
        .filter((deployment) => empty.has(stackOf(deployment)))
        .map((deployment) => ({ ...removeEntry(deployment), ToTrash: true }));
      const Time = new Date(now).toISOString();
      return { transactions: Operations.length === 0 ? [] : [{ Operations, Origin: 'stacks', Time }] };
    },
  };
};

/** The store has no index of stacks. So all objects are searched, but only for a stack that has lost all services and networks of its deployments. */
function emptyStacks(view: View, deployments: readonly Deployment[]): Set<string> {
  const empty = new Set(deployments.map(stackOf));
  for (const { Content } of deployments) {
    const services = Content!.Services.map(({ Spec }) => view.byName('Service', Spec!.Name));
    const networks = Content!.Networks.map(({ Name }) => view.byName('Network', Name));
    for (const object of [...services, ...networks]) if (object) empty.delete(stackOf(object));
  }
  if (empty.size > 0)
    for (const kind of stackKinds) for (const object of view.list(kind)) empty.delete(stackOf(object));
  return empty;
}
