import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import type { NodeRow, ServiceRow } from '../../../api/dashboard/live-data.js';
import { Section } from '../../../dashboard/components/page.js';
import { DayAndTime } from '../../../dashboard/components/time.js';
import { requestJSON } from '../../../dashboard/data/api.js';
import { countOf, zoneName } from '../../../dashboard/data/format.js';
import { type Polled, usePolled } from '../../../dashboard/data/polled.js';
import { setQuery, useRoute } from '../../../dashboard/data/route.js';
import type { DeploymentMark, NodeHistory, ServiceHistory, UsageHistory } from '../history/responses.js';
import { Chart } from './chart.js';
import { type ChartData, type ChartPoint, chartPoints, type ReplicaCounts, replicaChartData } from './chart-data.js';

const refresh_ms = 15_000;
const periods_h = [1, 6, 24];

function useHistory<T>(path: string, ...inputs: unknown[]): Polled<T> {
  const load = (signal: AbortSignal) => requestJSON<T>('GET', path, { signal });
  return usePolled(load, () => false, [path, ...inputs], refresh_ms);
}

function usePeriod_s(): number {
  const hours = Number(useRoute().query.get('hours'));
  return (periods_h.includes(hours) ? hours : 24) * 3600;
}

export function ServiceUsageCharts({ service }: { service: ServiceRow }) {
  const polled = useHistory<ServiceHistory>(`/shoal/services/${service.id}/usage`, service.version);
  const { answer: history } = polled;
  const period_s = usePeriod_s();
  // The page is rendered at each change of the cluster; the canvases need not be.
  const charts = useMemo(() => history && <ServiceCharts history={history} period_s={period_s} />, [history, period_s]);
  return (
    <UsageSection {...polled} deployments={history ? deploymentsIn(history, period_s) : []}>
      {charts}
      <ReplicaChart service={service} />
    </UsageSection>
  );
}

/** With those just before the first sample, such as the service's creation. */
function deploymentsIn({ Deployments, Times, StepSeconds }: ServiceHistory, period_s: number): DeploymentMark[] {
  const start = Math.max((Times[0] ?? 0) - 2 * StepSeconds, (Times.at(-1) ?? 0) - period_s);
  return Deployments.filter(({ Time }) => Time >= start);
}

function ServiceCharts({ history, period_s }: { history: ServiceHistory; period_s: number }) {
  const marks = deploymentsIn(history, period_s).map(({ Time }) => Time);
  const pointsOf = (name: keyof ServiceHistory['Series']) => chartPoints(history, name, period_s);
  const data = (unit: ChartData['unit'], points: ChartPoint[]) => ({
    unit,
    points,
    marks,
    step_s: history.StepSeconds,
  });
  const requests = pointsOf('RequestsPerSecond');
  const latency = pointsOf('LatencySeconds').map(
    (point, at): ChartPoint =>
      requests[at]?.value === 0 && !requests[at].note ? { ...point, note: 'no requests' } : point,
  );
  return (
    <>
      <Chart title="Requests" data={data('rate', requests)} />
      <Chart title="Errors (5xx)" data={data('rate', pointsOf('ErrorsPerSecond'))} isBad />
      <Chart title="Mean latency" data={data('seconds', latency)} />
      <Chart title="CPU cores" data={data('cores', pointsOf('CPUs'))} />
      <Chart title="Memory" data={data('bytes', pointsOf('MemoryBytes'))} />
    </>
  );
}

function ReplicaChart({ service: { id, health, replicas } }: { service: ServiceRow }) {
  const { answer } = useHistory<ReplicaCounts>(`/shoal/services/${id}/replicas`, health.Ready, replicas);
  const data = useMemo(() => answer && replicaChartData(answer, Date.now()), [answer]);
  return data ? <Chart title="Replicas, last hour" data={data} /> : null;
}

export function NodeUsageCharts({ node }: { node: NodeRow }) {
  const polled = useHistory<NodeHistory>(`/shoal/nodes/${node.id}/usage`);
  const { answer: history } = polled;
  const period_s = usePeriod_s();
  const charts = useMemo(() => history && <NodeCharts history={history} period_s={period_s} />, [history, period_s]);
  return (
    <UsageSection {...polled} deployments={[]}>
      {charts}
    </UsageSection>
  );
}

function NodeCharts({ history, period_s }: { history: NodeHistory; period_s: number }) {
  const data = (unit: ChartData['unit'], name: keyof NodeHistory['Series']) => ({
    unit,
    step_s: history.StepSeconds,
    points: chartPoints(history, name, period_s).map((point) => ({ ...point, bound: history.Capacity[name] })),
  });
  return (
    <>
      <Chart title="CPU cores" data={data('cores', 'CPUs')} />
      <Chart title="Memory" data={data('bytes', 'MemoryBytes')} />
      <Chart title="Disk" data={data('bytes', 'DiskBytes')} />
    </>
  );
}

function UsageSection(
  props: Polled<UsageHistory<never>> & { deployments: DeploymentMark[]; children: ComponentChildren },
) {
  const { answer: history, failure, deployments } = props;
  const period_s = usePeriod_s();
  const known_s = history ? history.Times.length * history.StepSeconds : 0;
  return (
    <Section title="Usage" note={`Times in ${zoneName()}`}>
      {failure && (
        <p class="problem">
          {history ? 'These charts are outdated' : 'Usage is unknown'}: {failure}
        </p>
      )}
      <div class="chart-legend">
        {known_s > 3600 && (
          <select
            aria-label="Period"
            value={period_s / 3600}
            onChange={(event) => setQuery('hours', event.currentTarget.value)}
          >
            {periods_h.map((hours) => (
              <option key={hours} value={hours}>
                Last {hours === 1 ? 'hour' : `${hours} hours`}
              </option>
            ))}
          </select>
        )}
        {deployments.length > 0 && <span class="deployment">deployment</span>}
        <span class="unmeasured">not measured</span>
        <span class="partial">partly measured</span>
      </div>
      <div class="charts">{props.children}</div>
      {history?.Warnings.map((warning) => (
        <p key={warning} class="muted">
          {warning}
        </p>
      ))}
      {deployments.length > 0 && <Deployments deployments={deployments} />}
    </Section>
  );
}

const kindWords: Record<DeploymentMark['Kind'], string> = {
  create: 'created with',
  update: 'updated, with',
  rollback: 'rolled back to',
  'image-update': 'automatic image update to',
};

function Deployments({ deployments }: { deployments: DeploymentMark[] }) {
  return (
    <details>
      <summary>{countOf(deployments.length, 'deployment')} in this period</summary>
      {[...deployments].reverse().map(({ Time, Kind, Image }) => (
        <p key={Time}>
          <DayAndTime time={new Date(Time * 1000).toISOString()} />: {kindWords[Kind]} <code>{Image}</code>
        </p>
      ))}
    </details>
  );
}
