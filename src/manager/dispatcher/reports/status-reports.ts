import { messageOf } from '../../../model/errors.js';
import type { Runtime } from '../../../model/runtime.js';
import type { Node, NodeDescription, NodeReport, TaskReport } from '../../../model/types.js';
import type { Proposer, View } from '../../../store/view.js';
import { validateDescription, validateStatus } from '../sessions/node-input.js';
import type { Session } from '../sessions/session.js';
import { mergeDescription, nodeState, silentNode } from './node-state.js';
import { ReportCommitter } from './report-committer.js';

export interface StatusReportsOptions extends Pick<Runtime, 'clock' | 'log'> {
  store: View;
  proposer: Proposer;
}

/** Checks what nodes report on themselves and their tasks, and commits it. It also marks lost nodes as down. */
export class StatusReports {
  private readonly reports: ReportCommitter;
  /** Epochs in which nodes were marked down, so that it is logged once however long the commit takes. */
  private readonly markedDownInEpoch = new Map<string, number>();

  constructor(private readonly options: StatusReportsOptions) {
    this.reports = new ReportCommitter(options.proposer, options.clock, options.log);
  }

  /** Reports on tasks of other nodes are ignored. */
  addTaskReport(nodeID: string, { TaskID, Status, Reasons }: TaskReport): void {
    const { store, clock, log } = this.options;
    const [task, node] = [store.get('Task', TaskID), store.get('Node', nodeID)];
    if (task?.NodeID !== nodeID || node === undefined) return;
    const seen = validateStatus(Status && { ...Status, Reasons }, task, node, clock);
    if (seen !== undefined) this.reports.addTask(TaskID, seen.status, seen.size_bytes);
    else log.warn('ignored an invalid report', { node: nodeID, task: TaskID, state: Status?.State.slice(0, 30) });
  }

  addNodeReport(session: Session, report: NodeReport): void {
    const { nodeID, epoch } = session;
    const { Description: reported, EngineError, Disks } = report;
    const node = this.options.store.get('Node', nodeID);
    const known = node?.Status ?? null;
    if (known === null) return;
    let Description: NodeDescription | null;
    try {
      Description =
        reported && mergeDescription(validateDescription(reported, 'NodeReport.Description'), node?.Description);
    } catch (error) {
      this.options.log.warn('ignored an invalid report', { node: nodeID, reason: messageOf(error) });
      return;
    }
    const HasUncheckedTasks = report.HasUncheckedTasks || undefined;
    const Status = { ...known, ...nodeState(EngineError, Disks), HasUncheckedTasks, SessionEpoch: epoch };
    this.reports.addNode({ ID: nodeID, Description, Status });
  }

  /** The heartbeats of the node are missing. May be called again until it is down. */
  markNodeDown({ ID, Status, Description }: Node): void {
    const epoch = Status?.SessionEpoch ?? 0;
    if (this.markedDownInEpoch.get(ID) !== epoch) {
      this.markedDownInEpoch.set(ID, epoch);
      this.options.log.warn('a node is down', { node: ID, hostname: Description?.Hostname });
    }
    this.reports.addNode({ ID, Status: { ...Status, ...silentNode } });
  }

  /** Discards reports that are not committed yet. Nodes send them again after full assignments. */
  clear(): void {
    this.markedDownInEpoch.clear();
    this.reports.clear();
  }

  stop(): void {
    this.reports.stop();
  }
}
