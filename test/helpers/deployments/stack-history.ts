import assert from 'node:assert/strict';
import { replicasOf } from '../../../src/features/autoscaling/scale-policy.js';
import { imageOfSpec, withImageNamed } from '../../../src/features/image-updates/spec-image.js';
import { noLoad } from '../../../src/manager/usage/service-load.js';
import { toJSON } from '../../../src/model/encoding/message-json.js';
import { withProtections } from '../../../src/model/labels/protections.js';
import type { Random } from '../../../src/model/random.js';
import { recoveryLabels } from '../../../src/model/recovery.js';
import { isAutoscaled } from '../../../src/model/service/autoscaling.js';
import { isRolledBackDigest } from '../../../src/model/service/image-following.js';
import type { Service } from '../../../src/model/types.js';
import type { CheckedDeployer } from './checked-deployer.js';
import { brokenImage, StackCluster } from './stack-cluster.js';

/** Something that happens between two deployments. Returns whether it did. */
type Incident = (deployer: CheckedDeployer, pick: (services: Service[]) => string | undefined) => Promise<boolean>;

async function change(deployer: CheckedDeployer, command: string, name: string | undefined): Promise<boolean> {
  if (name === undefined) return false;
  const { code, err } = await deployer.shoal('service', ...command.split(' '), '--detach', name);
  assert.equal(code, 0, err);
  deployer.cluster.settle();
  return true;
}

/** Replicated services at rest that have tasks. */
const running = ({ cluster }: CheckedDeployer) =>
  cluster.services().filter(({ ID, Spec, UpdateStatus }) => {
    const hasTasks = [...cluster.store.tasksOfService(ID)].some(({ Status }) => Status?.State === 'running');
    return Spec?.Mode?.Replicated && hasTasks && (UpdateStatus?.State ?? 'completed').endsWith('completed');
  });

/** After these the services are still what the file says. */
export const harmlessIncidents: Readonly<Record<string, Incident>> = {
  'forced update': (deployer, pick) => change(deployer, 'update --force', pick(deployer.cluster.services())),
  async autoscaling({ cluster }) {
    const replicas = () =>
      cluster
        .services()
        .map(({ Spec }) => replicasOf(Spec))
        .join();
    const before = replicas();
    cluster.load = { ...noLoad, requestsPerSecond: 500, openConnections: 0, isAwaited: true };
    cluster.live(12);
    cluster.load = noLoad;
    return replicas() !== before;
  },
  async 'scheduled run'({ cluster }) {
    cluster.live(1);
    const day_ms = 24 * 3_600_000;
    const wait_ms = day_ms - ((cluster.clock.now() - 3 * 3_600_000) % day_ms);
    cluster.clock.skip(wait_ms);
    cluster.settle();
    return cluster.services().some(({ ScheduleStatus }) => ScheduleStatus?.Runs.at(-1)?.State === 'running');
  },
  promotion(deployer, pick) {
    const waiting = deployer.cluster.services().filter(({ CanaryStatus }) => CanaryStatus?.State === 'passed');
    return change(deployer, 'promote', pick(waiting));
  },
  async 'rollback of a failed update'(deployer, pick) {
    const name = pick(running(deployer).filter(({ Spec }) => !Spec?.Labels['shoal.depends-on']));
    const update = `update --no-resolve-image --update-failure-action rollback --image ${brokenImage}`;
    if (!(await change(deployer, update, name))) return false;
    // An update whose tasks get no node does not fail.
    const isStuck = deployer.cluster.store.byName('Service', name!)?.UpdateStatus?.State === 'updating';
    return !isStuck || change(deployer, 'rollback', name);
  },
};

/** After these the next deployment has something to do. */
export const driftIncidents: Readonly<Record<string, Incident>> = {
  'rollback to an earlier file'(deployer, pick) {
    const earlier = running(deployer).filter(({ PreviousSpec }) => PreviousSpec?.Mode?.Replicated);
    return change(deployer, 'rollback --accept-data-loss', pick(earlier));
  },
  'update by hand': (deployer, pick) =>
    change(deployer, 'update --env-add BY_HAND=1', pick(deployer.cluster.services())),
  async push({ cluster }) {
    cluster.pushes++;
    return true;
  },
};

