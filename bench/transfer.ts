import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream, mkdtempSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Host } from '../src/lab/hosts/host.js';
import { Lab } from '../src/lab/lab.js';
import { formCluster, shoalOutput } from '../test/helpers/lab.js';
import { watchForward } from '../test/helpers/port-forwards.js';
import { clientWith } from '../test/helpers/real-programs/remote-clients.js';
import { processTreeUse, processWith } from './cpu-time.js';
import { printTable } from './figures.js';

/** Speed and peak memory of `cp` and `port-forward` to a task on another node. Flat memory is about the same for a fifth of the data as for all. */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({ args, options: { megabytes: { type: 'string', default: '1000' } } });
  const lab = await Lab.up({ name: 'bcopy', hosts: 2, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
  const [manager, worker] = lab.hosts as [Host, Host];
  const client = clientWith({ SHOAL_HOST: `unix://${manager.apiSocket}` });
  const directory = mkdtempSync(join(tmpdir(), 'shoal-bench-'));
  const file = join(directory, 'data');
  let forward: ChildProcess | undefined;
  try {
    await formCluster(lab, 1);
    const create = `service create --no-resolve-image --init --name echo --constraint node.hostname==${worker.name}`;
    await shoalOutput(manager, ...`${create} shoal/web:1 nc -ll -p 7777 -e cat`.split(' '));
    const daemons = lab.hosts.map(({ apiSocket }) => processWith(['daemon', apiSocket]));
    const { port, child } = await watchForward(client.spawn('port-forward', 'echo', ':7777'));
    forward = child;
    const forwarding = [...daemons, child.pid!, processWith(['port-relay.cjs', '7777'])];
    const rows: string[][] = [];
    for (const size_bytes of [2e5, 1e6].map((unit) => unit * Number(values.megabytes))) {
      writeFileSync(file, '');
      truncateSync(file, size_bytes);
      for (const [name, operands] of Object.entries({
        'cp in': [file, 'echo:/data'],
        'cp out': ['echo:/data', file],
      })) {
        const copy = client.spawn('cp', ...operands);
        rows.push([name, ...(await measure(size_bytes, [...daemons, copy.pid!], once(copy, 'exit')))]);
        if (copy.exitCode !== 0 || statSync(file).size !== size_bytes) throw new Error(String(copy.stderr.read()));
      }
      const socket = createReadStream(file).pipe(connect(port, '127.0.0.1')).resume();
      rows.push(['port-forward, echoed', ...(await measure(size_bytes, forwarding, once(socket, 'close')))]);
      if (socket.bytesRead !== size_bytes) throw new Error(`only ${socket.bytesRead} bytes came back`);
    }
    printTable(['', 'MB', 'MB/s', 'peak MB: manager', 'worker', 'client', 'relay'], rows);
  } finally {
    forward?.kill();
    rmSync(directory, { recursive: true });
    await lab.down();
  }
}

async function measure(size_bytes: number, pids: number[], work: Promise<unknown>): Promise<string[]> {
  const began_ms = performance.now();
  let peaks = pids.map(() => 0);
  const sampling = setInterval(() => {
    peaks = pids.map((pid, at) => Math.max(peaks[at]!, processTreeUse(pid).bytes));
  }, 50);
  await work.finally(() => clearInterval(sampling));
  const rate = (size_bytes * 1000) / (performance.now() - began_ms);
  return [size_bytes, rate, ...peaks].map((bytes) => (bytes / 1e6).toFixed(0));
}
