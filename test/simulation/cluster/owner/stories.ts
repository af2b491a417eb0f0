import assert from 'node:assert/strict';
import type { World } from '../../world.js';
import type { Host } from '../hosts/host.js';
import type { Story } from '../stories.js';
import { ShoalClient } from './clients.js';
import { type Definition, stack } from './definitions.js';
import { hour_ms } from './removals.js';
import { isInVolume, WatchedCluster } from './watched-cluster.js';

// The shortest ways to the faults that seeds have found. A seed is another run after each change to the scenario.

const name = `${stack}_db`;

/** The owner of one service, on a manager and two workers. */
class StoryScenario extends WatchedCluster {
  readonly #client = new ShoalClient(this.connection);

  constructor(world: World) {
    super(world, 1);
  }

  play(act: (owner: this) => Promise<void>): Promise<void> {
    return this.underInvariant(async () => {
      await this.cluster.found();
      this.gateway = this.cluster.leader;
      await act(this);
    });
  }

  /** The last one that runs a task. */
  get home(): Host {
    return this.cluster.hosts.findLast(({ engine }) => engine.running().length > 0)!;
  }

  async shoal(line: string, wait_ms = 6_000): Promise<void> {
    this.tell(line);
    await this.#client.run(line);
    await this.pass(wait_ms);
    this.programs.writeAll();
  }

  async deploy(changed: Partial<Definition>): Promise<void> {
    const plain = { storage: 'volume', replicas: 1, release: 0, order: 'stop-first' } as const;
    this.tell(`deploy ${JSON.stringify(changed)}`);
    await this.#client.deploy([{ name, ...plain, hasStandby: false, isGlobal: false, ...changed }], '');
    await this.pass(6_000);
    this.programs.writeAll();
  }

  async drain({ nodeID } = this.home): Promise<void> {
    await this.shoal(`node drain --detach ${nodeID}`);
    await this.activate();
  }

  async whilePaused(host: Host, act: () => Promise<void>): Promise<void> {
    await this.setAvailability([host], 'pause');
    await act();
    await this.activate();
  }

  async whileDrained(act: () => Promise<void>): Promise<void> {
    await this.setAvailability([this.home], 'drain');
    await this.pass(6_000);
    await act();
    await this.activate();
    await this.pass(6_000);
  }

  async removeWithVolumes(): Promise<void> {
    const names = this.data.all().flatMap(({ host, volume }) => (host ? volume : []));
    this.removals.ask({ matches: (one) => isInVolume(one, names) });
    await this.shoal(`stack rm --volumes ${stack}`);
  }

  /** The newest entry of that kind. */
  async restore(kind: string): Promise<void> {
    await this.shoal(`trash restore ${(await this.listTrash()).find(({ Kind }) => Kind === kind)!.ID}`);
  }

  /** Its tasks must then find their anonymous volumes. */
  async restoreGlobalService(): Promise<void> {
    for (const { state } of this.data.all()) this.removals.restore(state);
    await this.restore('stack');
  }

  /** Of the newest volume in the trash. */
  async emptyEntry(): Promise<void> {
    const entry = (await this.listTrash()).find(({ Kind }) => Kind === 'volume')!;
    this.removals.ask({ matches: this.contentsOf(entry), delay_ms: 0 });
    await this.shoal(`trash empty ${entry.ID}`);
  }

  async crash(): Promise<void> {
    const { engine } = this.home;
    engine.exit(engine.running()[0]!.id, 1);
    await this.pass(1_000);
  }

  /** The daemon is away meanwhile, so the managers hear of the end and of the volumes at once. */
  async crashUnseen({ isPruned }: { isPruned: boolean }): Promise<void> {
    for (const host of this.cluster.hosts.filter((one) => one !== this.gateway)) {
      host.kill();
      host.engine.exit(host.engine.running()[0]!.id, 1);
      if (isPruned) {
        this.data.check();
        this.ownFiles.recordPrune(host);
        host.volumes.prune();
      }
      host.start();
    }
    await this.pass(30_000);
  }

