import type { Node } from '../../../../src/model/types.js';
import type { Commit } from '../../../../src/store/view.js';

/** Entries that may come between what a plan is made from and the plan. */
export const plansUnderWay_max = 10;

export function isDown(node: Node | undefined): boolean {
  return node?.Status?.State === 'down';
}

/** A plan may have been made just before a node came back. */
export class ReturnedNodes {
  /** By node: the last entry before which it was down. */
  private readonly downAt = new Map<string, number>();

  note({ index, changes }: Commit): void {
    for (const { kind, id, before } of changes)
      if (kind === 'Node' && isDown(before as Node | undefined)) this.downAt.set(id, index);
  }

  /** Whether a plan that is carried out in this entry may have taken the node for lost. */
  wasJustDown(index: number, nodeID: string): boolean {
    return index - (this.downAt.get(nodeID) ?? Number.NEGATIVE_INFINITY) <= plansUnderWay_max;
  }
}
