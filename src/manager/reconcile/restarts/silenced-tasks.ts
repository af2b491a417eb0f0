import { isPartOfSilence, nextMassSilence, silencePeriod_ms } from '../../../model/node/mass-silence.js';
import { flappingOf } from '../../../model/node/probation.js';
import type { MassSilence, Mount, Node, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { mountsOfCompanions } from '../../volumes/companions.js';
import { implicitMounts } from '../../volumes/implicit-mounts.js';
import { dataOfTask } from '../../volumes/replica-data.js';
import { isTaskEnded } from '../slots/task-state.js';

/** Tells one plan which spared tasks were lost in a mass silence, and so probably still run. Nothing is looked up before it is needed. */
export class SilencedTasks {
  readonly #byNode = new Map<string, MassSilence | undefined>();
  #period_ms: number | undefined;
  #next: { silence: MassSilence | undefined } | undefined;
  #indirectMounts: ReadonlyMap<string, readonly Mount[]> | undefined;

  constructor(
    private readonly view: View,
    private readonly now: number,
  ) {}

  /** Also if its node is the only silent one so far. */
  mayBeSilenced(task: Task): boolean {
    if (task.SparedAs === undefined || isTaskEnded(task)) return false;
    this.#period_ms ??= silencePeriod_ms(this.view.cluster());
    return this.#period_ms > 0 && Boolean(this.view.get('Node', task.NodeID)?.SilentAt);
  }

  silenceOf(task: Task): MassSilence | undefined {
    if (!this.mayBeSilenced(task)) return undefined;
    return this.#byNode.getOrInsertComputed(task.NodeID, (id) => this.#silenceOfNode(this.view.get('Node', id)!));
  }

  /**
   * The same, of a task that a stand-in may run beside for a while. Not one under a lease, which its node has killed by the time that another starts; nor one
   * with local data, whose successor waits for that node or has newer data.
   */
  silenceOfStateless(task: Task): MassSilence | undefined {
    const silence = this.silenceOf(task);
    if (silence === undefined || task.Spec?.LeaseMilliseconds !== undefined) return undefined;
    if (dataOfTask(this.view, task).some(({ isLocal }) => isLocal)) return undefined;
    this.#indirectMounts ??= mountsOfCompanions(this.view, implicitMounts(this.view));
    return this.#indirectMounts.get(task.ServiceName)?.length ? undefined : silence;
  }

  #silenceOfNode(node: Node): MassSilence | undefined {
    const { view, now } = this;
    const cluster = view.cluster()!;
    if (node.Spec?.Availability === 'drain') return undefined;
    const silentAt = Date.parse(node.SilentAt!);
    let silence = cluster.MassSilence ?? undefined;
    if (!isPartOfSilence(cluster, silence, silentAt) && now < silentAt + this.#period_ms!) {
      // This plan may come before the one that records the silence.
      this.#next ??= { silence: nextMassSilence(cluster, view.list('Node'), now) };
      silence = this.#next.silence;
    }
    if (!isPartOfSilence(cluster, silence, silentAt)) return undefined;
    return silence?.IsSingleNode && flappingOf(node, now) ? undefined : silence;
  }
}
