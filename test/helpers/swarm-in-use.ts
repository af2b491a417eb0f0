import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import type { Lab } from '../../src/lab/lab.js';
import { eventually } from './eventually.js';
import { docker, dockerOutput, relaxedHeartbeat, shoal } from './lab.js';
import { startLoad } from './load-generator.js';

// A Docker Swarm with stacks on the engines of a lab, and an empty cluster of Shoal beside it. Traffic uses host ports and dnsrr, which need no IPVS.

/** Runs `docker` against the host's engine, and so against the Docker Swarm. */
export async function engineOutput(host: Host, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await docker(host, 'engine', ...args);
  assert.equal(code, 0, `docker ${args.join(' ')}: ${stderr}`);
  return stdout.trim();
}

/** The first `managers` hosts are managers of both. Docker's nodes have the label `edge` on the last two hosts. */
export async function formBothClusters({ hosts }: Lab, managers: number): Promise<void> {
  const [first, ...others] = hosts as [Host, ...Host[]];
  const listen = '--listen-addr=0.0.0.0:2378';
  // On a busy machine the default of 5 s has nodes declared down.
  await engineOutput(first, 'swarm', 'init', `--advertise-addr=${first.address}`, '--dispatcher-heartbeat=15s');
  const { code, stderr } = await shoal(first, 'swarm', 'init', listen, relaxedHeartbeat, '--data-path-port=4799');
  assert.equal(code, 0, stderr);
  for (const [at, host] of others.entries()) {
    const token = ['swarm', 'join-token', '--quiet', at + 1 < managers ? 'manager' : 'worker'];
    const [there, here] = [await engineOutput(first, ...token), await dockerOutput(first, ...token)];
    await engineOutput(host, 'swarm', 'join', `--token=${there}`, `${first.address}:2377`);
    await dockerOutput(host, 'swarm', 'join', `--token=${here}`, listen, `${first.address}:2378`);
  }
  for (const { name } of hosts.slice(-2))
    await eventually(async () => void (await engineOutput(first, 'node', 'update', '--label-add=edge=yes', name)));
}

/** A web server that finishes its requests when it is stopped. `page` is a command whose output is the answer. */
function server(page: string, deploy: object, { before = ':', ...rest }: Record<string, unknown> = {}) {
  const script = `#!/bin/sh
if body=$(${page}); then printf 'Content-Type: text/plain\\r\\n\\r\\n%s\\n' "$body"; else printf 'Status: 502 Bad Gateway\\r\\n\\r\\n'; fi`;
  const command = `${before}; echo "$PAGE" >/www/cgi-bin/index.cgi; trap 'kill $!; sleep 1; exit 0' TERM; httpd -f -p 80 -h /www & wait`;
  const literal = (text: string) => text.split('$').join('$$');
  return {
    image: 'shoal/web:1',
    command: ['sh', '-c', literal(command)],
    environment: { PAGE: literal(script) },
    deploy: { endpoint_mode: 'dnsrr', restart_policy: { delay: '1s' }, ...deploy },
    ...rest,
  };
}

const on = (...constraints: string[]) => ({ placement: { constraints } });
const hostPort = (published: number) => ({ ports: [{ mode: 'host', target: 80, published }] });
const plain = (deploy: object, rest = {}) => server('echo $VERSION', deploy, rest);
/** Passes a request on to the service in its query, or to `api`. */
const web = (port: number) =>
  server(
    'wget -qO- "http://$(echo $QUERY_STRING | grep . || echo api)/"',
    { replicas: 2, ...on('node.labels.edge==yes') },
    hostPort(port),
  );
const api = server(
  'echo $VERSION $(cat /run/secrets/key /settings)',
  { replicas: 2, update_config: { delay: '1h', order: 'start-first' } },
  { secrets: ['key'], configs: ['settings'] },
);
/** Adds a word to its volume with each start: `twice` if another container has the volume. */
const database = (deploy: object = {}, volume = 'data') =>
  server('echo $(cat /data/starts)', deploy, {
    before: "trap 'rmdir /data/lock' EXIT; if mkdir /data/lock; then echo alone; else echo twice; fi >>/data/starts",
    volumes: [`${volume}:/data`],
  });
const job = (mode: string) => ({
  image: 'shoal/web:1',
  command: ['sh', '-c', 'echo ran >>/runs/starts'],
  volumes: ['runs:/runs'],
  deploy: { mode, endpoint_mode: 'dnsrr', ...on('node.hostname==node1') },
});

type Stacks = Record<string, Record<string, object>>;

