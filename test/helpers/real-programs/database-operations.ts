import assert from 'node:assert/strict';
import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { eventually } from '../eventually.js';
import { api, docker, dockerOutput, shoal, shoalOutput } from '../lab.js';
import { converged, leaderOf, nodesOf, nodesReady, runningOf, tasksOf } from '../service.js';
import { runInTask } from '../task-shell.js';
import { dataFolder, lockingServer } from './numbered-rows.js';

export const database = 'shop_db';
/** The server goes on for this long after it is told to stop, as one with a large checkpoint does. */
const slowStop = 'sleep 2';
/** The same container starts again, and only this directory is then empty. */
const healthCheck = 'test ! -e /dev/shm/sick && pg_isready -h 127.0.0.1';
/** Two nodes may run it, so that it could start without its data. */
const constraint = 'node.hostname!=node1';

export function databaseStack(order: string, environment: Record<string, string> = {}): object {
  const policy = { order, monitor: '1s' };
  const db = {
    image: 'postgres:18',
    command: ['sh', '-c', lockingServer],
    environment,
    ports: ['5432:5432'],
    volumes: [`data:${dataFolder}`],
    pre_stop: [{ command: slowStop }],
    stop_grace_period: '1m',
    healthcheck: { test: healthCheck, interval: '1s', retries: 5, start_period: '5m' },
    deploy: {
      placement: { constraints: [constraint] },
      update_config: { ...policy, failure_action: 'rollback' },
      rollback_config: policy,
      restart_policy: { delay: '100ms' },
    },
  };
  return { services: { db }, volumes: { data: {} } };
}

export interface DatabaseCluster {
  lab: Lab;
  manager: Host;
  /** The host with the data. */
  home: Host;
  order: string;
  /** Runs `shoal` on the manager; arguments are separated by spaces. */
  run(line: string): Promise<string>;
  deploy(environment?: Record<string, string>): Promise<string>;
  /** Does the work, and waits until another server takes rows. */
  replacing(work: () => Promise<unknown>): Promise<void>;
}

type Operation = (cluster: DatabaseCluster) => Promise<unknown>;

const replacingBy =
  (...lines: string[]): Operation =>
  ({ run, replacing }) =>
    replacing(async () => {
      for (const line of lines) await run(line);
    });
const force = `service update -d --force ${database}`;

function createService({ manager, order }: DatabaseCluster, ...flags: string[]): Promise<string> {
  return shoalOutput(
    manager,
    ...`service create -d --no-resolve-image --name ${database} -p 5432:5432 --update-order ${order}`.split(' '),
    ...['--constraint', constraint, '--mount', `source=shop_data,target=${dataFolder}`],
    ...['--pre-stop', slowStop, '--stop-grace-period', '1m', ...flags, 'postgres:18', 'sh', '-c', lockingServer],
  );
}

/** Removes the service and creates it at once with flags, and then the same back to the stack's. */
const recreating =
  (flags: (cluster: DatabaseCluster) => string[]): Operation =>
  async (cluster) => {
    const remove = () => cluster.run(`service rm ${database}`);
    await cluster.replacing(() => remove().then(() => createService(cluster, ...flags(cluster))));
    await cluster.replacing(() => remove().then(() => cluster.deploy()));
  };

/** Waits until the managers have given the task up, and its successor waits for a node. */
function successorWaits({ manager }: DatabaseCluster): Promise<void> {
  return eventually(async () => {
    const tasks = await tasksOf(manager, database);
    return tasks.some(({ Status }) => Status.State === 'pending') ? undefined : 'no task is pending';
  });
}

const whileAway =
  (leave: (home: Host) => Promise<unknown>, comeBack: (home: Host) => Promise<unknown>): Operation =>
  (cluster) =>
    cluster.replacing(async () => {
      await leave(cluster.home);
      await successorWaits(cluster);
      await comeBack(cluster.home);
    });

