import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import type { Problem } from '../../src/model/status/report.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, shoal, shoalOutput } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

const server = `sleep \${START:-0}
  echo "server { listen \${LISTEN:-80}; return \${STATUS:-200} ok; }" >/etc/nginx/conf.d/default.conf
  exec nginx -e stderr -c /etc/nginx/nginx.conf -g 'daemon off;'`;

describe('nginx without a health check', function () {
  this.timeout(300_000);
  useProgram('nginx');
  const lab = useSharedLab(2);
  const manager = () => lab().hosts[0]!;
  const run = (line: string, ...more: string[]) => shoalOutput(manager(), ...line.split(' '), ...more);
  const create = (name: string, flags: string) =>
    run(
      `service create --name ${name} --no-resolve-image --network net --update-monitor 1s --stop-grace-period 2s ${flags} nginx:1 sh -c`,
      server,
    );
  const routed = (name: string) => `--http-host ${name}.test --http-port 80 --http-plain serve`;
  const byRoute = (name: string) => `--header Host:${name}.test ${manager().address}`;

  before(async () => {
    await Promise.all([formCluster(lab(), 1), loadImage(lab().hosts, 'nginx:1')]);
    await nodesReady(manager(), 2);
    await run('network create -d overlay --attachable net');
  });

  /** Resolves with the failures of requests to the targets during `work`. */
  async function failuresDuring(targets: string[], work: () => Promise<unknown>): Promise<string> {
    const loop = `while :; do ${targets.map((target) => `wget -qO- ${target};`).join(' ')} echo; sleep 0.1; done`;
    const id = (await dockerOutput(manager(), ...'run -d --network net shoal/web:1 sh -c'.split(' '), loop)).trim();
    try {
      await work();
      const { stdout, stderr } = await docker(manager(), 'engine', 'logs', id);
      assert.ok(stdout.split('\n').length > 20, 'the client has hardly sent requests');
      return stderr;
    } finally {
      await docker(manager(), 'engine', 'rm', '-f', id);
    }
  }

  async function awaitProblem(code: string): Promise<Problem> {
    let found: Problem | undefined;
    await eventually(
      async () => {
        const { stdout } = await shoal(manager(), 'status', '--format', 'json');
        found = (JSON.parse(stdout).Problems as Problem[]).find(({ Code }) => Code === code);
        return found ? undefined : stdout;
      },
      120_000,
      1_000,
    );
    return found!;
  }

  it('loses no request by route, port or virtual IP to a release that listens on loopback', async () => {
    await create('web', `--replicas 3 -p 8080:80 --listen-timeout 30s ${routed('web')}`);
    const failures = await failuresDuring(['web', `${manager().address}:8080`, byRoute('web')], async () => {
      const update = docker(manager(), 'cluster', ...'service update --env-add LISTEN=127.0.0.1:3000 web'.split(' '));
      const cause = /listens on 127.0.0.1:3000, but the route points to port 80/;
      assert.match((await awaitProblem('not-listening')).Message, cause);
      const { code, stderr } = await update;
      assert.equal(code, 1);
      assert.match(stderr, cause);
      await run((await awaitProblem('update-paused')).Command.replace('shoal ', ''));
    });
    assert.equal(failures, '');
    await run('service rm web');
  });

  it('loses no request to its virtual IP with a start of 20 s, although it declares no port', async () => {
    await Promise.all([
      create('three', '--replicas 3 --update-parallelism 2'),
      create('one', '--update-order start-first'),
    ]);
    const names = ['one', 'three'];
    const update = (name: string) => run(`service update --env-add START=20 ${name}`);
    assert.equal(await failuresDuring(names, () => Promise.all(names.map(update))), '');
  });

  it("fails Docker's client when its only replica does not listen", async () => {
    await create('alone', '--listen-timeout 8s');
    await dockerOutput(manager(), ...'run --rm --network net shoal/web:1 wget -qO- alone'.split(' '));
    await assert.rejects(
      dockerOutput(manager(), ...'service update --env-add START=999 alone'.split(' ')),
      /listens on no TCP port, but earlier tasks listened on port 80/,
    );
    await run('service rm alone');
  });

  it("tells Docker's client why its tasks keep failing", async () => {
    const create = 'service create --name typo --no-resolve-image --entrypoint ngnix nginx:1'.split(' ');
    const client = spawn('docker', ['-H', `unix://${manager().apiSocket}`, ...create], { timeout: 60_000 });
    const cause = /1\/1: failed: .*exec: "ngnix": executable file not/;
    let output = '';
    for await (const chunk of client.stdout) {
      output += chunk;
      if (cause.test(output)) client.kill();
    }
    assert.match(output, cause);
    await run('service rm typo');
  });

  it('fails a change of its route to a closed port with both clients, and is rolled back without a restart', async () => {
    await create('moved', `${routed('moved')} --update-monitor 15s`);
    const tasks = await run('service ps -q moved');
    const update = (port: number) => `service update --label-add shoal.http.port=${port} moved`;
    await assert.rejects(dockerOutput(manager(), ...update(81).split(' ')), /paused.*route points to port 81/);
    for (const port of [81, 82]) await assert.rejects(run(update(port)), new RegExp(`paused.*points to port ${port}`));
    const request = `run --rm shoal/web:1 wget -qO- ${byRoute('moved')}`;
    assert.equal(await dockerOutput(manager(), ...request.split(' ')), 'ok');
    await run('service rollback moved');
    assert.equal(await dockerOutput(manager(), ...request.split(' ')), 'ok');
    assert.equal(await run('service ps -q moved'), tasks);
  });

  it('succeeds when its route follows a release that listens at another port', async () => {
    await create('follows', `${routed('follows')} --listen-timeout 10s`);
    await assert.rejects(run('service update --env-add LISTEN=3000 follows'), /listens on 0.0.0.0:3000/);
    await run('service update --http-port 3000 --update-monitor 5s follows');
    assert.equal(
      await dockerOutput(manager(), ...'run --rm --network net shoal/web:1 wget -qO- follows:3000'.split(' ')),
      'ok',
    );
    assert.doesNotMatch((await shoal(manager(), 'status')).stdout, /follows/);
  });

  it('answers a request that comes a few seconds before its first task listens', async () => {
    await create('early', '-p 8081:80 -e START=7');
    assert.equal(
      await dockerOutput(manager(), ...`run --rm shoal/web:1 wget -qO- ${manager().address}:8081`.split(' ')),
      'ok',
    );
  });

  it('is reported when most requests of its route fail', async () => {
    await create('shop', `-e STATUS=500 ${routed('shop')}`);
    await failuresDuring([byRoute('shop')], async () => {
      const { Message, Command } = await awaitProblem('route-failing');
      assert.equal(Message, 'Most requests to shop fail: shop.test');
      assert.match(await run('route ls'), /Failing +most requests get a 5xx response/);
      await run(Command.replace('shoal ', ''));
    });
  });

  it("is not replaced by a release that fails the node's HTTP check", async () => {
    await create('api', '--health-http /up --health-interval 3s --update-order start-first');
    const update = () =>
      assert.rejects(run('service update --env-add STATUS=503 api'), /HTTP check of \/up on port 80: status 503/);
    assert.equal(await failuresDuring(['api'], update), '');
  });
});
