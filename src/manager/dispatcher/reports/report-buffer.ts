import { isLaterState } from '../../../model/task/task-states.js';
import type { NodeInit, OperationInit, TaskStatus } from '../../../model/types.js';

interface BufferedStatus {
  status: TaskStatus;
  size_bytes: number;
}

/**
 * Reports since the last transaction. For each task the newest report of every state that it went through is kept, so that the store sees a
 * task run that started and failed within a moment; for each node only the newest report.
 */
export class ReportBuffer {
  private readonly tasks = new Map<string, BufferedStatus[]>();
  private readonly nodes = new Map<string, NodeInit>();

  addTask(id: string, status: TaskStatus, size_bytes: number): void {
    const seen = this.tasks.get(id);
    const last = seen?.at(-1);
    if (seen === undefined || last === undefined) this.tasks.set(id, [{ status, size_bytes }]);
    else if (last.status.State === status.State) seen[seen.length - 1] = { status, size_bytes };
    else if (isLaterState(status.State, last.status.State)) seen.push({ status, size_bytes });
  }

  addNode(node: NodeInit & { ID: string }): void {
    this.nodes.set(node.ID, node);
  }

  /** Takes operations out, up to about `bytes_max`. Reports on nodes come first. */
  take(bytes_max: number): OperationInit[] {
    const operations: OperationInit[] = [...this.nodes.values()].map((Node) => ({ Action: 'observe', Node }));
    this.nodes.clear();
    let left_bytes = bytes_max;
    for (const [id, seen] of this.tasks) {
      if (left_bytes <= 0) break;
      this.tasks.delete(id);
      for (const { status, size_bytes } of seen) {
        operations.push({ Action: 'observe', Task: { ID: id, Status: status } });
        left_bytes -= size_bytes;
      }
    }
    return operations;
  }
}
