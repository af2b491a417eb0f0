import { type Clock, timestamp } from '../../../../src/model/async/clock.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { newID } from '../../../../src/model/ids.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import type {
  NodeAvailability,
  OperationInit,
  Service,
  ServiceInit,
  ServiceSpec,
} from '../../../../src/model/types.js';
import { validateServiceSpec } from '../../../../src/model/validate/service.js';
import type { View } from '../../../../src/store/view.js';
import { simulatedInfo } from '../../../helpers/worker/simulated-engine.js';
import { processClock, type World } from '../../world.js';
import type { Cluster } from '../cluster.js';
import type { Host } from '../hosts/host.js';
import { reservedOn } from '../invariants/placement.js';
import type { ServiceFeatures } from './service-features.js';

const second = 1e9;

/**
 * One change after the other while nothing fails, each looked at when all has come to rest. In the turmoil before, anything that a change
 * was to bring about may come about by another that has the same services looked at.
 */
export class FaultFreeUpdates {
  private readonly clock: Clock;

  constructor(
    private readonly world: World,
    private readonly cluster: Cluster,
    /** Has the leader asked until the answer is yes, and waits until all is as declared then. */
    private readonly once: (what: string, ask: (leader: Host, view: View) => Promise<boolean>) => Promise<void>,
  ) {
    this.clock = processClock(world, 1, () => true);
  }

  async run(wishes: ServiceFeatures): Promise<void> {
    await this.resize(() => false);
    await this.create('crowded', this.cluster.hosts.length + 1, 0.9);
    await this.resize(({ nodeID }, view) => reservedOn(view, nodeID) > second);
    await this.remove('crowded');
    await this.resize(() => false);
    const room = 2 * this.cluster.hosts.length; // for tasks that take nearly a whole CPU
    await this.create('turned', 4);
    await this.turn('turned', ({ Spec }) => ({
      Spec: { ...Spec, ...workOf(1, 0) },
      PreviousSpec: Spec,
      UpdateStatus: null,
    }));
    await this.relabel(() => wishes.labels());
    await this.create('early', room, 0.9);
    await this.create('late', room, 0.9);
    await this.remove('early');
    await this.setLeaderBack('late');
    await this.turn('late', ({ Spec }) => {
      const UpdateConfig = { ...Spec?.UpdateConfig, Order: 'start-first' }; // which no node has room for
      return { Spec: { ...Spec, ...workOf(1, 0.9), UpdateConfig }, PreviousSpec: Spec, UpdateStatus: null };
    });
    await this.turn('turned', ({ Spec, PreviousSpec }) => ({
      Spec: PreviousSpec,
      PreviousSpec: Spec,
      UpdateStatus: { State: 'rollback_started', StartedAt: timestamp(this.clock) },
    }));
    await this.relabel(() => ({}));
    await this.create('picky', 2, 0, 'node.labels.tier==a'); // which waits, and then does not
    await this.turn('picky', ({ Spec }) => {
      const TaskTemplate = { ...Spec?.TaskTemplate, Placement: { Constraints: ['node.labels.tier!=b'] } };
      return { Spec: { ...Spec, TaskTemplate }, PreviousSpec: Spec, UpdateStatus: null };
    });
    await this.declare(globalJob('sweep', 'node.labels.tier==a')); // for nodes that come to qualify
    await this.relabel(() => ({ tier: 'a' }));
    await this.drain('turned');
  }

  /** Engines start again where they then have another number of CPUs: one or, as at first, two. */
  private async resize(isSmall: (host: Host, view: View) => boolean): Promise<void> {
    let isDone = false;
    await this.once('the nodes did not say what they have', async (_, view) => {
      for (const host of isDone ? [] : this.cluster.hosts) {
        const cpus = isSmall(host, view) ? 1 : simulatedInfo.cpus;
        if (host.engine.cpus === cpus) continue;
        host.engine.crash('live');
        host.engine.cpus = cpus;
        host.engine.restart();
      }
      isDone = true;
      return this.cluster.hosts.every(({ nodeID, engine }) => {
        return view.get('Node', nodeID)?.Description?.Resources?.NanoCPUs === engine.cpus * second;
      });
    });
  }

  /** A new service; `reserved`: of each task, in CPUs. */
  create(name: string, replicas: number, reserved = 0, constraint?: string): Promise<void> {
    return this.declare(specOf(name, replicas, reserved, constraint));
  }

  /** A new service that has no task on the last node, though that takes tasks afterwards. */
  async createUneven(name: string): Promise<void> {
    const { hosts } = this.cluster;
    await this.setAvailability(hosts.at(-1)!.nodeID, 'pause');
    await this.create(name, 2 * hosts.length);
    await this.setAvailability(hosts.at(-1)!.nodeID, 'active');
  }

  /** A service fills all nodes. A more important one needs half of the room of most nodes, and all room of one. */
  async preempt(): Promise<void> {
    const nodes = this.cluster.hosts.length;
    await this.declare({ ...specOf('filler', 2 * nodes, 0.9), Labels: { 'shoal.priority': '10' } });
    await this.declare({ ...specOf('urgent', nodes + 1, 0.9), Labels: { 'shoal.priority': '20' } });
  }