  passDays(days: number): Promise<void> {
    return this.skip(days * 24 * hour_ms);
  }
}

const story = (title: string, act: (owner: StoryScenario) => Promise<void>): Story => ({
  title,
  play: (world) => new StoryScenario(world).play(act),
});

export const ownerStories: readonly Story[] = [
  story('deploys a stack on the project directory that was restored before', async (owner) => {
    await owner.deploy({ storage: 'project' });
    await owner.drain();
    await owner.removeWithVolumes();
    await owner.restore('volume');
    await owner.deploy({ storage: 'project' });
  }),

  story('is refused another mount for a restored volume that no task has used yet', async (owner) => {
    await owner.deploy({});
    await owner.deploy({ replicas: 0 });
    await owner.removeWithVolumes();
    await owner.restore('stack');
    await assert.rejects(owner.deploy({ storage: 'other volume' }), /start without the data/);
  }),

  story('keeps a replica with its directory when a drain finds a volume that it has left', async (owner) => {
    await owner.deploy({});
    const former = owner.home;
    await owner.shoal(`stack rm ${stack}`);
    await owner.shoal(`trash empty ${stack}`);
    await owner.whilePaused(former, () => owner.deploy({ storage: 'host' }));
    await owner.whilePaused(owner.home, () => owner.drain(former));
  }),

  story('is refused a named volume in place of an anonymous one, if a new replica would share it', async (owner) => {
    await owner.deploy({ storage: 'anonymous' });
    await assert.rejects(owner.deploy({ replicas: 2 }), /start without the data/);
    await owner.deploy({ storage: 'anonymous', replicas: 0 });
    await owner.deploy({ replicas: 0 });
    await assert.rejects(owner.shoal(`service scale --detach ${name}=2`), /start without the data/);
  }),

  story("gets the space of a removed anonymous volume's old copy back", async (owner) => {
    await owner.deploy({ storage: 'anonymous' });
    await owner.drain();
    await owner.shoal(`stack rm ${stack}`);
    await owner.emptyEntry();
  }),

  story('gets the space of a standby copy back that a restore has outdated', async (owner) => {
    await owner.deploy({ hasStandby: true });
    await owner.removeWithVolumes();
    await owner.deploy({ hasStandby: true });
    await owner.restore('volume');
  }),

  story("finds a global service's anonymous volume that was removed while its node was off", async (owner) => {
    await owner.deploy({ storage: 'anonymous', isGlobal: true });
    const { home } = owner;
    home.powerOff();
    await owner.shoal(`stack rm ${stack}`, 30_000);
    home.powerOn();
  }),

  story("keeps a global service's anonymous volume when the trash is emptied after a crash", async (owner) => {
    await owner.deploy({ storage: 'anonymous', isGlobal: true });
    await owner.crash();
    await owner.shoal('trash empty');
  }),

  story('restores a global service whose volumes are named after their nodes', async (owner) => {
    await owner.deploy({ storage: 'volume per slot', isGlobal: true });
    await owner.removeWithVolumes();
    await owner.restore('stack');
  }),

  ...[true, false].map((isPruned) =>
    story(
      `keeps a global service's anonymous volume if its container ${isPruned ? 'is pruned' : 'ends'} while the daemon is away`,
      async (owner) => {
        await owner.deploy({ storage: 'anonymous', isGlobal: true });
        await owner.crashUnseen({ isPruned });
      },
    ),
  ),

  story("restores a global service's anonymous volume whose node was drained for eight days", async (owner) => {
    await owner.deploy({ storage: 'anonymous', isGlobal: true });
    await owner.whileDrained(async () => {
      await owner.passDays(8);
      await owner.shoal(`stack rm ${stack}`);
      await owner.passDays(6);
      await owner.restoreGlobalService();
    });
  }),

  story("keeps a global service's anonymous volume when the trash is emptied during a drain", async (owner) => {
    await owner.deploy({ storage: 'anonymous', isGlobal: true });
    await owner.whileDrained(() => owner.shoal('trash empty'));
  }),
];
