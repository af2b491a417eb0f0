import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Host } from '../src/lab/hosts/host.js';
import { Lab } from '../src/lab/lab.js';
import { packageRoot } from '../src/model/package-root.js';
import { image, waitUntilSettled } from './converge/workload.js';
import { processTreeUse, processWith } from './cpu-time.js';
import { printTable } from './figures.js';

const services = 20;

/** One server with 20 routed services: the daemon and all its descendants, for each minute after every site has responded over HTTPS. */
export async function measureIdleServer(minutes: number): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'shoal-bench-idle-'));
  let lab: Lab | undefined;
  try {
    lab = await Lab.up({ name: 'bserver', hosts: 1, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
    const [host] = lab.hosts as [Host];
    // The lab's stand-in for systemd's socket unit stays on this process's Node.js.
    await host.signalDaemon('SIGTERM');
    process.execPath = copyShippedNode(directory);
    await host.startDaemon();
    await startSites(host);
    const daemon = processWith(['daemon', host.apiSocket]);
    const rows: string[][] = [];
    for (let minute = 1; minute <= minutes; minute++) {
      const before = processTreeUse(daemon);
      await sleep(60_000);
      const after = processTreeUse(daemon);
      rows.push([
        String(minute),
        `${((100 * (after.seconds - before.seconds)) / 60).toFixed(2)} %`,
        ((after.wakeUps - before.wakeUps) / 60).toFixed(1),
        `${(after.proportional_bytes / 2 ** 20).toFixed(0)} MiB`,
        `${(after.bytes / 2 ** 20).toFixed(0)} MiB`,
        loadavg()[0]!.toFixed(1),
      ]);
      console.error(rows.at(-1)?.join('  '));
    }
    printTable(['minute', 'of a core', 'wake-ups a second', 'PSS', 'anonymous', 'load of the machine'], rows);
  } finally {
    await lab?.down();
    rmSync(directory, { recursive: true });
  }
}

/** PSS divides a file's pages among all processes that map it, so the server needs a Node.js that nothing else runs. */
function copyShippedNode(directory: string): string {
  const shipped = execFileSync(process.execPath, [join(packageRoot(), 'scripts/shipped-node.js')]);
  const copy = join(directory, 'bin/node');
  cpSync(join(shipped.toString().trim(), 'node'), copy);
  return copy;
}

async function startSites(host: Host): Promise<void> {
  const shoal = async (...words: string[]) => {
    const { code, stderr } = await host.exec(['shoal', ...words]);
    if (code !== 0) throw new Error(`shoal ${words.join(' ')}: ${stderr}`);
  };
  await shoal('swarm', 'init');
  const names = Array.from({ length: services }, (_, at) => `site${at}`);
  for (const name of names) {
    const labels = [`--label=shoal.http.host=${name}.test`, '--label=shoal.http.port=80'];
    await shoal('service', 'create', '--detach', '--name', name, ...labels, image);
  }
  for (const name of names) {
    await waitUntilSettled(async () => {
      const target = ['--resolve', `${name}.test:443:${host.address}`, `https://${name}.test/`];
      const { code, stderr } = await host.exec(['curl', '-fsSk', '--noproxy', '*', ...target]);
      return code === 0 ? undefined : `${name}: ${stderr}`;
    });
  }
}