/** The same where the server runs on, and is adopted. */
const keptWhileAway =
  (leave: (home: Host) => Promise<unknown>, comeBack: (home: Host) => Promise<unknown>): Operation =>
  async (cluster) => {
    const [before] = await converged(cluster.manager, database, 1);
    await leave(cluster.home);
    await successorWaits(cluster);
    await comeBack(cluster.home);
    const [after] = await converged(cluster.manager, database, 1);
    assert.equal(after!.ID, before!.ID);
  };

/** Starts an update, and resolves once the server is told to stop. */
async function beginUpdate({ manager, run }: DatabaseCluster): Promise<void> {
  const [old] = await runningOf(manager, database);
  await run(force);
  await eventually(async () =>
    (await runningOf(manager, database)).some(({ ID }) => ID === old?.ID) ? 'the old task is still wanted' : undefined,
  );
}

async function rejoin(cluster: DatabaseCluster): Promise<void> {
  const { manager, home, run } = cluster;
  const old = (await nodesOf(manager)).find(({ Description }) => Description.Hostname === home.name)!;
  await shoalOutput(home, 'swarm', 'leave');
  const token = (await run('swarm join-token -q worker')).trim();
  await shoalOutput(home, 'swarm', 'join', '--token', token, `${manager.address}:2377`);
  await eventually(async () => {
    const state = (await nodesOf(manager)).find(({ ID }) => ID === old.ID)?.Status.State;
    return state === 'down' ? undefined : `the old entry is ${state}`;
  });
  await nodesReady(manager, 3);
  await run(`node rm ${old.ID}`);
}

async function canaries({ manager, run, replacing }: DatabaseCluster): Promise<void> {
  const flags = '--canary-replicas 1 --canary-promote manual --env-add CANARY=1';
  await replacing(async () => {
    await run(`service update -d ${flags} ${database}`);
    await converged(manager, database, 1, ({ Spec }) => Spec.ContainerSpec.Env?.includes('CANARY=1') === true);
    await run(`service promote ${database}`);
  });
  await shoalOutput(manager, 'service', 'update', '-d', '--canary-replicas', '', database);
}

async function loseLeader(cluster: DatabaseCluster): Promise<void> {
  const { lab, manager, run, replacing } = cluster;
  await run('node promote node2 node3');
  await eventually(async () => {
    const managers = (await nodesOf(manager)).filter((node) => node.ManagerStatus?.Reachability === 'reachable');
    return managers.length === 3 ? undefined : `${managers.length} managers`;
  });
  const leader = await leaderOf(lab.hosts, manager);
  await replacing(async () => {
    await beginUpdate(cluster);
    await leader.signalDaemon('SIGKILL');
    const other = lab.hosts.find((host) => host !== leader)!;
    await eventually(async () => ((await leaderOf(lab.hosts, other)) === leader ? 'no other leader' : undefined));
    await leader.startDaemon();
  });
  for (const name of ['node2', 'node3']) {
    await eventually(async () => (await shoal(manager, 'node', 'demote', name)).stderr || undefined);
  }
  await eventually(async () =>
    (await nodesOf(manager)).filter(({ ManagerStatus }) => ManagerStatus).length === 1 ? undefined : 'still managers',
  );
  // A demoted node is a manager, and refuses to leave, until it has fetched a worker's certificate.
  for (const host of lab.hosts.filter((one) => one !== manager)) {
    await eventually(async () => {
      const isManager = await shoalOutput(host, 'info', '--format', '{{.Swarm.ControlAvailable}}');
      return isManager.trim() === 'false' ? undefined : `${host.name} still acts as a manager`;
    });
  }
}

