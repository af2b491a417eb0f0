import { loadavg } from 'node:os';
import type { Host } from '../src/lab/hosts/host.js';
import { Lab } from '../src/lab/lab.js';
import { dockerOutput, getFromClient } from '../test/helpers/lab.js';
import {
  deployStacks,
  engineOutput,
  formBothClusters,
  fullStacks,
  readVolumes,
  startEdgeRequests,
  takeOver,
} from '../test/helpers/swarm-in-use.js';
import { printTable } from './figures.js';

/** Each has clients of its own, so that requests that hang do not hold up the others. */
const targets = {
  'replicas without data': ['8081/', '8082/', '8083/', '8084/'],
  'two replicas with volumes': ['8081/?search'],
  'one replica with a volume': ['8081/?db'],
};

/** Takes over a Docker Swarm of five nodes under requests, goes back, and takes it over for good. `args` are flags of `shoal swarm takeover`. */
export async function run(args: string[]): Promise<void> {
  const lab = await Lab.up({ name: 'btake', hosts: 5, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
  try {
    const [manager] = lab.hosts as [Host];
    await formBothClusters(lab, 3);
    await deployStacks(lab, fullStacks);
    const virtualIP = ['service', 'inspect', '--format={{range .Endpoint.VirtualIPs}}{{.Addr}}{{end}}', 'shop_cache'];
    const virtualIPBefore = await engineOutput(manager, ...virtualIP);
    const rows = [
      ...(await measure(lab, 'takeover', () => takeOver(manager, ...args))),
      ...(await measure(lab, 'rollback', () => takeOver(manager, '--rollback', ...args))),
      ...(await measure(lab, 'takeover, confirm, leave', async () => {
        const output = (await takeOver(manager, ...args)) + (await takeOver(manager, '--confirm'));
        for (const host of [...lab.hosts].reverse()) await engineOutput(host, 'swarm', 'leave', '--force');
        return output;
      })),
    ];
    console.log(await dockerOutput(manager, 'service', 'ls'));
    console.log(`starts on each volume:\n  ${(await readVolumes(lab)).join('\n  ')}`);
    console.log(`virtual IP of shop_cache: ${virtualIPBefore}, now ${await dockerOutput(manager, ...virtualIP)}`);
    console.log(`ingress port of blog_admin: ${(await getFromClient(lab, manager.address, 8090)) ?? 'no answer'}`);
    printTable(['', 'minutes', 'requests to', 'sent', 'failovers', 'failed'], rows);
    console.log(`load ${loadavg()[2]?.toFixed(1)}`);
  } finally {
    await lab.down();
  }
}

async function measure(lab: Lab, title: string, work: () => Promise<string>): Promise<string[][]> {
  const clients = await Promise.all(Object.values(targets).map((paths) => startEdgeRequests(lab, paths)));
  const stop = () => Promise.all(clients.map((client) => client.stop()));
  const began = performance.now();
  console.log(await work().finally(stop));
  const minutes = ((performance.now() - began) / 60_000).toFixed(1);
  const reports = await stop();
  console.log(reports.map(({ errors }) => errors));
  return reports.map(({ requests, failovers = 0, failed }, at) =>
    [title, minutes, Object.keys(targets)[at], requests, failovers, failed].map(String),
  );
}
