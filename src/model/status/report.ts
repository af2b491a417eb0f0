// What the daemon says of the cluster (`GET /shoal/status`), and the dashboard, the metrics and `shoal status` show. src/manager/status/ decides it.

import type { Excerpt, TaskState } from '../types.js';
import { type ProblemCode, symptomCodes } from './problem-codes.js';

/** Something that a person should look at. Texts that do not apply are empty. */
export interface Problem {
  /** `CODE` or `CODE:SUBJECT`: the same on every manager and for as long as the problem lasts, whatever else of it changes. */
  ID: string;
  Code: ProblemCode;
  /** `error`: something does not work now. `warning`: something will fail unless you act. */
  Severity: 'error' | 'warning';
  Message: string;
  Details: string;
  /** What to do, as a sentence. `Command` has the command for it, if any. */
  Remedy: string;
  Command: string;
  /** Alternatives to `Remedy`, the safest first. */
  Alternatives?: readonly Pick<Problem, 'Remedy' | 'Command'>[];
  /** Such as `service`, `serviceID`, `node`, `nodeID`, and `task` (a task whose log may show the cause). Lists are comma-separated. */
  Facts: Readonly<Record<string, string>>;
  /** Output of tasks, for those who may read their logs. */
  Excerpts?: readonly Excerpt[] | undefined;
  /** The log of `Facts.task` cannot be read: its program never ran, or its node is down. */
  HasNoLog?: boolean;
}

/** Whether a service is up. */
export interface ServiceState {
  ID: string;
  Name: string;
  /** Up: `running`, `complete`, `stopped`, and what features add, such as `idle`. Not up: `starting`, `waiting`, `failing`, `failed`. */
  State: string;
  IsUp: boolean;
  /** Its stack is stopped. */
  IsStopped?: boolean;
  /** Replicas that are running or have completed; for a job, only completed tasks. */
  Ready: number;
  Desired: number;
}

/** Why replicas are missing, and what helps. */
export interface Shortage {
  /** The resulting state of the service. */
  State: 'starting' | 'waiting' | 'failing';
  /** The affected tasks, such as `web.2, web.3`. */
  Tasks: string;
  /** A phrase that fits one or several tasks, such as `failed with exit code 1`. */
  Message: string;
  Remedy: string;
  /** A task that failed, and whose log may say why. */
  TaskID?: string | undefined;
  Excerpts?: Problem['Excerpts'];
}

/** How far the last update or rollback of a service has come. */
export interface UpdateReport {
  State: string;
  StartedAt: string;
  IsByUser: boolean;
  /** Details that `State` and `Culprit` do not give. */
  Message: string;
  /** The task whose failure stopped it, or made it roll back. */
  Culprit?: { TaskID: string; State: TaskState | ''; Message: string; Excerpts?: Problem['Excerpts'] } | undefined;
  /** Present until the update has finished. */
  Progress?: { Ready: number; Desired: number; Message: string } | undefined;
}

/** The state with its causes. */
export interface ServiceHealth extends ServiceState {
  /** Why it is up without tasks, or not up with all of them. */
  Message?: string | undefined;
  /** RFC 3339: when it next starts tasks by itself. */
  NextStart?: string | undefined;
  Shortages: readonly Shortage[];
  Update?: UpdateReport | undefined;
}

export interface ClusterSummary {
  Nodes: number;
  /** Number of nodes that accept tasks. */
  NodesActive: number;
  Services: number;
  ServicesUp: number;
  /** Number of services of stopped stacks, if there are any. They do not count as up. */
  ServicesStopped?: number;
  TasksRunning: number;
  Stacks: number;
  /** Volume groups with backup settings: how many have a good backup, and when the oldest of their last good backups started. */
  VolumeBackups?: { Wanted: number; Made: number; OldestAt: string };
  /** Volume groups with backup settings: how many have never passed a repository check or a test restore, and the oldest time among the others. */
  BackupChecks?: Record<'Checked' | 'Verified', { Never: number; OldestAt: string }>;
  /** Present while `shoal upgrade --all` is running. `Node` is the node being upgraded. */
  Upgrade?: { ToVersion: string; NodesDone: number; Nodes: number; Node: string };
}

export interface StatusReport {
  Summary: ClusterSummary;
  /** Errors first. */
  Problems: readonly Problem[];
  Services: readonly ServiceState[];
  /** Why tasks are still starting. That may be normal, so it needs no attention yet. */
  Notices?: readonly Problem[];
  /** Only on request. */
  SinglePointsOfFailure?: readonly Problem[];
}

export const worstFirst = (a: Problem, b: Problem): number => rankOf(a) - rankOf(b) || (a.ID < b.ID ? -1 : 1);

const rankOf = ({ Severity, Code }: Problem) => (Severity === 'error' ? Number(symptomCodes.includes(Code)) : 2);

/** The bar keeps a task's output from passing for a problem or a command. */
export function excerptLines({ Title, Lines }: Excerpt): string[] {
  return [`${Title}${Lines.length > 0 ? ':' : ''}`, ...Lines.map((line) => `| ${line}`)];
}

/** While these last, restarts push the failed task out of the history within seconds. The log of its service keeps its lines. */
const crashLoopCodes: readonly string[] = ['tasks-failing', 'update-paused'];

/** Empty if the problem names no task with a log. A task with a terminal needs --raw. */
export function logCommandOf({ Code, Facts, HasNoLog }: Problem, isReadLater = false): string {
  if (!Facts.task || HasNoLog) return '';
  const source = isReadLater || crashLoopCodes.includes(Code) ? Facts.service : Facts.task;
  return `shoal service logs --raw --tail 100 ${source ?? Facts.task}`;
}