  /** Drains a node that has a task of the service, and makes it active again. */
  private async drain(service: string): Promise<void> {
    const hasTask = ({ engine }: Host) => engine.running().some(({ name }) => name.startsWith(`${service}.`));
    const { nodeID } = this.cluster.hosts.find(hasTask)!;
    await this.setAvailability(nodeID, 'drain');
    await this.setAvailability(nodeID, 'active');
  }

  private setAvailability(nodeID: string, Availability: NodeAvailability): Promise<void> {
    return this.once(`a node is not made ${Availability}`, async (leader, view) => {
      const node = view.get('Node', nodeID)!;
      return this.propose(leader, { Action: 'update', Node: { ...node, Spec: { ...node.Spec, Availability } } });
    });
  }

  private declare(Spec: ServiceSpec): Promise<void> {
    const ID = newID(this.world.random);
    return this.once(`${Spec.Name} was not created`, async (leader, view) => {
      if (view.byName('Service', Spec.Name) !== undefined) return true;
      const Service = { ID, Spec, Endpoint: {} };
      return this.propose(leader, { Action: 'create', Service });
    });
  }

  private remove(name: string): Promise<void> {
    return this.once(`${name} was not removed`, async (leader, view) => {
      const service = view.byName('Service', name);
      if (service === undefined) return true;
      return this.propose(leader, { Action: 'remove', Kind: 'Service', ID: service.ID });
    });
  }

  /** As the API does it: to another spec, or back. */
  private turn(name: string, change: (service: Service) => ServiceInit): Promise<void> {
    return this.once(`${name} was not updated`, async (leader, view) => {
      const service = view.byName('Service', name) as Service;
      const ExpectedVersion = service.Version?.Index ?? 0;
      return this.propose(leader, { Action: 'update', ExpectedVersion, Service: { ...service, ...change(service) } });
    });
  }

  /** Other labels for every node: constraints turn for or against what runs there. */
  private relabel(labels: ServiceFeatures['labels']): Promise<void> {
    return this.once('labels could not be changed', async (leader, view) => {
      const operations = [...view.list('Node')].map((node): OperationInit => {
        const Spec = { ...node.Spec, Labels: labels() };
        return { Action: 'update', ExpectedVersion: node.Version?.Index ?? 0, Node: { ...node, Spec } };
      });
      return this.propose(leader, ...operations);
    });
  }

  /** The leader's clock is set back while a task waits for its restart, which does not come later for that. */
  private async setLeaderBack(service: string): Promise<void> {
    for (const { engine } of this.cluster.hosts) {
      const container = engine.running().find(({ name }) => name.startsWith(`${service}.`));
      if (container === undefined) continue;
      engine.exit(container.id, 1);
      break;
    }
    await this.world.run(this.world.now_ms + 2_000);
    await this.once('nobody leads', async (leader) => {
      leader.error.wall_ms -= 2 * 3_600_000; // by less than an hour the cluster's time only goes slower: see ClusterClock
      return true;
    });
  }

  private async propose(leader: Host, ...Operations: OperationInit[]): Promise<boolean> {
    try {
      await leader.propose({ Operations, Origin: 'api', Time: timestamp(this.clock) });
      return true;
    } catch (error) {
      if (!(error instanceof ShoalError)) throw error;
      return false;
    }
  }
}

/** Updates go all at once, rollbacks one by one. */
function specOf(name: string, replicas: number, reserved: number, constraint?: string): ServiceSpec {
  const spec = withStoredDefaults(
    complete('ServiceSpec', {
      Name: name,
      Mode: { Replicated: { Replicas: replicas } },
      ...workOf(0, reserved, constraint),
      UpdateConfig: { Parallelism: 0, Monitor: second },
      RollbackConfig: { Parallelism: 1, Monitor: second },
    }),
  );
  validateServiceSpec(spec);
  return spec;
}

function globalJob(Name: string, constraint: string): ServiceSpec {
  const ContainerSpec = { Image: 'web', Command: ['sh', '-c', 'sleep 0.1'] };
  const TaskTemplate = {
    ContainerSpec,
    RestartPolicy: { Condition: 'on-failure' },
    Placement: { Constraints: [constraint] },
  };
  const spec = withStoredDefaults(complete('ServiceSpec', { Name, Mode: { GlobalJob: {} }, TaskTemplate }));
  validateServiceSpec(spec);
  return spec;
}

function workOf(change: number, reserved: number, constraint?: string): Pick<ServiceSpec, 'TaskTemplate'> {
  const TaskTemplate = complete('TaskSpec', {
    ContainerSpec: { Image: 'web', Env: [`CHANGE=${change}`], StopGracePeriod: 2 * second },
    Resources: reserved === 0 ? null : { Reservations: { NanoCPUs: reserved * second } },
    RestartPolicy: { Condition: 'any', Delay: 5 * second },
    Placement: constraint === undefined ? null : { Constraints: [constraint] },
  });
  return { TaskTemplate };
}
