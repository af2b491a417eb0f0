import { isDeepStrictEqual } from 'node:util';
import type { Controller, ControllerPlan, FeatureController } from '../../manager/controllers/controller.js';
import { ServiceSlices } from '../../manager/controllers/services/service-slices.js';
import { createReconcileContext } from '../../manager/reconcile/create-context.js';
import { earliestOf } from '../../manager/reconcile/plan/plan.js';
import { clusterSetting } from '../../model/labels/cluster-setting.js';
import { isLowOnDisk } from '../../model/node/disks.js';
import { probationEnd } from '../../model/node/probation.js';
import type { Random } from '../../model/random.js';
import type { Cluster, Node } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { chooseMoves, movingTasks } from './choose-moves.js';
import { rebalancingLabels } from './labels.js';

/** Tasks of the whole cluster that move at a time. */
const moves_max = 5;
/** Time between two looks while tasks move, or have just started. */
const pause_ms = 1_000;

export const createRebalancingController: FeatureController = ({ upToDate }) =>
  new RebalancingController(upToDate !== undefined);

/** Moves tasks to nodes that have fewer, after a node has joined or is back. */
export class RebalancingController implements Controller {
  readonly name = 'rebalancing';
  /** Whether a node has changed since all was even. */
  #isDue: boolean;
  readonly #settled = new Set<string>();
  readonly #slices = new ServiceSlices();
  /** When the next node's probation ends, in milliseconds since 1970. */
  #probationEnd: number | undefined;

  /** `isUpToDate`: see ControllerInputs. */
  constructor(isUpToDate: boolean) {
    this.#isDue = !isUpToDate;
  }

  concerns({ kind, before, after }: Change): boolean {
    const isCause =
      (kind === 'Node' && changesRoom(before as Node | undefined, after as Node | undefined)) ||
      (kind === 'Cluster' && isOn(before as Cluster | undefined) !== isOn(after as Cluster | undefined));
    if (!isCause) return false;
    this.#settled.clear();
    this.#isDue = true;
    return true;
  }

  plan(view: View, now: number, random: Random): ControllerPlan {
    if (!isOn(view.cluster())) return { transactions: [] };
    if (this.#probationEnd !== undefined && this.#probationEnd <= now) {
      this.#probationEnd = undefined;
      this.#settled.clear();
      this.#isDue = true;
    }
    if (!this.#isDue) return { transactions: [], wakeAt: this.#probationEnd };
    const moving = movingTasks(view).length;
    if (moving >= moves_max || awaitsNodes(view)) return { transactions: [], wakeAt: now + pause_ms };
    const services = [...view.list('Service')].filter(({ ID }) => !this.#settled.has(ID));
    const context = createReconcileContext(view, now, random);
    const probations = probationEnds(view, now);
    this.#probationEnd = earliestOf(probations.values());
    const { slice } = this.#slices.take(new Set(services.map(({ ID }) => ID)), view);
    const { tasks, settled, delayed } = chooseMoves(
      context,
      services.filter(({ ID }) => slice.has(ID)),
      moves_max - moving,
      new Set(probations.keys()),
    );
    for (const id of settled) this.#settled.add(id);
    for (const task of tasks) context.plan.changeTask(task, { Rebalancing: 'moving' });
    this.#isDue = services.length > settled.length || moving > 0;
    const awaitsDelaysOnly = moving === 0 && services.length === settled.length + delayed.size;
    const wakeAt = awaitsDelaysOnly ? earliestOf([...delayed.values(), ...probations.values()]) : now + pause_ms;
    return {
      transactions: context.plan.transactions(now),
      wakeAt,
      ...(tasks.length > 0 && {
        outcome: { message: 'tasks move to nodes with fewer', details: { tasks: tasks.map(({ Name }) => Name) } },
      }),
    };
  }

  planFailed(): boolean {
    this.#isDue = true;
    return false;
  }
}

/** After a restore or a forced new cluster, lost nodes count as ready for a while. Their tasks will fill the emptier nodes. */
function awaitsNodes(view: View): boolean {
  return [...view.list('Node')].some(
    ({ Status }) => Status?.State === 'ready' && view.get('Node', Status.SessionManager)?.Spec?.Role === 'worker',
  );
}

/** By id of each node that is on probation: when that ends. */
function probationEnds(view: View, now: number): Map<string, number> {
  const ends = new Map<string, number>();
  for (const node of view.list('Node')) {
    const end = probationEnd(node, now);
    if (end !== undefined) ends.set(node.ID, end);
  }
  return ends;
}

function isOn(cluster: Cluster | undefined): boolean {
  return clusterSetting(rebalancingLabels.cluster, cluster) === 'on';
}

/** Whether a node may have become able to take tasks. Looking for moves reads every task, which must not delay the successors of a lost node's. */
function changesRoom(before: Node | undefined, after: Node | undefined): boolean {
  const roomOf = (node: Node | undefined) => [
    node?.Status?.State,
    node?.Spec,
    node?.Description?.Resources,
    node && isLowOnDisk(node),
  ];
  const takesTasks = after?.Status?.State === 'ready' && after.Spec?.Availability === 'active';
  return takesTasks && !isDeepStrictEqual(roomOf(before), roomOf(after));
}
