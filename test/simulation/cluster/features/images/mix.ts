import assert from 'node:assert/strict';
import type { Service } from '../../../../../src/model/types.js';
import type { Feature } from '../features.js';
import type { Operation, Stage } from '../operations.js';
import { labelOf, namedVersionOf, versionOf } from '../versions.js';
import { retryAfter_ms } from './registry.js';

const interval_ms = 10_000;
const following = (settings: Record<string, string>) => {
  const all = Object.entries({ interval: `${interval_ms}ms`, ...settings });
  return { deploy: { labels: Object.fromEntries(all.map(([name, value]) => [`shoal.image.${name}`, value])) } };
};

export const imageFeatures: Readonly<Record<string, Feature>> = {
  followsDigest: {
    excludes: ['followsVersions'],
    keys: ({ oneOf }) => following({ follow: 'digest', 'min-age': oneOf(['0ms', '0ms', '15000ms']) }),
    isAtWork: ({ FollowedImage }) => Boolean(FollowedImage?.TakenAt),
  },
  followsVersions: {
    keys: ({ oneOf }) => following({ follow: 'minor', action: oneOf(['update', 'update', 'update', 'report']) }),
    isAtWork: ({ Spec, FollowedImage }) => Boolean(FollowedImage?.TakenAt) && !versionOf(Spec).includes('.0@'),
  },
};

const follows = (service: Service) => labelOf(service, 'shoal.image.follow') !== undefined;

/** Pushes the service's tag again, or its next minor version. */
function publish({ registry, world, tell }: Stage, { Spec }: Service): void {
  const [present = ''] = versionOf(Spec).split('@');
  const next = `${namedVersionOf(present).slice(0, -1)}${registry.published.length + 1}`;
  const name = Spec?.Labels['shoal.image.follow'] === 'minor' && !world.oneIn(3) ? next : present;
  tell(`the registry gets ${registry.publish(name, world.pick(['good', 'good', 'missing', 'erring'] as const)!)}`);
}

export const imageOperations: Readonly<Record<string, Operation>> = {
  publishImage: { weight: 2, fits: follows, run: async (stage, service) => publish(stage, service) },
  deployAfterImageUpdate: {
    weight: 2,
    fits: follows,
    async run(stage, service) {
      publish(stage, service);
      await stage.pass(stage.world.between(interval_ms, 2 * interval_ms));
      await stage.deploy();
    },
  },
  failRegistry: {
    weight: 2,
    fits: follows,
    async run(stage, service) {
      const { registry, world } = stage;
      const before = registry.requests.length;
      registry.fault = world.pick(['fails', 'hangs', 'limits'] as const);
      stage.tell(`the registry ${registry.fault}`);
      publish(stage, service);
      await stage.pass(retryAfter_ms);
      const count = registry.requests.length - before;
      assert.ok(registry.fault !== 'limits' || count <= 1, `${count} requests break "image updates: 429 is obeyed"`);
      registry.fault = undefined;
    },
  },
  listOutdated: {
    fits: follows,
    async run({ shoal }, _, name) {
      const { output } = await shoal('service', 'outdated', '--format={{.Name}} {{.State}}', name);
      assert.match(output, new RegExp(`^${name} [a-z-]+\n`));
    },
  },
};
