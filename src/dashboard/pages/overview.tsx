import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { announce } from '../components/announcer.js';
import { Page, Section } from '../components/page.js';
import { Status, type Tone } from '../components/status.js';
import { type ClusterState, nodeIsUsable } from '../data/cluster-state.js';
import { countOf } from '../data/format.js';
import { useCluster } from '../data/live-connection.js';
import { findClusterProblems, type Problem } from '../data/problems.js';
import { pageAddress } from '../data/route.js';
import { findServiceProblems } from '../data/service-problems.js';
import { LastLines } from '../service/logs/last-lines.js';

function problemsOf(cluster: ClusterState): readonly Problem[] {
  return cluster.derive('problems', () => {
    const now_ms = Date.now();
    return [...findClusterProblems(cluster, now_ms), ...findServiceProblems(cluster, now_ms)].sort(
      (a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad'),
    );
  });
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
      <Summary cluster={cluster} />
      <Section title={problems.length === 0 ? 'Nothing needs your attention' : 'Needs your attention'}>
        {problems.length > 0 && (
          <ul class="problems">
            {problems.slice(0, problems_max).map((problem, at) => (
              <ProblemItem key={problem.key} problem={problem} isFirst={at < openLogs_max} />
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
  const { tone, title, details, action, remedy, command, address, failedTask } = problem;
  const [showsLog, setShowsLog] = useState(isFirst);
  return (
    <li class={tone}>
      <h3>
        <Status tone={tone}>{address === undefined ? title : <a href={address}>{title}</a>}</Status>
      </h3>
      {details && <p>{details}</p>}
      {remedy !== '' && (
        <p class="muted">
          {action && <a href={address}>{action}</a>} {remedy} {command && <code>{command}</code>}
        </p>
      )}
      {failedTask !== undefined && showsLog && <LastLines task={failedTask} />}
      {failedTask !== undefined && !showsLog && (
        <button type="button" class="plain" onClick={() => setShowsLog(true)}>
          Show its last lines
        </button>
      )}
    </li>
  );
}

function Summary({ cluster }: { cluster: ClusterState }) {
  const nodes = cluster.list('nodes');
  const usable = nodes.filter(nodeIsUsable).length;
  const services = cluster.list('services');
  const complete = services.filter((service) => {
    const { running, desired } = cluster.replicas(service);
    return running >= desired;
  }).length;
  const running = cluster.list('tasks').filter((task) => cluster.isRunning(task)).length;
  const stacks = new Set(services.flatMap(({ stack }) => stack ?? [])).size;
  return (
    <ul class="summary">
      <Figure address={pageAddress('nodes')} title="Nodes" tone={usable === nodes.length ? 'good' : 'warning'}>
        {usable} <small>of {nodes.length} take tasks</small>
      </Figure>
      <Figure address={pageAddress('stacks')} title="Services" tone={complete === services.length ? 'good' : 'warning'}>
        {complete} <small>of {services.length} complete</small>
      </Figure>
      <Figure address={pageAddress('nodes')} title="Tasks" tone="good">
        {running.toLocaleString('en')} <small>running</small>
      </Figure>
      <Figure address={pageAddress('stacks')} title="Stacks" tone="good">
        {stacks}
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
  const known = useRef(new Set(problems.map(({ key }) => key)));
  useEffect(() => {
    const added = problems.filter(({ key }) => !known.current.has(key));
    if (added.length > 0) announce(added.map(({ title }) => title).join('. '));
    known.current = new Set(problems.map(({ key }) => key));
  }, [problems]);
}
