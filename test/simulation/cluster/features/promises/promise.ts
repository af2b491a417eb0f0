import type { Service, Task } from '../../../../../src/model/types.js';
import type { View } from '../../../../../src/store/view.js';
import { isWanted } from '../../../../helpers/wanted-task.js';

/** A service at one moment, with what only the simulation knows of it. */
export interface Moment {
  view: View;
  service: Service;
  tasks: readonly Task[];
  /** Milliseconds since 1970. */
  now: number;
  past: Past;
  pastOf(other: Service): Past;
  wasJustDown(nodeID: string): boolean;
}

/** What has happened to a service. */
export interface Past {
  /** A container of it has started. */
  hasStarted: boolean;
  /** A task of it was running, which needs its health too. */
  hasRun: boolean;
  /** It has had no replicas, or a schedule. */
  wasWithoutTasks: boolean;
  /** The last write before which a rollback had it skip jobs. */
  skippedJobsUntil: number;
  /** A user's latest write to it. */
  userWrite?: { before: Service; after: Service };
  /** When a user last changed it. */
  changedAt: number;
  /** The leader has brought its present image, and no user has changed it after that update had ended. */
  isImageByLeader: boolean;
  /** When a user last forced an update, which starts a run. */
  forcedAt: number;
  /** The latest change by a user, if that brought another image. */
  update:
    | { image: string; index: number; hadRunningTask: boolean; replacesNothing: boolean; isRollback: boolean }
    | undefined;
  /** What its clients ask for, and since when. */
  load: { requestsPerSecond: number; since: number };
}

/** What a check has found wrong; anything but a text if all is well. */
type Breach = string | false | undefined;

/** A promise of the guide, and when to look at it. Each check states it anew: nothing of the code that keeps it is used. */
export interface GuidePromise {
  /** The page of docs/guide, and what it says. */
  says: string;
  /** The cluster has written the service by itself. */
  onOwnWrite?(moment: Moment, before: Service): Breach;
  /** A user has. */
  onUserWrite?(moment: Moment, before: Service): Breach;
  /** A task of the service was created or written. */
  onTask?(moment: Moment, task: Task, before: Task | undefined): Breach;
  /** Must come to hold once users and faults leave the cluster alone. */
  atRest?(moment: Moment): Breach;
}

export const isServing = (task: Task) => task.DesiredState === 'running' && task.Status?.State === 'running';
export const isUnplaced = (task: Task) => isWanted(task) && task.NodeID === '';
export const hasFailed = ({ Status }: Task) => Status?.State === 'failed' || Status?.State === 'rejected';
