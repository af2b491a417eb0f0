import assert from 'node:assert/strict';
import type { Task } from '../../../../src/model/types.js';
import { anonymousVolumeName, directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import { isGeneratedName } from '../../../../src/model/volume/storage.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import type { Cluster } from '../cluster.js';
import { taskOf } from '../hosts/engine.js';
import type { Host } from '../hosts/host.js';
import { contains, nameOf, type State } from './database.js';
import { dataPath, image } from './definitions.js';
import type { StoredState } from './recoverable-data.js';

export interface Write extends State {
  readonly task: Task;
  /** As the cluster calls it. */
  readonly volume: string;
}

/** What a spec mounts for the data; '' for an anonymous volume. */
export const sourceIn = (spec: Task['Spec'] | undefined): string => spec?.ContainerSpec?.Mounts[0]?.Source ?? '';

const replicaOf = ({ ServiceName, Slot, NodeID }: Task) => `${ServiceName}.${Slot || NodeID}`;

interface Observer {
  tell(what: string): void;
  onWrite(stored: StoredState, container: SimulatedContainer): void;
  /** Whether the owner has agreed that its replica goes on without it. */
  isGivenUp(write: Write): boolean;
}

/** The programs in the containers. They write at their start and on request. Data is in use as long as each finds what its replica wrote last. */
export class Programs {
  /** All that there have been. */
  readonly tasks = new Map<string, Task>();
  writes = 0;
  readonly #newest = new Map<string, Write>();
  readonly #lastOfTask = new Map<string, Write>();
  readonly #cluster: Cluster;
  readonly #observer: Observer;

  constructor(cluster: Cluster, observer: Observer) {
    this.#cluster = cluster;
    this.#observer = observer;
    for (const [at, host] of cluster.hosts.entries()) {
      const { images, volumes } = host.engine;
      volumes.made = at * 2 ** 20;
      images.add(image);
      volumes.ofImages.set(image, [dataPath]);
      volumes.readContents = (name) => (host.volumes.all().has(name) ? 'data' : 'empty');
      volumes.onStart = (container) => {
        try {
          this.#start(host, container);
        } catch (error) {
          cluster.failed(error);
        }
      };
    }
  }

  writeAll(): void {
    for (const host of this.#cluster.hosts)
      for (const container of host.engine.running())
        if (!host.volumes.isFrozen(container)) this.#write(host, container);
  }

  /** Its replica is to go on from this write, if it still has that volume. Replicas with volumes of one name may get each other's. */
  returnTo(write: Write): void {
    const replica = replicaOf(write.task);
    const users = [...this.#newest].filter(([, { volume }]) => volume === write.volume);
    if (users.length > 1) for (const [one] of users) this.#newest.delete(one);
    else if (users[0]?.[0] === replica) this.#newest.set(replica, write);
  }

  #start(host: Host, container: SimulatedContainer): void {
    const [task, volume] = [this.#taskOf(container), volumeOf(host, container)];
    const [found, latest] = [host.volumes.all().get(volume) as Write | undefined, this.#newest.get(replicaOf(task))];
    const newest = latest && latest.task.CreatedIndex > task.CreatedIndex ? this.#lastOfTask.get(task.ID) : latest;
    const what = `${replicaOf(task)} starts on ${host.name} with ${nameOf(found)} in ${volume.replace(/^a{40,}/, '…')}`;
    this.#observer.tell(what);
    assert.ok(
      !newest || contains(found, newest) || this.#observer.isGivenUp(newest),
      `${what}, and nobody has given up ${nameOf(newest)}`,
    );
    const isRival = (other: SimulatedContainer) =>
      other !== container && replicaOf(this.#taskOf(other)) === replicaOf(task) && volumeOf(host, other) === volume;
    assert.ok(!host.engine.running().some(isRival), `${what}, while its predecessor runs`);
    this.#write(host, container);
  }

  #write(host: Host, container: SimulatedContainer): void {
    const [task, name] = [this.#taskOf(container), volumeOf(host, container)];
    const parent = host.volumes.all().get(name) as Write | undefined;
    const volume = isGeneratedName(name) ? anonymousVolumeName(task.ServiceName, task.Slot, dataPath) : name;
    const writes = ++this.writes;
    const write = { database: parent?.database ?? `${replicaOf(task)}#${writes}`, writes, parent, task, volume };
    host.volumes.write(name, write);
    this.#observer.onWrite({ state: write, host, volume: name }, container);
    this.#lastOfTask.set(task.ID, write);
    // A task that was replaced while its node was away writes on, but no longer for its replica.
    const replica = replicaOf(task);
    if (task.CreatedIndex >= (this.#newest.get(replica)?.task.CreatedIndex ?? 0)) this.#newest.set(replica, write);
  }

  #taskOf(container: SimulatedContainer): Task {
    return this.tasks.get(taskOf(container))!;
  }
}

function volumeOf({ engine }: Host, container: SimulatedContainer): string {
  const { source } = engine.volumes.mountsOf(container).find(({ target }) => target === dataPath)!;
  return source.startsWith('/') ? directoryVolumeName(source) : source;
}
