import type { ScrapedMetric } from '../../model/metrics/event-metrics.js';
import type { MetricLabels } from '../../model/metrics/metrics.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import type { ProblemCode } from '../../model/status/problem-codes.js';
import type { ClusterSummary, Problem, ServiceHealth } from '../../model/status/report.js';
import type { Rollout } from '../../model/status/rollout.js';
import type { Node, Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** All that is to be said of one service. */
export interface Judgement {
  health: ServiceHealth;
  problems: readonly Problem[];
  /** See `StatusReport.Notices`. */
  notices: readonly Problem[];
  finalFailure?: Rollout['FinalFailure'];
  /** Its tasks that cannot get a node. Those of all services that lack the same are one problem. */
  waiting: readonly Task[];
  /** It is to have running tasks, and has none. `interrupted`: since a restart of a machine or engine. */
  outage?: 'interrupted' | 'other' | undefined;
  /** Tasks that run, of any spec and also those that are to stop. */
  runningTasks: number;
  /** From this time on it may be otherwise, although neither the service nor its tasks and their nodes have changed. */
  validUntil_ms: number;
}

/** A service at a time: milliseconds since 1970. */
export interface JudgedService {
  view: View;
  service: Service;
  now_ms: number;
}

export interface FeatureMetric extends ScrapedMetric {
  read(view: View, now_ms: number): [value: number, labels: MetricLabels][];
}

/** A feature's word on the state of the cluster, listed in src/features/status.ts. All of it is pure. */
export interface FeatureStatus {
  /** Amends what was found of a service: its state, its problems. */
  judge?(found: Judgement, of: JudgedService): Judgement;
  /** Amends what commands wait for. */
  rollout?(found: Rollout, of: JudgedService, judgement: Judgement): Rollout;
  /** Problems of something else than a service. Asked every second while a dashboard is open. */
  problems?(view: View, now_ms: number): Problem[];
  /** By the code of one of these: the general problem of the same service that it replaces, and whose cause it shows. */
  refines?: Readonly<Record<string, string>>;
  /** Hints about the cluster that need no attention. Asked as often. */
  notices?(view: View): Problem[];
  /** Its part of the summary. Asked as often. */
  summary?(view: View, now_ms: number): Partial<ClusterSummary>;
  /** Asked only on request. Yields undefined where it has looked and found none, so that the caller can pause. */
  singlePointsOfFailure?(view: View): Iterable<Problem | undefined>;
  /** Metrics of each service that has a value, by their names. With `isState` the value is a text, which becomes the label `state`. */
  gauges?: Readonly<
    Record<
      string,
      {
        help: string;
        isState?: true;
        read(service: Service, judgement: Judgement, of: JudgedService): number | string | undefined;
      }
    >
  >;
  /** Metrics of something else than a service, by their names. */
  metrics?: Readonly<Record<string, FeatureMetric>>;
}

type ProblemWords = Pick<Problem, 'Severity' | 'Message' | 'Remedy'> &
  Partial<Pick<Problem, 'Details' | 'Command' | 'Facts'>>;

/** `subject` tells it from other problems with the code: an id, never a name or a number that may change. */
export function newProblem(Code: ProblemCode, subject: string, words: ProblemWords): Problem {
  const { Severity, Message, Details = '', Remedy, Command = '', Facts = {} } = words;
  return { ID: subject === '' ? Code : `${Code}:${subject}`, Code, Severity, Message, Details, Remedy, Command, Facts };
}

export function serviceProblem(code: ProblemCode, { ID, Spec }: Service, words: ProblemWords): Problem {
  return newProblem(code, ID, { ...words, Facts: { service: Spec?.Name ?? '', serviceID: ID, ...words.Facts } });
}

export const factsOfNode = (node: Node) => ({ node: nodeDisplayName(node), nodeID: node.ID });

/** A service that is up, although it has no tasks now. */
export function atRest(found: Judgement, State: string, Message: string): Judgement {
  return { ...found, health: { ...found.health, State, Message, IsUp: true, Ready: 0, Desired: 0, Shortages: [] } };
}