/** Lets some of the incidents happen. Returns their names. */
export async function letHappen(
  incidents: Readonly<Record<string, Incident>>,
  deployer: CheckedDeployer,
  random: Random,
): Promise<string[]> {
  const pick = (services: Service[]) => services[random.below(services.length || 1)]?.Spec?.Name;
  const happened: string[] = [];
  for (const [name, incident] of Object.entries(incidents)) {
    if (random.below(2) === 0 && (await incident(deployer, pick))) happened.push(name);
  }
  return happened;
}

/** Throws unless the services of the file are what a first deployment makes of it: an update that was left out was not needed. */
export async function assertAsIfNew(deployer: CheckedDeployer, flags: readonly string[]): Promise<void> {
  const fresh = await new StackCluster(1).start();
  try {
    fresh.pushes = deployer.cluster.pushes;
    const Cluster = { ...deployer.cluster.store.cluster()!, ID: fresh.store.cluster()!.ID }; // with the same defaults
    fresh.api.backend.commit({ Operations: [{ Action: 'update', Cluster }] });

    const { code, err } = await deployer.shoal(
      '-H',
      fresh.host,
      'stack',
      'deploy',
      '-d',
      '-c',
      deployer.file,
      ...flags,
      'shop',
    );
    assert.equal(code, 0, err);
    for (const service of fresh.services()) {
      const deployed = deployer.cluster.store.byName('Service', service.Spec!.Name)!;
      const expected = withKeptImage({ ...service, Spec: withProtections(deployed.Spec, service.Spec!) }, deployed);
      assert.deepEqual(meaningOf(deployer.cluster, deployed), meaningOf(fresh, expected));
    }
  } finally {
    await fresh.api.stop();
  }
}

/** A service that follows its image does not get a digest again that was rolled back. */
function withKeptImage(fresh: Service, deployed: Service): Service {
  const newest = imageOfSpec(fresh.Spec)?.digest;
  if (!isRolledBackDigest(deployed, newest)) return fresh;
  const { ContainerSpec, ImagePin } = deployed.Spec!.TaskTemplate!;
  assert.notEqual(imageOfSpec(deployed.Spec)!.digest, newest);
  return { ...fresh, Spec: withImageNamed(fresh.Spec!, ContainerSpec!.Image, ImagePin) };
}

/** The spec without what depends on the service's history, and with what IDs stand for. */
function meaningOf({ store }: StackCluster, { Spec }: Service): unknown {
  return JSON.parse(JSON.stringify(toJSON('ServiceSpec', Spec!)), (key, value) => {
    if (key === 'ForceUpdate' || (key === 'Replicas' && isAutoscaled(Spec!.Labels))) return undefined;
    if (key === recoveryLabels.hold.name) return undefined; // it outlasts deployments and rollbacks
    if (key === 'SecretID') return store.get('Secret', value)?.Spec;
    if (key === 'ConfigID') return store.get('Config', value)?.Spec;
    return key === 'Target' ? (store.get('Network', value)?.Spec?.Name ?? value) : value;
  });
}

/** Returns what asserts that the stack is back at its present state, but for the protections that it has got since. */
export function rememberStack(cluster: StackCluster): () => void {
  const former = cluster.services().map((service) => ({ spec: service.Spec!, meaning: meaningOf(cluster, service) }));
  return () => {
    const expected = former.map(({ spec, meaning }) => {
      const present = cluster.store.byName('Service', spec.Name)?.Spec;
      const { [recoveryLabels.hold.name]: _, ...Labels } = withProtections(present, spec).Labels;
      return [spec.Name, { ...(meaning as object), Labels }];
    });
    const present = cluster.services().map((service) => [service.Spec!.Name, meaningOf(cluster, service)]);
    assert.deepEqual(Object.fromEntries(present), Object.fromEntries(expected));
  };
}
