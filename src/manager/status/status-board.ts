import { isDeepStrictEqual } from 'node:util';
import { isSchedulable } from '../../model/node/availability.js';
import { isLowOnDisk } from '../../model/node/disks.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { type ClusterSummary, type Problem, type StatusReport, worstFirst } from '../../model/status/report.js';
import type { Cluster, Node, Service, Task } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { withHostPaths } from '../volumes/shown-text.js';
import { findClusterProblems, flappingProblems, type ManagerFacts } from './cluster-problems.js';
import { servicesOfChangedHosts } from './failing-hosts.js';
import { featureStatuses, judgeService } from './judge-service.js';
import type { Judgement } from './judgement.js';
import { limitationProblems } from './limited-nodes.js';
import { interruptionProblems } from './outages.js';
import { waitingProblems } from './waiting-tasks.js';

/** Answers what is up, and what needs attention. Remembers what it has found of each service, and judges again only what `forget` was told of. */
export class StatusBoard {
  readonly #view: View;
  readonly #judgements = new Map<string, Judgement>();

  constructor(view: View) {
    this.#view = view;
  }

  /** Returns the ids of the services that the changes may bear on. */
  forget(changes: readonly Change[]): Set<string> {
    const ids = new Set(changes.flatMap(servicesOfChangedHosts));
    for (const { kind, id, before, after } of changes) {
      if (kind === 'Service') ids.add(id);
      else if (kind === 'Task') ids.add(((after ?? before) as Task).ServiceID);
      else if (
        kind === 'Cluster' &&
        !isDeepStrictEqual((before as Cluster)?.Spec?.Labels, (after as Cluster)?.Spec?.Labels)
      )
        for (const { ID } of this.#view.list('Service')) ids.add(ID);
      else if (kind === 'Node' && (before as Node)?.Status?.State !== (after as Node)?.Status?.State)
        for (const { ServiceID } of this.#view.tasksOfNode(id)) ids.add(ServiceID);
    }
    // Why a task waits is told with the labels of nodes.
    if (changes.some(({ kind }) => kind === 'Node'))
      for (const [id, { waiting }] of this.#judgements) if (waiting.length > 0) ids.add(id);
    for (const id of ids) this.#judgements.delete(id);
    return ids;
  }

  /** The ids of the services that time alone may have changed. */
  outdated(now_ms: number): string[] {
    return [...this.#judgements].flatMap(([id, { validUntil_ms }]) => (validUntil_ms <= now_ms ? [id] : []));
  }

  judge(service: Service, now_ms: number): Judgement {
    const known = this.#judgements.get(service.ID);
    if (known !== undefined && known.validUntil_ms > now_ms) return known;
    const judgement = judgeService({ view: this.#view, service, now_ms });
    this.#judgements.set(service.ID, judgement);
    return judgement;
  }

  report(facts: ManagerFacts, now_ms: number): StatusReport {
    const view = this.#view;
    const nodes = [...view.list('Node')];
    const services = [...view.list('Service')];
    const judgements = services.map((service) => this.judge(service, now_ms));
    const ofFeatures: Partial<ClusterSummary> = Object.assign(
      {},
      ...featureStatuses.map(({ summary }) => summary?.(view, now_ms)),
    );
    const Notices = [
      ...judgements.flatMap(({ notices }) => notices),
      ...featureStatuses.flatMap(({ notices }) => notices?.(view) ?? []),
    ];
    const ServicesStopped = judgements.filter(({ health }) => health.IsStopped).length;
    return {
      Summary: {
        Nodes: nodes.length,
        NodesActive: nodes.filter((node) => isSchedulable(node) && !isLowOnDisk(node)).length,
        Services: services.length,
        ServicesUp: judgements.filter(({ health }) => health.IsUp && !health.IsStopped).length,
        ...(ServicesStopped > 0 && { ServicesStopped }),
        TasksRunning: judgements.reduce((sum, { runningTasks }) => sum + runningTasks, 0),
        Stacks: new Set(services.flatMap(({ Spec }) => Spec?.Labels[stackLabel] || [])).size,
        ...ofFeatures,
      },
      Problems: withRefinements([
        ...findClusterProblems(view, facts, now_ms, Boolean(ofFeatures.Upgrade)),
        ...nodes.flatMap((node) => flappingProblems(node, now_ms, view.cluster())),
        ...limitationProblems(view, nodes, services),
        ...judgements.flatMap(({ problems }) => problems),
        ...waitingProblems(view, judgements),
        ...interruptionProblems(judgements),
        ...featureStatuses.flatMap(({ problems }) => problems?.(view, now_ms) ?? []),
      ])
        .map((problem) => withShownPaths(view, problem))
        .sort(worstFirst),
      Services: judgements.map(({ health: { ID, Name, State, IsUp, Ready, Desired } }) => ({
        ID,
        Name,
        State,
        IsUp,
        Ready,
        Desired,
      })),
      ...(Notices.length > 0 && { Notices }),
    };
  }
}

/** See `FeatureStatus.refines`. */
function withRefinements(problems: readonly Problem[]): Problem[] {
  const refines: Record<string, string> = Object.assign({}, ...featureStatuses.map((one) => one.refines));
  const replaced = new Set<Problem>();
  const refined = problems.map((problem) => {
    const code = refines[problem.Code];
    const general = code && problems.find(({ ID }) => ID === `${code}:${problem.Facts.serviceID}`);
    if (!general) return problem;
    replaced.add(general);
    return { ...general, ...problem, Details: general.Details, Facts: { ...general.Facts, ...problem.Facts } };
  });
  return refined.filter((problem) => !replaced.has(problem));
}

function withShownPaths(view: View, problem: Problem): Problem {
  const show = (text: string) => withHostPaths(view, text);
  const advice = ({ Remedy, Command }: Pick<Problem, 'Remedy' | 'Command'>) => ({
    Remedy: show(Remedy),
    Command: show(Command),
  });
  const others = problem.Alternatives && { Alternatives: problem.Alternatives.map(advice) };
  return { ...problem, Message: show(problem.Message), Details: show(problem.Details), ...advice(problem), ...others };
}