/** One service for each way to move. */
export const smallStacks = { shop: { web: web(8081), api, db: database(), migrate: job('replicated-job') } };

export const fullStacks: Stacks = {
  shop: {
    ...smallStacks.shop,
    cache: plain({ endpoint_mode: 'vip' }),
    worker: plain({ replicas: 2, ...on('node.role==worker') }),
    search: database({ replicas: 2, placement: { max_replicas_per_node: 1 } }, 'index'),
  },
  blog: {
    web: web(8082),
    api,
    db: database(on('node.hostname==node2')),
    admin: plain({ endpoint_mode: 'vip' }, { ports: ['8090:80'] }),
    mailer: plain({}, { healthcheck: { test: ['CMD', 'true'], interval: '5s' } }),
    preview: plain({ replicas: 0 }),
    seed: { ...job('replicated'), deploy: { ...job('replicated').deploy, restart_policy: { condition: 'none' } } },
  },
  ops: {
    web: web(8083),
    api,
    agent: plain({ mode: 'global' }, hostPort(8084)),
    logs: plain({ mode: 'global', ...on('node.role==manager') }),
    metrics: database(on('node.role==manager')),
    prune: job('global-job'),
  },
};

/** Deploys to the Docker Swarm, and leaves `shop_api` in the middle of an update to `v2`. */
export async function deployStacks({ hosts, layout }: Lab, stacks: Stacks): Promise<void> {
  const manager = hosts[0] as Host;
  const write = (name: string, content: string) => {
    writeFileSync(join(layout.directory, name), content);
    return join(layout.directory, name);
  };
  const shared = {
    version: '3.9',
    secrets: { key: { file: write('key', 'sesame\n') } },
    configs: { settings: { file: write('settings', 'blue\n') } },
    volumes: { data: {}, runs: {}, index: { name: 'index-{{.Task.Slot}}' } },
  };
  for (const [name, services] of Object.entries(stacks)) {
    const file = write(`${name}.yml`, JSON.stringify({ ...shared, services }));
    await engineOutput(manager, 'stack', 'deploy', '--resolve-image=never', '-c', file, name);
  }
  const settle = () =>
    eventually(async () => {
      const lines = await engineOutput(manager, 'service', 'ls', '--format={{.Name}} {{.Replicas}}');
      return lines.split('\n').find((line) => !/ (\d+)\/\1($| \(max)|1\/1 completed|_seed /.test(line));
    }, 300_000);
  await settle();
  await engineOutput(manager, 'service', 'update', '-d', '--no-resolve-image', '--image=shoal/web:2', 'shop_api');
  await eventually(async () => {
    const tasks = await engineOutput(manager, 'service', 'ps', '--format={{.Image}} {{.CurrentState}}', 'shop_api');
    return /web:2 Running/.test(tasks) && /web:1 (Shutdown|Complete)/.test(tasks) ? undefined : tasks;
  });
  await settle();
}

/** Constant requests to the edge nodes, as from a load balancer: when a connection fails, the request goes to the other one. `targets`: `8081/?db`. */
export function startEdgeRequests(lab: Lab, targets: readonly string[]) {
  const urls = targets.flatMap((target) => {
    const [a, b] = lab.hosts.slice(-2).map(({ address }) => `http://${address}:${target}`);
    return [`${a},${b},${a}`, `${b},${a},${b}`];
  });
  return startLoad(lab, '--pause=200', ...urls);
}

/** The arguments of `shoal swarm takeover` on a host of the lab. */
export const takeoverArguments = (host: Host, ...args: string[]) => [
  ...['swarm', 'takeover', `--from=unix://${host.engineSocket}`],
  ...args,
];

/** Returns the command's output, or throws it. */
export async function takeOver(host: Host, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await shoal(host, ...takeoverArguments(host, ...args));
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/** What databases and jobs have written: a line for each volume of each host, sorted. The trash's files of containers are left out. */
export async function readVolumes({ hosts }: Lab): Promise<string[]> {
  const lines: string[] = [];
  for (const host of hosts) {
    const listed = await engineOutput(host, 'volume', 'ls', '--format={{.Name}} {{.Mountpoint}}');
    for (const [, name, folder] of listed.matchAll(/^(?!shoal-(?:copy|saved)-\w+-(?:early|files))(\S+) (.+)$/gm)) {
      const { stdout } = await host.exec(['cat', `${folder}/starts`]);
      lines.push(`${name}: ${stdout.trim().replaceAll('\n', ' ')}`);
    }
  }
  return lines.sort();
}
