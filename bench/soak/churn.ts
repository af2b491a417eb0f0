import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { converged } from '../../test/helpers/service.js';
import { ask, type Side } from '../converge/swarm.js';
import { outputOf, type SoakCluster, type Step } from './cluster.js';

const image = 'shoal/web:1';
const update_config = { parallelism: 0, monitor: '5s' };
const routeTo = (host: string) => ({
  'shoal.http.host': host,
  'shoal.http.port': '80',
  'shoal.http.certificate': 'private',
});

let builds = 0;

async function deploy(cluster: SoakCluster, stack: string, compose: object, files: Record<string, string> = {}) {
  const directory = join(cluster.lab.layout.directory, 'project');
  mkdirSync(directory, { recursive: true });
  for (const [name, text] of Object.entries({ ...files, 'compose.yml': JSON.stringify(compose) }))
    writeFileSync(join(directory, name), text);
  // Managers build in turn, so that each has its build cache by the end of the warm-up.
  const manager = files.Dockerfile
    ? cluster.managers[builds++ % cluster.managers.length]!
    : cluster.pick(cluster.managers);
  await outputOf(
    manager,
    'shoal',
    'stack',
    'deploy',
    '--quiet',
    '--build',
    '-c',
    join(directory, 'compose.yml'),
    stack,
  );
}

/** The lasting stack. Its site is global, so that faults do not change which node has how many tasks. */
export function deployShop(cluster: SoakCluster, turn: number, command?: string[]): Promise<void> {
  const web = {
    image,
    command,
    environment: { VERSION: `release${turn}` },
    ports: ['8080:80'],
    deploy: { mode: 'global', update_config, labels: routeTo('shop.test') },
  };
  return deploy(cluster, 'shop', { services: { web, worker: { image, deploy: { replicas: 0 } } } });
}

/** What owners and visitors do. Names are new in every turn, so that whatever is kept for a name or an ID shows. */
export const churn: Record<string, Step> = {
  async release(cluster, turn) {
    await deployShop(cluster, turn);
    assert.match(await cluster.request(cluster.pick(cluster.hosts), 'https://shop.test'), RegExp(`^release${turn} `));
  },

  async 'bad release'(cluster, turn) {
    await assert.rejects(deployShop(cluster, turn, ['sh', '-c', 'echo broken; exit 3']), /roll(ed|ing) ?back/i);
  },

  async 'built stack'(cluster, turn) {
    const stack = `preview${turn}`;
    const web = {
      build: '.',
      image: 'preview', // the last build under each name never expires
      ports: [`${9000 + (turn % 1000)}:80`],
      networks: ['front', 'back'],
      secrets: ['token'],
      deploy: { replicas: 2, update_config, labels: routeTo(`${stack}.test`) },
    };
    const compose = { services: { web }, networks: { front: {}, back: {} }, secrets: { token: { file: 'token' } } };
    const Dockerfile = `FROM ${image}\nCOPY asset /asset\n`;
    try {
      await deploy(cluster, stack, compose, { Dockerfile, token: stack, asset: randomBytes(2 ** 20).toString('hex') });
      await cluster.waitUntilServed(`https://${stack}.test`);
      assert.equal(await cluster.shoal('exec', `${stack}_web`, 'cat', '/run/secrets/token'), stack);
    } finally {
      await cluster.shoal('stack', 'rm', '--detach=false', stack);
    }
  },

  async scaling(cluster) {
    const replicas = cluster.pick([2, 4, 6]);
    try {
      await cluster.shoal('service', 'scale', '--detach', `shop_worker=${replicas}`);
      await converged(cluster.pick(cluster.managers), 'shop_worker', replicas);
    } finally {
      await cluster.shoal('service', 'scale', '--detach', 'shop_worker=0');
    }
  },

  async 'job and logs'(cluster, turn) {
    const name = `job${turn}`;
    const flags = ['--name', name, '--mode', 'replicated-job', '--replicas', '2', '--network', 'shop_default'];
    try {
      await cluster.shoal('service', 'create', '--quiet', ...flags, image, 'seq', '1000');
      assert.match(await cluster.shoal('service', 'logs', '--raw', name), /^1000$/m);
    } finally {
      await cluster.shoal('service', 'rm', name);
    }
  },

  async exec(cluster) {
    assert.match(await cluster.shoal('exec', 'shop_web', 'wget', '-qO-', 'http://web'), /^release/);
    await cluster.shoal('service', 'logs', 'shop_web');
    await cluster.shoal('stack', 'ps', 'shop');
  },

  async requests(cluster) {
    for (const host of cluster.hosts) {
      await cluster.request(host, 'https://shop.test', 100);
      await cluster.request(host, 'http://shop.test:8080', 20);
    }
  },

  /** Large ones, which fill the Raft log at no cost to the engines. */
  async secrets(cluster, turn) {
    const side: Side = { lab: cluster.lab, socketOf: (host) => host.apiSocket };
    for (let count = 0; count < 40; count++) {
      const manager = cluster.pick(cluster.managers); // all of them, so that each grows its buffers during warm-up
      const secret = { Name: `secret${turn}-${count}`, Data: randomBytes(100_000).toString('base64') };
      await ask(side, manager, 'POST', '/secrets/create', secret);
      await ask(side, manager, 'DELETE', `/secrets/${secret.Name}`);
    }
    await cluster.shoal('trash', 'empty'); // it grows by design, and would keep the images of removed stacks
  },
};
