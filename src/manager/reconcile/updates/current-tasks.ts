import type { Service, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { ClusterNodes } from '../placement/cluster-nodes.js';
import { taskTemplateOf } from '../service-reconciler.js';
import { SpecMatch } from './spec-match.js';

/** Tells which tasks of any service an update leaves as they are. */
export class CurrentTasks {
  readonly #view: View;
  readonly #nodes: ClusterNodes;
  readonly #matches = new Map<string, SpecMatch>();

  constructor(view: View) {
    this.#view = view;
    this.#nodes = new ClusterNodes(view);
  }

  has(service: Service, task: Task): boolean {
    if (task.Spec === null) return false;
    const match = this.#matches.getOrInsertComputed(service.ID, () => {
      const template = taskTemplateOf(service, this.#view.cluster()?.Spec?.TaskDefaults?.LogDriver ?? null);
      return new SpecMatch(service, template, this.#nodes);
    });
    return match.isUpToDate(task);
  }
}
