import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, formCluster, startClient, useTestLab } from '../helpers/lab.js';
import { itInFull } from '../helpers/seeds.js';
import { converged, nodesReady } from '../helpers/service.js';

/** Of Prometheus, on the loopback address of the lab's client. */
const address = '127.0.0.1:9090';

interface Board {
  panels: { title: string; targets?: { expr: string }[] }[];
  templating: { list: { name: string; definition?: string }[] };
}

/** The queries of the Grafana board, by panel, as they are with all variables at "All". */
function boardQueries(folder: string): Map<string, string[]> {
  const board = JSON.parse(readFileSync(join(folder, 'grafana.json'), 'utf8')) as Board;
  const queries = new Map(board.panels.map(({ title, targets = [] }) => [title, targets.map(({ expr }) => expr)]));
  // label_values(METRIC, LABEL): the metric must have series with the label.
  for (const { name, definition } of board.templating.list) {
    const [, metric, label] = /^label_values\((.+), (\w+)\)$/.exec(definition ?? '') ?? [];
    if (metric !== undefined) queries.set(`$${name}`, [`count by (${label}) (${metric})`]);
  }
  const filled = (query: string) =>
    query.replaceAll('$__rate_interval', '20s').replace(/\$(?:instance|service|port)\b/g, '.*');
  return new Map([...queries].map(([title, all]) => [title, all.map(filled)]));
}

interface Result {
  metric: Record<string, string>;
  value: [number, string];
}

