import { parseArgs } from 'node:util';
import { startLoad } from '../deploy/demo/stage.js';
import type { Host } from '../src/lab/hosts/host.js';
import { Lab } from '../src/lab/lab.js';
import type { Node, Task } from '../src/model/types.js';
import { ask, formCluster, type Side, serviceSpec, waitUntilRunning } from './converge/swarm.js';
import { tasksPath, waitUntilSettled } from './converge/workload.js';
import { printTable } from './figures.js';

const port = 8080;

/** Time from the return of empty nodes until all nodes run as many tasks of a service, and the requests that fail meanwhile. */
export async function run(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      nodes: { type: 'string', default: '10' },
      empty: { type: 'string', default: '3' },
      each: { type: 'string', default: '3' },
    },
  });
  const [hosts, each] = [Number(values.nodes), Number(values.each)];
  const lab = await Lab.up({ name: 'beven', hosts, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
  let load: Awaited<ReturnType<typeof startLoad>> | undefined;
  try {
    const side: Side = { lab, socketOf: (host) => host.apiSocket };
    const [first] = lab.hosts as [Host];
    const setEmptyNodes = async (Availability: string) => {
      for (const { name } of lab.hosts.slice(-Number(values.empty))) {
        const { Version, Spec } = await ask<Node>(side, first, 'GET', `/nodes/${name}`);
        await ask(side, first, 'POST', `/nodes/${name}/update?version=${Version?.Index}`, { ...Spec, Availability });
      }
    };
    await formCluster(side);
    await setEmptyNodes('drain');
    await ask(side, first, 'POST', '/services/create', {
      ...serviceSpec('bench', hosts * each, 0),
      TaskTemplate: { ContainerSpec: { Image: 'shoal/web:1' } },
      UpdateConfig: { Parallelism: 1 }, // Docker's default, and the slowest
      EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: port }] },
    });
    await waitUntilRunning(side, first, { count: hosts * each });
    load = await startLoad(
      lab,
      lab.hosts.map(({ address }) => `http://${address}:${port}/`),
    );
    const began_ms = performance.now();
    await setEmptyNodes('active');
    await waitUntilSettled(async () => {
      const tasks = await ask<Task[]>(side, first, 'GET', tasksPath);
      const nodeIDs = tasks.filter(({ Status }) => Status?.State === 'running').map(({ NodeID }) => NodeID);
      const counts = [...new Set(nodeIDs)].map((id) => nodeIDs.filter((one) => one === id).length);
      return counts.length === hosts && counts.every((count) => count === each)
        ? undefined
        : `tasks on nodes: ${counts}`;
    });
    const time_ms = performance.now() - began_ms;
    const moved = (await ask<Task[]>(side, first, 'GET', '/tasks')).length - hosts * each;
    const { requests, failed } = await load.stop();
    printTable(
      ['until even', 'tasks moved', 'requests', 'failed'],
      [[`${(time_ms / 1000).toFixed(1)} s`, moved, requests, failed].map(String)],
    );
  } finally {
    await load?.stop().catch(() => {}); // it has ended already, unless something failed
    await lab.down();
  }
}
