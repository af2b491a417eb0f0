import assert from 'node:assert/strict';
import type { Service } from '../../../../src/model/types.js';
import type { World } from '../../world.js';
import type { Cluster } from '../cluster.js';
import type { Host } from '../hosts/host.js';
import type { CommandResult } from './command-line.js';
import type { DrawnStack } from './drawn-stack.js';
import { requestsOfReplica } from './features.js';
import { imageOperations } from './images/mix.js';
import type { SimulatedRegistry } from './images/registry.js';
import { notificationOperations } from './notifications/mix.js';
import type { SimulatedReceivers } from './notifications/receivers.js';
import type { Past } from './promises/promise.js';
import {
  commandOf,
  dependencyOf,
  failureActionOf,
  isAutoscaled,
  isCronjob,
  isJob,
  isPaused,
  isScheduled,
  labelOf,
  type Quality,
  replicasOf,
  versionOf,
} from './versions.js';

/** What operations act on. */
export interface Stage {
  world: World;
  cluster: Cluster;
  stack: DrawnStack;
  receivers: SimulatedReceivers;
  registry: SimulatedRegistry;
  services(): Service[];
  pastOf(service: Service): Past;
  /** Runs a command at some manager, and adds it to the story. */
  shoal(...args: string[]): Promise<CommandResult>;
  /** Deploys the file as it is now, and holds that against the guide's promises. */
  deploy(host?: Host): Promise<void>;
  rollBackStack(): Promise<void>;
  setLoad(service: Service, requestsPerSecond: number): void;
  addNode(): Promise<void>;
  pass(time_ms: number): Promise<void>;
  tell(what: string): void;
}

export interface Operation {
  /** How often it is drawn, beside the others; 1 by default. */
  weight?: number;
  /** Which services it can be done with. Without it, any. */
  fits?(service: Service, stage: Stage): boolean;
  /** Resolves with false if it has not come to that. */
  run(stage: Stage, service: Service, name: string): Promise<unknown>;
}

const qualities: readonly Quality[] = ['good', 'good', 'missing', 'crashing', 'erring', 'deaf'];
const failing: readonly Quality[] = ['missing', 'crashing'];
const hosts_max = 6;

async function succeed(stage: Stage, ...args: string[]): Promise<void> {
  const { code, output } = await stage.shoal(...args);
  assert.equal(code, 0, `the command has failed: ${output}`);
}

const stored = (stage: Stage, { ID }: Service) => stage.services().find((service) => service.ID === ID)!;
const drawn = ({ stack }: Stage, name: string) => stack.services.find((service) => service.name === name)!;

const replacesTasks = (service: Service) => !isJob(service) && !isScheduled(service) && replicasOf(service) !== 0;

function update(stage: Stage, service: Service, quality: Quality): Promise<void> {
  const image = stage.stack.newImage(quality);
  const flags = [`--image=${image}`, `--args=${commandOf(image, isJob(service) || isScheduled(service))}`];
  return succeed(stage, 'service', 'update', '-d', '--no-resolve-image', ...flags, service.Spec!.Name);
}

