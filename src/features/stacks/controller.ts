import type { Controller, FeatureController } from '../../manager/controllers/controller.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { OperationInit } from '../../model/types.js';
import type { View } from '../../store/view.js';

const stackKinds = ['Service', 'Network', 'Secret', 'Config'] as const;

export const createStackHistoryController: FeatureController = () => controller;

/** Removes the history of a stack with the last of its objects. Clients remove a stack object by object, and tell nobody when they are done. */
const controller: Controller = {
  name: 'stack-history',
  concerns: ({ kind, after }, view) =>
    after === undefined && stackKinds.some((one) => one === kind) && view.count('Deployment') > 0,

  plan(view, now) {
    const stacks = presentStacks(view);
    const Operations = [...view.list('Deployment')]
      .filter((deployment) => !stacks.has(stackOf(deployment)))
      .map(({ ID }): OperationInit => ({ Action: 'remove', Kind: 'Deployment', ID }));
    const Time = new Date(now).toISOString();
    return { transactions: Operations.length === 0 ? [] : [{ Operations, Origin: 'stacks', Time }] };
  },
};

function presentStacks(view: View): Set<string> {
  return new Set(stackKinds.flatMap((kind) => [...view.list(kind)].map(stackOf)));
}