describe('a Prometheus beside the cluster, with the files in deploy/', function () {
  this.timeout(300_000);
  const folder = mkdtempSync(join(tmpdir(), 'shoal-prometheus-'));
  const passphrase = join(folder, 'passphrase');
  writeFileSync(passphrase, 'a passphrase for the test\n');
  const backups = ['--backup-dir', join(folder, 'backups'), '--backup-passphrase-file', passphrase];
  const lab = useTestLab(2, { daemonFlags: ['--metrics-addr', ':9323', ...backups] });
  const host = (at: number) => lab().hosts[at] as Host;
  const deploy = join(packageRoot(), 'deploy', 'monitoring');
  let prometheus: { stop(): Promise<string> } | undefined;

  before(async () => {
    const config = readFileSync(join(deploy, 'prometheus.yml'), 'utf8')
      .replaceAll('/var/run/shoal.sock', host(0).apiSocket)
      .replace('scrape_interval: 15s', 'scrape_interval: 2s');
    writeFileSync(join(folder, 'prometheus.yml'), config);
    copyFileSync(join(deploy, 'alerts.yml'), join(folder, 'alerts.yml'));
    await formCluster(lab(), 1);
    await nodesReady(host(0), 2);
  });
  after(async () => {
    await prometheus?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  const onClient = (command: readonly string[]) => {
    const [program = '', ...args] = [...lab().clientPrefix(), ...command];
    return tryRun(program, args);
  };

  async function query(expression: string): Promise<Result[]> {
    const url = `http://${address}/api/v1/query`;
    const { stdout, stderr } = await onClient([
      ...['curl', '--silent', '--show-error', '--noproxy', '*', '--max-time', '5', '--get'],
      ...['--data-urlencode', `query=${expression}`, url],
    ]);
    if (stdout === '') throw new Error(`no answer: ${stderr}`);
    const answer = JSON.parse(stdout);
    if (answer.status !== 'success') throw new Error(`${expression}: ${answer.error}`);
    return answer.data.result;
  }

  it('takes the configuration and the alert rules', async () => {
    const { code, stdout, stderr } = await tryRun('promtool', ['check', 'config', join(folder, 'prometheus.yml')]);
    assert.equal(code, 0, stdout + stderr);
  });

  it('finds the nodes and tasks by the API, and scrapes them', async () => {
    const serve = 'mkdir /tmp/w; echo demo_value 7 > /tmp/w/metrics; httpd -f -p 80 -h /tmp/w';
    const port = 'mode=host,target=80,published=8088';
    const options = ['--mode', 'global', '--label', 'prometheus-job=demo', '--publish', port, '--no-resolve-image'];
    await dockerOutput(
      host(0),
      'service',
      'create',
      '-d',
      '--name',
      'demo',
      ...options,
      'shoal/web:1',
      'sh',
      '-c',
      serve,
    );
    await converged(host(0), 'demo', 2);
    const flags = [`--config.file=${join(folder, 'prometheus.yml')}`, `--storage.tsdb.path=${join(folder, 'data')}`];
    prometheus = startClient(lab(), ['prometheus', ...flags, `--web.listen-address=${address}`]);
    const finds = (expression: string, values: readonly string[]) =>
      eventually(async () => {
        const found = (await query(expression)).map(({ value }) => value[1]).sort();
        return found.join() === values.join() ? undefined : `${expression}: ${JSON.stringify(found)}`;
      });
    await finds('up{job="shoal"}', ['1', '1']);
    await finds('demo_value{job="demo"}', ['7', '7']);
    await finds('swarm_node_manager', ['0', '1']);
    await finds('swarm_manager_nodes{state="ready"} > 0', ['2']);
    await finds('shoal_service_running_replicas{service="demo"}', ['2']);
    await finds('engine_daemon_container_states_containers{state="running"}', ['1', '1']);
    await finds('swarm_dispatcher_scheduling_delay_seconds_count > 0', ['2']);
    await finds('shoal_backup_failed', ['0']);
    assert.deepEqual(await query('ALERTS{alertstate="firing"}'), []);
  });

  itInFull('has data for every query of the Grafana board', async () => {
    const service = (name: string, ...options: string[]) =>
      dockerOutput(host(0), 'service', 'create', '-d', '--name', name, '--no-resolve-image', ...options);
    await dockerOutput(host(0), 'network', 'create', '-d', 'overlay', 'back');
    await service('web', '-p', '8080:80', '--network', 'back', 'shoal/web:1');
    await service('ends', '--restart-delay', '1s', 'shoal/web:1', 'false');
    await service('refuses', '-p', '8081:81', 'shoal/web:1', 'sleep', '1000');
    await converged(host(0), 'web', 1);
    await converged(host(0), 'refuses', 1);
    const load = join(folder, 'load');
    writeFileSync(load, '');
    const whileLoaded = (...urls: string[]) => {
      const requests = urls.map((url) => `curl --silent --max-time 1 --output /dev/null ${url}`);
      return ['sh', '-c', `while [ -e ${load} ]; do ${requests.join('; ')}; sleep 0.3; done`];
    };
    const clients = [
      onClient(whileLoaded(`http://${host(0).address}:8080/`, `http://${host(0).address}:8081/`)),
      host(0).exec(whileLoaded('http://127.0.0.1:8080/')), // which the daemon forwards
    ];
    try {
      const queries = [...boardQueries(deploy)].flatMap(([title, all]) =>
        all.map((one) => ({ title, expression: one })),
      );
      assert.ok(queries.length > 20);
      for (const { title, expression } of queries) {
        await eventually(async () => {
          const found = await query(expression);
          const hasData = found.some(({ value }) => Number.isFinite(Number(value[1])));
          return hasData ? undefined : `${title}: no data for ${expression}`;
        });
      }
      const rate = async (metric: string, port: number) =>
        Number((await query(`sum(rate(${metric}{port="${port}"}[20s]))`))[0]?.value[1]);
      await eventually(async () =>
        (await rate('shoal_port_connections_total', 8080)) > 0 && (await rate('shoal_port_errors_total', 8081)) > 0
          ? undefined
          : 'connections or refusals are not counted',
      );
      // The second node's clients all go through its kernel, and from there to a task on either node.
      const ofSecond = async (metric: string, labels = '') => {
        const selector = `{port="8080",instance="${host(1).name}"${labels}}`;
        return Number((await query(`sum(shoal_port_${metric}${selector})`))[0]?.value[1] ?? 0);
      };
      await onClient([
        'curl',
        '--silent',
        ...['/', '/', '/missing'].map((path) => `http://${host(1).address}:8080${path}`),
      ]);
      await eventually(async () => {
        const counts = [
          await ofSecond('requests_total'),
          await ofSecond('responses_total', ',code="2xx"'),
          await ofSecond('responses_total', ',code="4xx"'),
          await ofSecond('response_seconds_count'),
        ];
        return counts.join() === '3,2,1,3' ? undefined : `requests, 2xx, 4xx and times of the second node: ${counts}`;
      });
    } finally {
      rmSync(load);
      await Promise.all(clients);
    }
  });
});
