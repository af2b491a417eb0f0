import type { Mutant } from '../../../mutants.js';
import type { Feature } from '../features.js';
import type { Operation } from '../operations.js';
import { hasFailed } from '../promises/promise.js';

export const notificationFeatures: Readonly<Record<string, Feature>> = {
  notifiesNobody: {
    keys: () => ({ deploy: { labels: { 'shoal.notify': 'off' } } }),
    isAtWork: (_, tasks) => tasks.some(hasFailed),
  },
};

export const notificationOperations: Readonly<Record<string, Operation>> = {
  /** A worker is lost, and the leader dies when a receiver has the message and has not yet answered. */
  loseLeaderInMessage: {
    async run({ cluster, world, receivers, pass, tell }) {
      const worker = world.pick(cluster.hosts.filter(({ raftID }) => raftID === 0))!;
      tell(`${worker.name} loses power`);
      worker.powerOff();
      let hasHappened = false;
      receivers.onMessage = () => {
        const { leader } = cluster;
        if (leader === undefined) return;
        tell(`the daemon of the leader ${leader.name} is killed while it sends a message`);
        leader.kill();
        world.after(world.between(1, 500), () => leader.start());
        hasHappened = true;
      };
      for (let left = 35; left > 0 && !hasHappened; left--) await pass(1_000);
      receivers.onMessage = undefined;
      await pass(1_000);
      tell(`${worker.name} is back`);
      worker.powerOn();
      return hasHappened;
    },
  },
};

export const notificationMutants: Mutant[] = [
  {
    name: 'a problem that is over as soon as it is away',
    seed: 3,
    file: 'features/notifications/delivery/tracking.js',
    find: 'away_ms >= quiet_ms(one.Returns)',
    replace: 'away_ms > 0',
  },
  {
    name: 'a message whose problems do not count as told',
    file: 'features/notifications/delivery/next-message.js',
    find: 'Told: problem.Severity',
    replace: "Told: ''",
  },
  {
    name: 'a message that takes the place of one that is pending',
    seed: 13,
    file: 'features/notifications/delivery/courier.js',
    find: ' || delivery.Pending)',
    replace: ')',
  },
];