/** Each leaves the stack deployed, on three nodes that are ready. The gate runs only the first. */
export const operations: Record<string, Operation> = {
  'service update --force': async ({ manager, order, replacing }) => {
    await replacing(async () => {
      const { code, stderr } = await docker(manager, 'cluster', ...force.split(' '));
      assert.equal(code, 0, stderr);
      assert.equal(/use stop-first instead of start-first/.test(stderr), order === 'start-first', stderr);
    });
  },
  'service scale to 0 and back': replacingBy(`service scale -d ${database}=0`, `service scale -d ${database}=1`),
  'service rm and create': recreating(() => []),
  'service update': replacingBy(`service update --env-add A=1 ${database}`),
  'service rollback': async (cluster) => {
    await replacingBy(`service update --env-add B=1 ${database}`)(cluster);
    await replacingBy(`service rollback ${database}`)(cluster);
  },
  'service update that fails and rolls back': replacingBy(`service update -d --args false ${database}`),
  'service update during another': (cluster) =>
    cluster.replacing(() => beginUpdate(cluster).then(() => cluster.run(force))),
  'service rollback during an update': (cluster) =>
    cluster.replacing(() => beginUpdate(cluster).then(() => cluster.run(`service rollback -d ${database}`))),
  'service restart': replacingBy(`service restart ${database}`),
  'service update with a canary, and promote': canaries,
  'service update --start-empty while nothing waits': async ({ manager }) => {
    assert.equal((await shoal(manager, 'service', 'update', '-d', '--start-empty', database)).code, 1);
  },
  'service rm and create as a global one': recreating(({ home }) => [
    '--mode',
    'global',
    '--constraint',
    `node.hostname==${home.name}`,
  ]),
  'stack deploy of a change': ({ replacing, deploy }) => replacing(() => deploy({ CHANGED: '1' })),
  'stack rm and deploy': ({ replacing, deploy, run }) => replacing(() => run('stack rm shop').then(() => deploy())),
  'node drain': (cluster) =>
    whileAway(
      ({ name }) => cluster.run(`node drain -d --keep-data ${name}`),
      ({ name }) => cluster.run(`node update --availability active ${name}`),
    )(cluster),
  'node pause during an update': (cluster) =>
    whileAway(
      ({ name }) => cluster.run(`node update --availability pause ${name}`).then(() => cluster.run(force)),
      ({ name }) => cluster.run(`node update --availability active ${name}`),
    )(cluster),
  'node promote and demote, with a lost leader': loseLeader,
  'node leave, join and rm': (cluster) => cluster.replacing(() => rejoin(cluster)),
  'node leave, join and rm while scaled to 0': (cluster) =>
    cluster.replacing(async () => {
      await cluster.run(`service scale -d ${database}=0`);
      await rejoin(cluster);
      await cluster.run(`service scale -d ${database}=1`);
    }),
  'fault: an unhealthy server': ({ lab, manager, replacing }) =>
    replacing(async () => runInTask(lab, (await runningOf(manager, database))[0]!, 'touch /dev/shm/sick')),
  'fault: a killed server': ({ manager, home, replacing }) =>
    replacing(async () => {
      const [task] = await runningOf(manager, database);
      await dockerOutput(home, 'kill', task!.Status.ContainerStatus!.ContainerID);
    }),
  'fault: a restart of the daemon': async ({ home }) => {
    await home.signalDaemon('SIGTERM');
    await home.startDaemon();
  },
  'fault: a killed daemon during an update': (cluster) =>
    cluster.replacing(async () => {
      await beginUpdate(cluster);
      await cluster.home.signalDaemon('SIGKILL');
      await cluster.home.startDaemon();
    }),
  'fault: a daemon that is away for long': keptWhileAway(
    (home) => home.signalDaemon('SIGKILL'),
    (home) => home.startDaemon(),
  ),
  'fault: a node that is cut off': keptWhileAway(
    (home) => home.partition(),
    (home) => home.heal(),
  ),
  'fault: a restart of the engine': ({ home, replacing }) =>
    replacing(async () => {
      await home.exec(['sh', '-c', 'pid=$(cat /run/docker.pid); kill $pid; while kill -0 $pid; do sleep 0.1; done']);
      await home.start();
    }),
  'fault: a crash of the host': whileAway(
    (home) => home.crash(),
    (home) => home.start(),
  ),
};

/** Why the service is not at rest yet; undefined when it is. */
export async function unfinishedUpdate(manager: Host): Promise<string | undefined> {
  const { body } = await api<{ UpdateStatus?: { State: string } }>(manager, 'GET', `/services/${database}`);
  const state = body.UpdateStatus?.State ?? '';
  return state === 'updating' || state === 'rollback_started' ? state : undefined;
}
