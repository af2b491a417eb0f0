import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Lab } from '../src/lab/lab.js';
import { eventually } from '../test/helpers/eventually.js';
import { Gitea } from '../test/helpers/git/gitea.js';
import { outcomeOf, pageOf, shopFiles, shopRelease } from '../test/helpers/git/shop.js';
import { WorkTree } from '../test/helpers/git/work-tree.js';
import { api, formCluster, shoalOutput } from '../test/helpers/lab.js';
import { installProgram } from '../test/helpers/real-programs/programs.js';
import { processTreeUse, processWith } from './cpu-time.js';
import { median, printTable } from './figures.js';

const [rounds, stacks, idle_s] = [5, 50, 180];

/** From a push to the new code serving, beside `shoal deploy` of the same change; and the cost of watching many stacks. */
export async function run(): Promise<void> {
  let lab: Lab | undefined;
  const gitea = new Gitea(() => lab!, join(await installProgram('gitea'), 'bin/gitea'));
  await gitea.prepare();
  try {
    lab = await Lab.up({ name: 'bgit', hosts: 1, sharedEngine: undefined, engineFlags: [], daemonFlags: [] });
    await Promise.all([gitea.start(), formCluster(lab, 1)]);
    writeFileSync(gitea.at('token'), gitea.token);
    await measureIdleCost(lab, gitea); // while no release is being watched
    await measureLatency(lab, gitea);
  } finally {
    await gitea.remove();
    await lab?.down();
  }
}

async function measureLatency(lab: Lab, gitea: Gitea): Promise<void> {
  const host = lab.hosts[0]!;
  const [shop, local] = [await gitea.createRepository('shop'), new WorkTree(gitea.at('local'))];
  const deployLocal = () => shoalOutput(host, 'deploy', '--file', join(local.directory, 'compose.yaml'));
  await shop.push(shopFiles('shop'));
  await shoalOutput(
    host,
    'stack',
    'deploy',
    '--git',
    shop.https,
    '--watch',
    '--git-credentials',
    gitea.at('token'),
    'shop',
  );
  await shop.addWebhook('shop');
  local.commit(shopFiles('local'));
  await deployLocal();
  async function secondsUntilServed(stack: string, release: string): Promise<number> {
    const began_ms = performance.now();
    await eventually(
      async () => ((await pageOf(lab, stack)) === release ? undefined : 'the former release'),
      120_000,
      100,
    );
    return (performance.now() - began_ms) / 1000;
  }
  const [pushed, deployed]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    const commit = await shop.push(shopRelease(`pushed-${round}`));
    pushed.push(await secondsUntilServed('shop', `pushed-${round}`));
    await outcomeOf(host, 'shop', commit);
    local.commit(shopRelease(`local-${round}`));
    deployed.push((await Promise.all([secondsUntilServed('local', `local-${round}`), deployLocal()]))[0]);
  }
  printTable(
    ['after git push', 'shoal deploy'],
    [[pushed, deployed].map((samples) => `${median(samples).toFixed(1)} s`)],
  );
}

/** Of the daemon and the engine, with the containers that they start. The services have no tasks. */
async function measureIdleCost(lab: Lab, gitea: Gitea): Promise<void> {
  const host = lab.hosts[0]!;
  const many = await gitea.createRepository('many');
  const names = Array.from({ length: stacks }, (_, at) => `stack${at}`);
  const commit = await many.push({
    'compose.yaml': 'services: {web: {image: "shoal/web:1", network_mode: none, deploy: {replicas: 0}}}',
  });
  for (const name of names)
    await api(host, 'POST', `/shoal/stacks/${name}/git`, {
      Location: many.https,
      Credentials: gitea.token,
      IsWatched: true,
    });
  for (const name of names) await outcomeOf(host, name, commit);
  const daemon = processWith(['daemon', `unix://${host.apiSocket}`]);
  const init = Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${daemon}/status`, 'utf8'))![1]);
  async function measure(): Promise<string[]> {
    await setTimeout(70_000); // the first poll starts its container
    const before = processTreeUse(init).seconds;
    await setTimeout(idle_s * 1000);
    const { seconds, proportional_bytes } = processTreeUse(init);
    return [
      `${((100 * (seconds - before)) / idle_s).toFixed(2)} %`,
      `${(proportional_bytes / 2 ** 20).toFixed(0)} MiB`,
    ];
  }
  const watching = await measure();
  for (const name of names) await api(host, 'DELETE', `/shoal/stacks/${name}/git`);
  printTable(
    [`${stacks} stacks`, 'of a core', 'PSS'],
    [
      ['watched', ...watching],
      ['not watched', ...(await measure())],
    ],
  );
  await shoalOutput(host, 'stack', 'rm', ...names);
}
