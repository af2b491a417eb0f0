import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import * as features from '../../features/panels.js';
import { type ClusterSummary, type Problem, worstFirst } from '../../model/status/report.js';
import { announce } from '../components/announcer.js';
import { Page, Section } from '../components/page.js';
import { Status, type Tone } from '../components/status.js';
import type { ClusterState } from '../data/cluster-state.js';
import { countOf } from '../data/format.js';
import { useCluster } from '../data/live-connection.js';
import { pageAddress } from '../data/route.js';
import type { FeaturePanels } from '../feature-panels.js';
import { TaskOutput } from '../service/logs/task-output.js';

function problemsOf(cluster: ClusterState): readonly Problem[] {
  return cluster.derive('problems', () => cluster.list('problems').toSorted(worstFirst));
}

const problems_max = 50;
/** Each of them is a request to an engine. */
const openLogs_max = 5;

/** For the navigation. */
export function ProblemCount() {
  const { length } = problemsOf(useCluster());
  if (length === 0) return null;
  return (
    <span class="count" title={`${countOf(length, 'problem')}`}>
      {length}
    </span>
  );
}

/** What needs attention now, and how much there is of everything. */
export function OverviewPage() {
  const cluster = useCluster();
  const problems = problemsOf(cluster);
  useAnnouncedProblems(problems);
  return (
    <Page title="Overview">
      {cluster.summary && <Summary {...cluster.summary} />}
      {Object.entries<FeaturePanels>(features).map(([name, { Overview }]) => Overview && <Overview key={name} />)}
      <Section title={problems.length === 0 ? 'Nothing needs your attention' : 'Needs your attention'}>
        {problems.length > 0 && (
          <ul class="problems">
            {problems.slice(0, problems_max).map((problem, at) => (
              <ProblemItem key={problem.ID} problem={problem} isFirst={at < openLogs_max} />
            ))}
          </ul>
        )}
        {problems.length > problems_max && (
          <p class="muted">
            And {countOf(problems.length - problems_max, 'more problem')}, which show when these are solved.
          </p>
        )}
      </Section>
    </Page>
  );
}

function ProblemItem({ problem, isFirst }: { problem: Problem; isFirst: boolean }) {
  const { Severity, Message, Details, Alternatives = [], Facts, Excerpts } = problem;
  const tone = Severity === 'error' ? 'bad' : 'warning';
  const address = addressOf(problem);
  const failedTask = problem.HasNoLog ? undefined : Facts.task;
  const [showsLog, setShowsLog] = useState(isFirst);
  return (
    <li class={tone}>
      <h3>
        <Status tone={tone}>{address === undefined ? Message : <a href={address}>{Message}</a>}</Status>
      </h3>
      {Details && <p>{Details}</p>}
      {[problem, ...Alternatives]
        .filter(({ Remedy }) => Remedy !== '')
        .map(({ Remedy, Command }) => (
          <p key={Remedy} class="muted">
            {Remedy} {Command && <code>{Command}</code>}
          </p>
        ))}
      {showsLog && <TaskOutput task={failedTask} excerpts={Excerpts} />}
      {(failedTask ?? Excerpts) && !showsLog && (
        <button type="button" class="plain" onClick={() => setShowsLog(true)}>
          Show recent log lines
        </button>
      )}
    </li>
  );
}

/** The page of what it is about. */
function addressOf({ Facts: { serviceID, nodeID, managers, versions } }: Problem): string | undefined {
  if (serviceID) return pageAddress('services', serviceID);
  if (nodeID) return pageAddress('nodes', nodeID);
  return managers || versions ? pageAddress('nodes') : undefined;
}

function Summary({
  Nodes,
  NodesActive,
  Services,
  ServicesUp,
  ServicesStopped = 0,
  TasksRunning,
  Stacks,
}: ClusterSummary) {
  const isAsPlanned = ServicesUp + ServicesStopped === Services;
  return (
    <ul class="summary">
      <Figure address={pageAddress('nodes')} title="Nodes" tone={NodesActive === Nodes ? 'good' : 'warning'}>
        {NodesActive} <small>of {Nodes} accept tasks</small>
      </Figure>
      <Figure address={pageAddress('stacks')} title="Services" tone={isAsPlanned ? 'good' : 'warning'}>
        {ServicesUp}{' '}
        <small>
          of {Services} are up{ServicesStopped > 0 && `; ${ServicesStopped} stopped`}
        </small>
      </Figure>
      <Figure address={pageAddress('nodes')} title="Tasks" tone="good">
        {TasksRunning.toLocaleString('en')} <small>running</small>
      </Figure>
      <Figure address={pageAddress('stacks')} title="Stacks" tone="good">
        {Stacks}
      </Figure>
    </ul>
  );
}

function Figure(props: { address: string; title: string; tone: Tone; children: ComponentChildren }) {
  return (
    <li>
      <a href={props.address}>
        <span class="muted">{props.title}</span>
        <strong class={props.tone}>{props.children}</strong>
      </a>
    </li>
  );
}

/** Lets a screen reader say which problems are new. */
function useAnnouncedProblems(problems: readonly Problem[]): void {
  const known = useRef(new Set(problems.map(({ ID }) => ID)));
  useEffect(() => {
    const added = problems.filter(({ ID }) => !known.current.has(ID));
    if (added.length > 0) announce(added.map(({ Message }) => Message).join('. '));
    known.current = new Set(problems.map(({ ID }) => ID));
  }, [problems]);
}