/** All that users, clients and faults do. A new one joins the mix with an entry here. */
export const operations: Readonly<Record<string, Operation>> = {
  deployAgain: { weight: 2, run: (stage) => stage.deploy() },
  /** Deploys the same file again when its update has paused. */
  resume: {
    fits: (service) => replacesTasks(service) && failureActionOf(service) === 'pause',
    async run(stage, service, name) {
      drawn(stage, name).failureAction = 'pause';
      drawn(stage, name).image = stage.stack.newImage('missing');
      stage.tell(`the file has ${name} with ${drawn(stage, name).image}`);
      await stage.deploy();
      await stage.pass(2_000);
      return isPaused(stored(stage, service)) && stage.deploy();
    },
  },
  deployVersion: {
    weight: 2,
    run(stage, _, name) {
      drawn(stage, name).image = stage.stack.newImage(stage.world.pick(qualities)!);
      stage.tell(`the file has ${name} with ${drawn(stage, name).image}`);
      return stage.deploy();
    },
  },
  deployFeature: {
    weight: 2,
    run(stage, _, name) {
      stage.tell(`the file has ${name} ${stage.stack.edit(drawn(stage, name))}`);
      return stage.deploy();
    },
  },
  update: { weight: 4, run: (stage, service) => update(stage, service, stage.world.pick(qualities)!) },
  /** Of a service that does not pause for it. */
  failUpdate: {
    weight: 2,
    fits: (service) => replacesTasks(service) && failureActionOf(service) !== 'pause',
    run: (stage, service) => update(stage, service, stage.world.pick(failing)!),
  },
  /** Updates to a version that does not listen, and waits until that has timed out. */
  closePort: {
    weight: 2,
    fits: (service) =>
      replacesTasks(service) && Boolean(service.Endpoint?.Ports.length || labelOf(service, 'shoal.http.host')),
    async run(stage, service) {
      await update(stage, service, 'deaf');
      await stage.pass(20_000);
    },
  },
  rollBack: {
    weight: 2,
    fits: ({ PreviousSpec }) => PreviousSpec !== null,
    async run(stage, service, name) {
      const past = stage.pastOf(service);
      const earlierWrite = past.userWrite;
      const { code, output } = await stage.shoal('service', 'rollback', '-d', name);
      // The leader may update the image just before the command's write, which then undoes that update.
      const { before, after } = code === 0 ? past.userWrite! : { before: service, after: stored(stage, service) };
      const wasRolledBackMeanwhile = code !== 0 && after.PreviousSpec === null;
      assert.ok(code === 0 || wasRolledBackMeanwhile, `the command has failed: ${output}`);
      assert.ok(code !== 0 || past.userWrite !== earlierWrite, 'the command has written nothing');
      assert.equal(versionOf(after.Spec), versionOf(before.PreviousSpec), 'the version after a rollback');
    },
  },
  rollBackStack: { run: (stage) => stage.rollBackStack() },
  restart: {
    fits: (service) => !isJob(service),
    run: (stage, _, name) => succeed(stage, 'service', 'restart', '-d', name),
  },
  runNow: {
    weight: 2,
    fits: isJob,
    async run(stage, before, name) {
      await succeed(stage, 'service', 'run', '-d', '--replace', name);
      const [was, is] = [before, stored(stage, before)].map(({ JobStatus }) => JobStatus?.JobIteration?.Index ?? 0);
      assert.ok(is! > was!, 'no run has begun');
    },
  },
  scale: {
    fits: (service) => replicasOf(service) !== undefined && !isCronjob(service),
    async run(stage, service, name) {
      const { code, output } = await stage.shoal('service', 'scale', '-d', `${name}=${stage.world.between(0, 5)}`);
      assert.equal(code !== 0, isAutoscaled(service), `autoscaled services refuse it, and no others: ${output}`);
    },
  },
  recreate: {
    async run(stage, _, name) {
      await succeed(stage, 'service', 'rm', name);
      await stage.pass(stage.world.between(0, 3_000));
      await stage.deploy();
    },
  },
  /** Starts a service again when neither its tasks nor the service that it depends on are left. */
  outliveDependency: {
    weight: 2,
    fits: (service) =>
      dependencyOf(service) !== undefined &&
      Boolean(replicasOf(service)) &&
      !isAutoscaled(service) &&
      !isCronjob(service),
    async run(stage, service, name) {
      await succeed(stage, 'service', 'scale', '-d', `${name}=0`);
      await succeed(stage, 'service', 'rm', dependencyOf(service)!);
      await stage.pass(3_000); // the stop grace period, and a little
      await succeed(stage, 'service', 'scale', '-d', `${name}=${replicasOf(service)}`);
      await stage.pass(1_000);
      await stage.deploy();
    },
  },
  promote: {
    weight: 2,
    fits: (service) => labelOf(service, 'shoal.canary.replicas') !== undefined,
    async run(stage, service, name) {
      const state = () => stored(stage, service).CanaryStatus?.State;
      if (state() !== 'passed') {
        await update(stage, service, 'good');
        await stage.pass(5_000); // half of their duration
      }
      if (state() !== 'passed' && state() !== 'observing') return false;
      await succeed(stage, 'service', 'promote', '-d', name);
      return assert.equal(state(), 'promoted');
    },
  },
  goIdle: {
    weight: 3,
    fits: (service) => isAutoscaled(service) && replicasOf(service)! > Number(labelOf(service, 'shoal.scale.min')),
    run: async (stage, service) => stage.setLoad(service, 0),
  },
  wake: {
    weight: 20, // it seldom fits
    fits: (service) => isAutoscaled(service) && replicasOf(service) === 0,
    async run(stage, service) {
      if (stage.world.oneIn(2)) await update(stage, service, stage.world.pick(failing)!); // it is tried only now
      stage.setLoad(service, 0.5 * requestsOfReplica);
    },
  },
  changeLoad: {
    fits: isAutoscaled,
    run: async (stage, service) => stage.setLoad(service, (stage.world.between(0, 3) + 0.5) * requestsOfReplica),
  },
  /** Drains a node, or makes a drained one active again. */
  drain: {
    weight: 2,
    run(stage) {
      const nodes = [...stage.cluster.leader!.view!.list('Node')];
      const drained = nodes.find(({ Spec }) => Spec?.Availability === 'drain');
      const { Description } = drained ?? stage.world.pick(nodes)!;
      return succeed(stage, 'node', 'update', `--availability=${drained ? 'active' : 'drain'}`, Description!.Hostname);
    },
  },
  addNode: { fits: (_, { cluster }) => cluster.hosts.length < hosts_max, run: (stage) => stage.addNode() },
  loseNode: {
    async run({ cluster, world, pass, tell }) {
      const worker = world.pick(cluster.hosts.filter(({ raftID }) => raftID === 0))!;
      tell(`${worker.name} loses power`);
      worker.powerOff();
      await pass(world.between(1_000, 30_000));
      tell(`${worker.name} is back`);
      worker.powerOn();
    },
  },
  ...notificationOperations,
  loseLeader: {
    weight: 2,
    run(stage) {
      killLeaderLater(stage, 0);
      return stage.pass(1_000);
    },
  },
  loseLeaderInDeployment: {
    async run(stage) {
      const { cluster, world, stack } = stage;
      for (const service of stack.services.filter(() => world.oneIn(2))) {
        service.image = stack.newImage('good');
        stage.tell(`the file has ${service.name} with ${service.image}`);
      }
      const follower = world.pick(cluster.managers.filter((host) => host !== cluster.leader))!;
      const delay_ms = world.between(0, 400);
      const until_ms = world.now_ms + delay_ms + 1_000;
      killLeaderLater(stage, delay_ms);
      await stage.deploy(follower);
      await stage.pass(Math.max(0, until_ms - world.now_ms));
    },
  },
  ...imageOperations,
};

/** Its daemon is back within half a second. */
function killLeaderLater({ cluster, world, tell }: Stage, delay_ms: number): void {
  const leader = cluster.leader!;
  world.after(delay_ms, () => {
    tell(`the daemon of the leader ${leader.name} is killed`);
    leader.kill();
    world.after(world.between(1, 500), () => leader.start());
  });
}
