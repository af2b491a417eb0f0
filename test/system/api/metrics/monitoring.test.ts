import assert from 'node:assert/strict';
import http from 'node:http';
import { MetricsRegistry } from '../../../../src/api/metrics/metrics-registry.js';
import type { ScheduledRunState } from '../../../../src/model/types.js';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';
import { localNodeID } from '../../../helpers/memory-backend.js';

/** The value of each series, by its name and labels as Prometheus reads them. */
function seriesOf(text: string): Map<string, number> {
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(lines.map((line) => [line.slice(0, line.lastIndexOf(' ')), Number(line.split(' ').at(-1))]));
}

describe('monitoring', () => {
  let fixture: ApiFixture;
  beforeEach(async () => {
    fixture = await new ApiFixture().start();
  });
  afterEach(() => fixture.stop());

  const scrape = async () => seriesOf((await fixture.call('GET', '/shoal/metrics')).text);

  it("reports the cluster's state under Docker's names", async () => {
    fixture.backend.initCluster().addNode({ ID: 'lost', Status: { State: 'down' } }, 'node2');
    const series = await scrape();
    assert.equal(series.get('swarm_node_manager'), 1);
    assert.equal(series.get(`swarm_node_info{swarm_id="cluster000000000000000000",node_id="${localNodeID}"}`), 1);
    assert.equal(series.get('swarm_manager_leader'), 1);
    assert.equal(series.get('swarm_manager_nodes{state="ready"}'), 1);
    assert.equal(series.get('swarm_manager_nodes{state="down"}'), 1);
    assert.equal(series.get('swarm_manager_tasks_total{state="running"}'), 0);
    assert.equal(series.get('swarm_raft_transaction_latency_seconds_bucket{le="0.005"}'), 0);
    assert.equal(series.get('engine_daemon_container_actions_seconds_count{action="start"}'), 0);
  });

  it('knows what tasks wait for, and who has paused an update', async () => {
    const { backend } = fixture;
    const world = new ReconcileHarness();
    world.addNodes(1);
    world.create('web', 2, { TaskTemplate: { Placement: { Constraints: ['node.role==manager'] } } });
    world.settle();
    world.commit([{ Action: 'update', Service: { ...world.service('web'), UpdateStatus: { State: 'updating' } } }]);
    backend.initCluster();
    await backend.proposer.store.restore(world.store.index, world.store.snapshot());
    const paused = await fixture.call(
      'POST',
      `/shoal/services/web/pause?version=${world.service('web').Version!.Index}`,
    );
    assert.equal(paused.status, 200, paused.text);
    const series = await scrape();
    assert.equal(series.get('shoal_tasks_waiting{reason="constraints"}'), 2);
    assert.equal(series.get('shoal_problems{code="update-paused",severity="warning",service="web",node=""}'), 1);
  });

  it('reports replicas, waiting tasks, update states and free addresses', async () => {
    const { backend } = fixture;
    backend.initCluster();
    backend.commit({
      Operations: [
        {
          Action: 'create',
          Network: {
            ID: 'net',
            Spec: { Name: 'back' },
            IPAMOptions: { Configs: [{ Subnet: '10.0.1.0/29', Gateway: '10.0.1.1' }] },
          },
        },
        {
          Action: 'create',
          Service: {
            ID: 'web',
            Spec: { ...smallSpec('web'), Mode: { Replicated: { Replicas: 3 } } },
            Endpoint: { VirtualIPs: [{ NetworkID: 'net', Addr: '10.0.1.6/29' }] },
            UpdateStatus: { State: 'paused' },
          },
        },
      ],
    });
    backend.addTask({
      ID: 'runs',
      ServiceID: 'web',
      NodeID: localNodeID,
      DesiredState: 'running',
      Status: { State: 'running' },
      NetworksAttachments: [{ Network: { ID: 'net' }, Addresses: ['10.0.1.2/29'] }],
    });
    const Reasons = [{ Code: 'resources' }, { Code: 'platform' }];
    backend.addTask({ ID: 'waits', ServiceID: 'web', DesiredState: 'running', Status: { State: 'pending', Reasons } });
    const diskLow = async () => [...(await scrape())].find(([name]) => name.startsWith('shoal_node_disk_low'))?.[1];
    assert.equal(await diskLow(), 0);
    const Status = { State: 'ready' as const, Reasons: [{ Code: 'disk-low' }] };
    await backend.manager()!.propose({ Operations: [{ Action: 'observe', Node: { ID: localNodeID, Status } }] });
    assert.equal(await diskLow(), 1);
    const series = await scrape();
    assert.equal(series.get('shoal_service_desired_replicas{service="web"}'), 3);
    assert.equal(series.get('shoal_service_running_replicas{service="web"}'), 1);
    assert.equal(series.get('shoal_service_update_state{service="web",state="paused"}'), 1);
    assert.equal(series.get('shoal_tasks_waiting{reason="resources"}'), 1);
    assert.equal(series.get('shoal_tasks_waiting{reason="platform"}'), 0);
    assert.equal(series.get('shoal_network_free_addresses{network="back"}'), 3); // 8, without both ends, the gateway and two in use
    const days = series.get('shoal_root_certificate_remaining_days')!;
    assert.ok(days > 1000);
    assert.equal(series.get('shoal_root_certificate_remaining_seconds')! / 86_400, days);
  });

  it('reports services whose last run failed', async () => {
    const { backend } = fixture;
    backend.initCluster();
    const job = (Name: string, ...states: ScheduledRunState[]) => ({
      Action: 'create',
      Service: {
        ID: Name,
        Spec: { ...smallSpec(Name), Mode: { ReplicatedJob: {} }, Labels: { 'shoal.schedule': '@daily' } },
        ScheduleStatus: { Runs: states.map((State) => ({ State, StartedAt: '2030-01-01T00:00:00Z', Completions: 1 })) },
      },
    });
    backend.commit({ Operations: [job('good', 'failed', 'complete', 'skipped'), job('bad', 'failed', 'running')] });
    const series = await scrape();
    const values = (metric: string) => ['good', 'bad'].map((service) => series.get(`${metric}{service="${service}"}`));
    assert.deepEqual(values('shoal_service_last_run_failed'), [0, 1]);
    assert.deepEqual(values('shoal_service_desired_replicas'), [0, 1]);
  });

  it('reports the range and the state of autoscaled services, and that of canaries', async () => {
    fixture.backend.initCluster();
    const Spec = { ...smallSpec('web'), Labels: { 'shoal.scale.max': '5', 'shoal.scale.cpu': '1' } };
    fixture.backend.commit({
      Operations: [
        {
          Action: 'create',
          Service: { ID: 'web', Spec, ScaleStatus: { State: 'at-maximum' }, CanaryStatus: { State: 'failed' } },
        },
      ],
    });
    const series = await scrape();
    assert.equal(series.get('shoal_service_canary_state{service="web",state="failed"}'), 1);
    assert.equal(series.get('shoal_service_min_replicas{service="web"}'), 1);
    assert.equal(series.get('shoal_service_max_replicas{service="web"}'), 5);
    assert.equal(series.get('shoal_service_scale_state{service="web",state="at-maximum"}'), 1);
  });

  it('sums up the services beyond a thousand', async () => {
    const { backend } = fixture;
    backend.initCluster();
    const service = (at: number) => ({ ...smallSpec(`s${at}`), Mode: { Replicated: { Replicas: 2 } } });
    const Operations = Array.from({ length: 1010 }, (_, at) => ({
      Action: 'create',
      Service: { ID: `id${at}`, Spec: service(at) },
    }));
    backend.commit({ Operations });
    const series = await scrape();
    const replicas = [...series].filter(([name]) => name.startsWith('shoal_service_desired_replicas'));
    assert.equal(replicas.length, 1001);
    assert.equal(series.get('shoal_service_desired_replicas{service="(other)"}'), 20);
  });

  it('describes the engine, or says that it does not answer', async () => {
    assert.equal((await scrape()).get('shoal_engine_up'), 0);
    const engine = await fixture.addEngine();
    engine.handle = (_request, response) => response.end('{"ContainersRunning":4,"NCPU":2,"ID":"one"}');
    const series = await scrape();
    assert.equal(series.get('shoal_engine_up'), 1);
    assert.equal(series.get('engine_daemon_container_states_containers{state="running"}'), 4);
    assert.equal(series.get('engine_daemon_engine_cpus_cpus'), 2);
  });

  it('reports processor time and memory of the tasks on this node, with either version of control groups', async () => {
    fixture.backend.initCluster();
    const engine = await fixture.addEngine();
    const container = (Id: string) => ({
      Id,
      Labels: { 'com.docker.swarm.service.name': 'web', 'com.docker.swarm.task.name': `web.${Id}` },
    });
    const answers: Record<string, unknown> = {
      '/containers/json': [container('1'), container('2'), container('3')],
      '/containers/1/stats': {
        cpu_stats: { cpu_usage: { total_usage: 2.5e9 } },
        memory_stats: { usage: 100, stats: { inactive_file: 30 } },
      },
      '/containers/2/stats': {
        cpu_stats: { cpu_usage: { total_usage: 0 } },
        memory_stats: { usage: 100, stats: { total_inactive_file: 10 } },
      },
    };
    engine.handle = (request, response) => {
      const answer = answers[(request.url ?? '').replace(/\?.*/, '').replace(/^\/v[\d.]+/, '')];
      response.statusCode = answer === undefined ? 404 : 200;
      response.end(JSON.stringify(answer ?? {}));
    };
    const series = await scrape();
    assert.equal(series.get('shoal_task_cpu_seconds_total{service="web",task="web.1"}'), 2.5);
    assert.equal(series.get('shoal_task_memory_bytes{service="web",task="web.1"}'), 70);
    assert.equal(series.get('shoal_task_memory_bytes{service="web",task="web.2"}'), 90);
    assert.equal([...series.keys()].filter((name) => name.startsWith('shoal_task_')).length, 4);
  });

  it('reports the age of the last good scheduled backup, and whether the last attempt failed', async () => {
    fixture.backend.initCluster();
    assert.equal((await scrape()).has('shoal_backup_failed'), false);
    const time = new Date(Date.now() - 3_600_000).toISOString();
    Object.assign(fixture.backend, { lastBackup: { time, failure: 'no space left', interval_ms: 86_400_000 } });
    const series = await scrape();
    assert.equal(series.get('shoal_backup_failed'), 1);
    assert.ok(series.get('shoal_backup_age_seconds')! >= 3_600);
  });

  it('is ready when the node takes part in its cluster and has an engine, and says what is missing', async () => {
    const ready = () => fixture.call('GET', '/shoal/readyz');
    const alone = await ready();
    assert.equal(alone.status, 503);
    assert.match(alone.text, /^this node is not in a cluster\nthe Docker Engine of this node does not respond\n$/);
    await fixture.addEngine();
    fixture.backend.initCluster();
    assert.equal((await ready()).status, 200);
    fixture.backend.readiness = async () => ({
      pendingReason: 'tasks are missing',
      tasks: { assigned: 2, adopted: 1 },
    });
    assert.match((await ready()).text, /^tasks are missing\n$/);
    assert.equal((await fixture.call('GET', '/shoal/healthz')).text, 'ok\n');
  });

  it('has an address of its own, at which nothing else is served', async () => {
    const engine = await fixture.addEngine();
    const address = await fixture.server.listenForMonitoring({ host: '127.0.0.1', port: 0 });
    const { port } = address as { port: number };
    const call = (method: string, path: string) =>
      new Promise<number | undefined>((resolve, reject) => {
        const request = http.request({ host: '127.0.0.1', port, method, path, agent: false }, (response) => {
          response.resume().once('end', () => resolve(response.statusCode));
        });
        request.once('error', reject).end();
      });
    assert.deepEqual(
      [await call('GET', '/metrics?name=x'), await call('HEAD', '/healthz'), await call('GET', '/readyz')],
      [200, 200, 503],
    );
    const before = engine.requests.length;
    for (const path of ['/', '/info', '/containers/json', '/v1.41/services', '/shoal/metrics', '/toString']) {
      assert.equal(await call('GET', path), 404, path);
    }
    assert.equal(await call('POST', '/metrics'), 405);
    assert.equal(engine.requests.length, before);
  });
});

describe('what the process counts', () => {
  it('is bounded by the number of series, which removed objects make room for', async () => {
    const metrics = new MetricsRegistry();
    const restarts = metrics.child('service');
    for (let at = 0; at < 1005; at++) restarts.count('restarts_total', { service: `s${at}` });
    assert.equal(seriesOf(await metrics.text()).get('shoal_service_restarts_total{service="(other)"}'), 5);
    restarts.remove('restarts_total', { service: 's1' });
    restarts.count('restarts_total', { service: 'next' });
    const series = seriesOf(await metrics.text());
    assert.equal(series.get('shoal_service_restarts_total{service="next"}'), 1);
    assert.equal(series.has('shoal_service_restarts_total{service="s1"}'), false);
  });
});
