import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { run, tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { underRouteLoad } from '../helpers/https/route-load.js';
import { dockerOutput, formCluster, shoalOutput } from '../helpers/lab.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { nodeProgram } from '../helpers/task-shell.js';

/** Ends at once when it is told to, so that only Shoal's draining keeps requests from being lost. It is healthy once it listens. */
const server = `require('http').createServer({ keepAliveTimeout: 600000 }, (request, answer) => request.resume().on('end', () => setTimeout(() =>
  answer.end(JSON.stringify({ task: require('os').hostname(), version: process.env.VERSION, client: request.headers['x-forwarded-for'] })), 2))).listen(80);
process.on('SIGTERM', () => process.exit());`;
const name = 'shop.test';

describe('HTTPS by host name, on a manager, a worker with a proxy and one that forwards', function () {
  this.timeout(600_000);
  const lab = useSharedLab();
  const hosts = () => lab().hosts as readonly [Host, Host, Host];
  const manager = () => hosts()[0];
  const folder = mkdtempSync(join(tmpdir(), 'shoal-https-'));
  const root = join(folder, 'root.pem');
  let ca: string;
  after(() => rmSync(folder, { recursive: true, force: true }));

  const onClient = (...command: string[]) => {
    const [program = '', ...args] = [...lab().clientPrefix(), ...command];
    return tryRun(program, args);
  };
  const curl = (address: string, url: string, ...flags: string[]) =>
    onClient(
      ...['curl', '-sS', '--fail', '--noproxy', '*', '--max-time', '10', '--cacert', root],
      ...['--connect-to', `::${address}:`, ...flags, url],
    );
  const ask = async (address: string, ...flags: string[]) => {
    const { code, stdout, stderr } = await curl(address, `https://${name}/`, ...flags);
    if (code !== 0) throw new Error(`${address}: ${stderr}`);
    return JSON.parse(stdout) as { task: string; version?: string; client: string };
  };
  /** Until every node has led to that many tasks. */
  const everyNodeAnswers = async (tasks: number) => {
    for (const { address } of hosts()) {
      const seen = new Set<string>();
      await eventually(async () =>
        seen.add((await ask(address)).task).size >= tasks ? undefined : `${address}: ${[...seen]}`,
      );
    }
  };
  /** The processes that listen on port 443. */
  const listeners = async (host: Host) => {
    const { stdout } = await host.exec(['ss', '-Hltnp', 'sport = :443']);
    return [...new Set([...stdout.matchAll(/pid=(\d+)/g)].map(([, pid]) => pid))];
  };
  const underLoad = (change: () => Promise<unknown>, at: readonly Host[] = hosts()) =>
    underRouteLoad(lab(), { name, ca, addresses: at.map(({ address }) => address) }, change);
  const update = (...flags: string[]) => dockerOutput(manager(), 'service', 'update', '--detach', ...flags, 'shop');
  const tasks = async () => (await runningOf(manager(), 'shop')).map(({ ID }) => ID).sort();

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 3);
    await shoalOutput(manager(), 'node', 'update', '--label-add', 'shoal.http=proxy', hosts()[1].name);
    const health = ['--health-cmd', 'wget -q -O /dev/null http://127.0.0.1/', '--health-interval', '1s'];
    const flags = ['--name', 'shop', '--replicas', '3', '--health-retries', '60', ...health];
    await dockerOutput(manager(), 'service', 'create', '--detach', ...flags, ...nodeProgram(server));
    await converged(manager(), 'shop', 3);
  });

  it('has no process before the first route, and then answers on every node without restarting a task', async () => {
    assert.deepEqual(await Promise.all(hosts().map(listeners)), [[], [], []]);
    const before = await tasks();
    await update('--label-add', `shoal.http.host=${name}`, '--label-add', 'shoal.http.port=80');
    await eventually(async () => {
      ca = await shoalOutput(manager(), 'certificate', 'authority');
      return undefined;
    });
    writeFileSync(root, ca);
    await everyNodeAnswers(3);
    assert.deepEqual(await tasks(), before);
    assert.match(await shoalOutput(manager(), 'route', 'ls'), /shop\.test/);
    assert.match(await shoalOutput(manager(), 'certificate', 'ls'), /shop\.test/);
  });

  it("redirects to HTTPS, and tells the task the client's address, of IPv6 too, whatever the client claims", async () => {
    const [program = '', ...prefix] = lab().clientPrefix();
    const ipv6 = (last: number) => `fd00:443::${last}`;
    const change = (verb: string, last: number) => ['ip', 'addr', verb, `${ipv6(last)}/64`, 'dev', 'eth0', 'nodad'];
    await run(program, [...prefix, ...change('add', 100)]);
    try {
      for (const host of hosts()) {
        const plain = await curl(host.address, `http://${name}/a?b`, '-o', '/dev/null', '-w', '%{redirect_url}');
        assert.equal(plain.stdout, `https://${name}/a?b`);
        const claim = ['-H', 'X-Forwarded-For: 192.0.2.1'];
        assert.equal((await ask(host.address, ...claim)).client, lab().layout.clientAddress);
        await host.exec(change('add', host.index));
        assert.equal((await ask(`[${ipv6(host.index)}]`, ...claim)).client, ipv6(100));
      }
    } finally {
      await Promise.all([onClient(...change('del', 100)), ...hosts().map((one) => one.exec(change('del', one.index)))]);
    }
  });

  it('loses no request and ends no connection in an update and a drain', async () => {
    const drained = hosts()[2].name;
    const before = await tasks();
    const report = await underLoad(async () => {
      await update('--env-add', 'VERSION=2', '--update-monitor', '1ms');
      await eventually(async () => {
        const now = await tasks();
        return now.length === 3 && !now.some((id) => before.includes(id)) ? undefined : `tasks: ${now}`;
      });
      await shoalOutput(manager(), 'node', 'drain', drained);
      await converged(manager(), 'shop', 3);
    });
    assert.deepEqual(report.errors, []);
    assert.equal(report.connections, 6);
    assert.equal((await ask(hosts()[2].address)).version, '2');
    await shoalOutput(manager(), 'node', 'update', '--availability', 'active', drained);
  });

  it('loses only what was in flight when a node with a proxy and tasks loses power', async () => {
    const [first, lost, forwarder] = hosts();
    await everyNodeAnswers(3);
    const before = await tasks();
    const report = await underLoad(async () => {
      for (let count = 0; count < 10; count++) await ask(forwarder.address);
      await lost.crash();
      await eventually(async () => (String(await tasks()) === String(before) ? 'no task was replaced' : undefined));
      await converged(first, 'shop', 3);
    }, [first, forwarder]);
    // Each of the six clients has one request in flight.
    assert.ok(report.errors.length <= 6, report.errors.join('\n'));
  });
});
