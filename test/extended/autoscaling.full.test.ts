import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { run } from '../../src/lab/run.js';
import type { Service } from '../../src/model/types.js';
import { eventually } from '../helpers/eventually.js';
import {
  api,
  docker,
  dockerOutput,
  formCluster,
  networkDifferences,
  shoalOutput,
  startClient,
} from '../helpers/lab.js';
import { itInFull } from '../helpers/seeds.js';
import { converged, nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

/** The servers of `outer` and `inner` listen two seconds after their containers have started. */
const stack = `
version: "3.8"
x-on-demand: &on-demand
  image: shoal/web:1
  command: [sh, -c, "trap 'exit 0' TERM; sleep 2; nc -ll -p 81 -e cat & httpd -f -p 80 -h /www & wait"]
  networks: [both]
  deploy:
    replicas: 0
    labels: { shoal.scale.min: "0", shoal.scale.max: "1", shoal.scale.down-delay: 1h, shoal.scale.warmup: 0s }
services:
  outer: { <<: *on-demand, ports: ["8081:80"] }
  inner: *on-demand
  web:
    image: shoal/web:1
    ports: ["8080:80"]
    networks: [both]
    deploy:
      replicas: 1
      labels: { shoal.scale.max: "2", shoal.scale.requests: "0.1", shoal.scale.down-delay: 1h }
networks:
  both: { external: true }
`;

const labels = (flag: string, ...settings: string[]) => settings.map((setting) => `${flag}=shoal.scale.${setting}`);

describe('autoscaling on real engines', function () {
  this.timeout(300_000);
  const lab = useSharedLab(2);
  const manager = () => lab().hosts[0] as Host;
  const worker = () => lab().hosts[1] as Host;
  const folder = mkdtempSync(join(tmpdir(), 'shoal-autoscaling-'));
  const file = join(folder, 'stack.yml');
  const deploy = ['stack', 'deploy', '--resolve-image', 'never', '-c', file, 'app'];
  const curl = ['curl', '--silent', '--show-error', '--fail', '--noproxy', '*', '--max-time', '150'];

  const succeeds = (...args: string[]) => shoalOutput(manager(), ...args);
  const inspect = async (name: string) => (await api<Service>(manager(), 'GET', `/services/${name}`)).body;
  const scalesTo = (name: string, replicas: number, reason: RegExp) =>
    eventually(async () => {
      const { ScaleStatus } = await inspect(name);
      const last = ScaleStatus?.Changes?.at(-1);
      return last?.To === replicas && reason.test(last.Reason) ? undefined : `${name}: ${JSON.stringify(ScaleStatus)}`;
    });
  /** Runs a script in the worker's task of `app_web`. */
  async function inTask(script: string, ...flags: string[]) {
    const { stdout } = await docker(worker(), 'engine', 'ps', '-q', '--filter', 'name=app_web');
    return docker(worker(), 'engine', 'exec', ...flags, stdout.trim(), 'sh', '-c', script);
  }

  before(async () => {
    writeFileSync(file, stack);
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    await succeeds('network', 'create', '--driver', 'overlay', '--ipv6', 'both');
    await dockerOutput(manager(), ...deploy);
    await converged(manager(), 'app_web', 1);
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('adds a replica for requests to a published port', async () => {
    const client = startClient(lab(), [...curl, '--rate', '5/s', `http://${worker().address}:8080/?[1-1000]`]);
    await scalesTo('app_web', 2, /requests per second/).finally(() => client.stop());
    await converged(manager(), 'app_web', 2);
    assert.match(await succeeds('service', 'inspect', '--pretty', 'app_web'), /1 to 2: [\d.]+ requests per second/);
  });

  it('keeps the number when either client deploys the stack again', async () => {
    const before = await inspect('app_web');
    assert.match((await docker(manager(), 'cluster', ...deploy)).stderr, /app_web is scaled to 2, not 1/);
    await succeeds(...deploy);
    const after = await inspect('app_web');
    assert.equal(after.Spec?.Mode?.Replicated?.Replicas, 2);
    assert.deepEqual(after.ScaleStatus?.Changes, before.ScaleStatus?.Changes);
    await converged(manager(), 'app_web', 2);
  });

  it('starts a service for the first connection to its port, and answers it', async () => {
    const [program = '', ...args] = [...lab().clientPrefix(), ...curl, `http://${worker().address}:8081/`];
    assert.match(await run(program, args), /^v1 /);
  });

  it('does so for the first connection to its virtual IP', async () => {
    const { stdout, stderr } = await inTask('wget -qO- http://inner/');
    assert.match(stdout, /^v1 /, stderr);
    for (const host of [manager(), worker()]) await eventually(() => networkDifferences(host));
  });

  itInFull('adds a replica for open connections, and one for processor time', async () => {
    await succeeds('service', 'update', '-d', ...labels('--label-add', 'max=2', 'connections=2'), 'app_inner');
    const untilDone = 'sh -c "until [ -e /tmp/done ]; do sleep 1; done"';
    await inTask(`for n in 1 2 3; do nc inner 81 -e ${untilDone} & done; wait`, '-d');
    const busy = ['sh', '-c', "trap 'exit 0' TERM; while :; do :; done"];
    const target = ['--limit-cpu', '0.05', ...labels('--label', 'cpu=10%', 'max=2', 'warmup=0s')];
    await succeeds(
      'service',
      'create',
      '-d',
      '--no-resolve-image',
      '--name',
      'busy',
      ...target,
      'shoal/web:1',
      ...busy,
    );
    await scalesTo('app_inner', 2, /^3 open connections/);
    await inTask('touch /tmp/done');
    await scalesTo('busy', 2, /CPUs/);
    await succeeds('service', 'rm', 'busy');
  });

  itInFull('removes replicas without load, and stops services without clients', async () => {
    writeFileSync(file, stack.replaceAll('down-delay: 1h', 'down-delay: 5s'));
    await succeeds(...deploy);
    await scalesTo('app_web', 1, /requests per second/);
    for (const name of ['app_outer', 'app_inner']) {
      await scalesTo(name, 0, /no clients/);
      await converged(manager(), name, 0);
    }
  });
});
