import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, shoal, shoalOutput, startClient, useTestLab } from '../helpers/lab.js';

/** Sends requests over TLS to each address until it is told to stop: on new connections, on kept ones, and by HTTP/2. */
const client = `const { Agent, get } = require('https');
const { connect } = require('http2');
const report = { requests: 0, errors: {} };
let going = true;
process.on('SIGTERM', () => { going = false; });
const tls = { servername: 'shop.test', rejectUnauthorized: false };
const http1 = (host, agent) => () => new Promise((resolve, reject) => {
  get({ host, agent, headers: { host: 'shop.test' }, ...tls }, (answer) =>
    answer.resume().on('end', () => resolve(answer.statusCode)).on('error', reject)).on('error', reject);
});
const http2 = (host, session) => async function ask() {
  if (!session || session.closed || session.destroyed) session = connect('https://' + host, tls).on('error', () => {});
  const stream = session.request({ ':authority': 'shop.test', ':path': '/' });
  const status = await new Promise((resolve) => {
    let status;
    stream.on('response', (head) => { status = head[':status']; }).on('error', () => {}).on('close', () => resolve(status)).resume();
  });
  return status ?? 'reset ' + stream.rstCode;
};
Promise.all(process.argv.slice(1).flatMap((host) =>
  Object.entries({ new: http1(host, false), kept: http1(host, new Agent({ keepAlive: true })), h2: http2(host) }).map(async ([how, ask]) => {
    while (going) {
      report.requests += 1;
      const status = await ask().catch((error) => error.message);
      const what = [host, how, status].join(' ');
      if (status !== 200) report.errors[what] = (report.errors[what] ?? 0) + 1;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }))).then(() => process.stdout.write(JSON.stringify(report), () => process.exit()));`;

describe('the process of HTTP routes on real nodes', function () {
  this.timeout(300_000);
  const lab = useTestLab(2);
  const otherBuild = mkdtempSync(join(tmpdir(), 'shoal-build-'));
  const manager = () => lab().hosts[0]!;
  const worker = () => lab().hosts[1]!;

  /** Ids of the processes that listen at port 443. */
  const listeners = async (host: Host) => {
    const { stdout } = await host.exec(['ss', '-Hltnp', 'sport = 443']);
    return [...stdout.matchAll(/pid=(\d+)/g)].map(([, pid]) => pid!);
  };
  const serves = (host: Host) =>
    eventually(async () => {
      const [program, ...prefix] = lab().clientPrefix();
      const curl = ['curl', '-ksS', '-m5', '--resolve', `shop.test:443:${host.address}`, 'https://shop.test/'];
      const { stdout, stderr } = await tryRun(program!, [...prefix, ...curl]);
      return stdout.startsWith('v1 ') ? undefined : `${host.name}: ${stdout}${stderr}`;
    });
  const restart = async (host: Host, signal: NodeJS.Signals) => {
    await host.signalDaemon(signal);
    await eventually(async () => ((await host.isDaemonUp()) ? 'the daemon still runs' : undefined));
    await host.startDaemon();
  };
  const withoutLoss = async (change: () => Promise<void>) => {
    const load = startClient(lab(), [process.execPath, '-e', client, ...lab().hosts.map(({ address }) => address)]);
    let output: string;
    try {
      await change();
      await Promise.all(lab().hosts.map(serves));
    } finally {
      output = await load.stop();
    }
    const { requests, errors } = JSON.parse(output);
    assert.deepEqual(errors, {});
    assert.ok(requests > 6, output);
  };

  before(async () => {
    for (const part of ['bin', 'package.json', 'proto', 'dist/bundle'])
      cpSync(join(packageRoot(), part), join(otherBuild, part), { recursive: true });
    writeFileSync(join(otherBuild, 'dist/bundle/build.txt'), 'another\n');
    await formCluster(lab(), 1);
  });
  after(() => rmSync(otherBuild, { recursive: true }));

  it('starts with the first route, without root and without an environment', async () => {
    assert.deepEqual(await listeners(manager()), []);
    const labels = ['--label', 'shoal.http.host=shop.test', '--label', 'shoal.http.port=80'];
    await shoalOutput(manager(), 'service', 'create', '--name', 'shop', '--replicas', '2', ...labels, 'shoal/web:1');
    for (const host of lab().hosts) {
      await serves(host);
      const [pid] = await listeners(host);
      const read = async (file: string) => (await host.exec(['cat', `/proc/${pid}/${file}`])).stdout;
      assert.match(await read('status'), /^Uid:(\s+65534){4}$/m);
      assert.equal((await read('stat')).split(' ')[18], '0', 'its niceness');
      assert.equal(await read('environ'), '');
    }
  });

  it('serves on while daemons are restarted and killed', async () => {
    const before = await Promise.all(lab().hosts.map(listeners));
    await withoutLoss(async () => {
      for (const signal of ['SIGTERM', 'SIGKILL'] as const) for (const host of lab().hosts) await restart(host, signal);
      await shoalOutput(manager(), 'service', 'scale', 'shop=3');
    });
    assert.deepEqual(await Promise.all(lab().hosts.map(listeners)), before);
  });

  it('is replaced by that of another build without a lost request', async () => {
    await withoutLoss(async () => {
      for (const host of [worker(), manager()]) {
        const [former] = await listeners(host);
        await host.install(otherBuild);
        await restart(host, 'SIGTERM');
        await eventually(async () => ((await listeners(host)).includes(former!) ? 'the former listens' : undefined));
      }
      await eventually(async () => {
        const { stdout } = await manager().exec(['sh', '-c', 'ls /run/shoal/*.http/*.control']);
        return stdout.trim().includes('\n') ? stdout : undefined;
      });
    });
  });

  it('is reported when a firewall closes its ports, with a command that opens them', async () => {
    const rules = 'table inet guard { chain in { type filter hook input priority 0; tcp dport { 80, 443 } drop; }; }';
    assert.equal((await worker().exec(['nft', rules])).code, 0);
    await restart(worker(), 'SIGTERM');
    let command: string | undefined;
    await eventually(async () => {
      const { stdout } = await shoal(manager(), 'status', '--format', 'json');
      command = /Open the ports on that node: ([^"]+)/.exec(stdout)?.[1];
      return command === undefined ? stdout : undefined;
    });
    assert.equal((await worker().exec(['sh', '-c', command!])).code, 0);
    await serves(worker());
  });

  it('ends when its node leaves, and with the last route', async () => {
    await shoalOutput(worker(), 'swarm', 'leave');
    assert.deepEqual(await listeners(worker()), []);
    const [pid] = await listeners(manager());
    await shoalOutput(manager(), 'service', 'rm', 'shop');
    await eventually(async () =>
      (await manager().exec(['test', '-e', `/proc/${pid}`])).code === 0 ? 'it runs' : undefined,
    );
  });
});
