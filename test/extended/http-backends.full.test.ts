import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import type { LoadReport } from '../../src/lab/load-generator.js';
import { tryRun } from '../../src/lab/run.js';
import type { Service } from '../../src/model/types.js';
import { eventually } from '../helpers/eventually.js';
import { api, formCluster, networkDifferences, shoalOutput } from '../helpers/lab.js';
import { startLoad } from '../helpers/load-generator.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

/** Answers with $VERSION at $PORT alone; the version `bad` does so with status 500. */
const server = `trap 'exit 0' TERM; mkdir -p /tmp/www/cgi-bin; cd /tmp/www
if [ "$VERSION" = bad ]; then
  printf '#!/bin/sh\\necho "HTTP/1.1 500 Failed"; echo; echo bad' > cgi-bin/index.cgi; chmod +x cgi-bin/index.cgi
else echo "$VERSION $(hostname)" > index.html; fi
httpd -f -p $PORT & wait`;

describe('the tasks behind HTTP routes, on real engines', function () {
  this.timeout(300_000);
  const lab = useSharedLab(2);
  const manager = () => lab().hosts[0] as Host;
  const must = (...args: string[]) => shoalOutput(manager(), ...args);
  const update = (flags: string) => must('service', 'update', '--detach', ...flags.split(' '), 'web');
  const inspect = async () => (await api<Service>(manager(), 'GET', '/services/web')).body;
  const curl = (...args: string[]) => {
    const [program = '', ...prefix] = lab().clientPrefix();
    return tryRun(program, [...prefix, 'curl', '--silent', '--noproxy', '*', '--max-time', '100', ...args]);
  };
  const ask = async (count: number) =>
    (await curl('-H', 'Host: web.test', `http://${manager().address}/?[1-${count}]`)).stdout.trim().split('\n');
  const bothAnswer = (version: string) =>
    eventually(async () => {
      const answers = new Set(await ask(10));
      return answers.size === 2 && [...answers].every((one) => one.startsWith(version)) ? undefined : `${[...answers]}`;
    });
  const comesTo = (isThere: (service: Service) => boolean) =>
    eventually(async () => {
      const service = await inspect();
      return isThere(service) ? undefined : JSON.stringify({ ...service, Spec: null, PreviousSpec: null });
    });
  const isUpdate = (state: string) => comesTo(({ UpdateStatus }) => UpdateStatus?.State === state);
  async function underLoad(change: () => Promise<unknown>): Promise<LoadReport> {
    const load = await startLoad(
      lab(),
      '--keep-alive',
      '--pause=30',
      '--host=web.test',
      `http://${manager().address}/`,
    );
    await change().finally(() => load.stop());
    return load.stop();
  }

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    await must('network', 'create', '--driver', 'overlay', 'inner');
    const flags = '--name web --replicas 2 --network inner --env VERSION=one --env PORT=81';
    const pace = '--update-monitor 1s --rollback-monitor 1s --health-interval 500ms --health-retries 100';
    const health = ['--health-cmd', 'netstat -ltn | grep -q ":$PORT "'];
    await must(
      'service',
      'create',
      '--detach',
      ...`${flags} ${pace}`.split(' '),
      ...health,
      'shoal/web:1',
      'sh',
      '-c',
      server,
    );
    await converged(manager(), 'web', 2);
  });

  it('get a port while they run on an overlay network', async () => {
    const ids = async () => (await runningOf(manager(), 'web')).map(({ ID }) => ID).sort();
    const before = await ids();
    const labels = ['host=web.test', 'port=81', 'certificate=off'].map((one) => `--label-add=shoal.http.${one}`);
    await update(labels.join(' '));
    await bothAnswer('one');
    assert.deepEqual(await ids(), before);
    for (const host of lab().hosts) await eventually(() => networkDifferences(host));
  });

  it("cannot be reached at their node's address", async () => {
    for (const host of lab().hosts) {
      const { stdout } = await host.exec(['nft', 'list', 'map', 'ip', 'shoal', 'inside_tunnel']);
      const ports = [...stdout.matchAll(/tcp \. (\d+) :/g)].map(([, port]) => port);
      assert.ok(ports.length > 0, stdout);
      for (const port of ports) assert.equal((await curl(`http://${host.address}:${port}/`)).code, 7, port);
    }
  });

  it('lose no request in an update that changes their port, nor in its rollback', async () => {
    const report = await underLoad(async () => {
      await update('--env-add VERSION=two --env-add PORT=82 --label-add shoal.http.port=82');
      await isUpdate('completed');
      await bothAnswer('two');
      await must('service', 'rollback', '--detach', 'web');
      await isUpdate('rollback_completed');
      await bothAnswer('one');
    });
    assert.deepEqual([report.errors, Object.keys(report.answers).sort()], [{}, ['one', 'two']]);
  });

  it('are judged as canaries by the requests of the route', async () => {
    await underLoad(async () => {
      await update('--canary-replicas 1 --canary-share 50% --canary-min-requests 50 --update-order start-first');
      await update('--update-failure-action rollback --env-add VERSION=bad');
      await isUpdate('rollback_completed');
    });
    assert.match((await inspect()).UpdateStatus?.Message ?? '', /^rollback completed/);
    assert.equal((await inspect()).CanaryStatus?.State, 'failed');
    await bothAnswer('one');
  });

  it('stop while the route has no client, start for its first request, and grow in number with more', async () => {
    const replicas = ({ Spec }: Service) => Spec?.Mode?.Replicated?.Replicas ?? 0;
    await update(
      '--network-rm inner --label-rm shoal.canary.replicas --label-rm shoal.canary.share --label-rm shoal.canary.min-requests',
    );
    await isUpdate('completed');
    await update('--scale-min 0 --scale-max 2 --scale-requests 1 --scale-down-delay 5s --scale-warmup 0s');
    await comesTo((service) => replicas(service) === 0);
    await converged(manager(), 'web', 0);
    await update('--scale-down-delay 1h');
    assert.match((await ask(1))[0]!, /^one /);
    await underLoad(() => comesTo((service) => replicas(service) === 2));
  });
});
