import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { imageUpdatesStatus } from '../../../../../src/features/image-updates/status.js';
import { hasReason } from '../../../../../src/model/reasons/reasons.js';
import type { Service, ServiceSpec } from '../../../../../src/model/types.js';
import type { Commit, View } from '../../../../../src/store/view.js';
import { isWanted } from '../../../../helpers/wanted-task.js';
import type { World } from '../../../world.js';
import { hasSwapped } from '../promises/releases.js';
import {
  isAutoscaled,
  isJob,
  isPaused,
  isUpdating,
  labelOf,
  namedVersionOf,
  replicasOf,
  stateOf,
  versionOf,
} from '../versions.js';
import type { SimulatedRegistry } from './registry.js';

const tagOf = (image: string) => image.split('@')[0]!;
const minorOf = (image: string) => Number(tagOf(image).split('.')[1]);
const withoutImage = (spec: ServiceSpec | null) => ({
  ...spec,
  TaskTemplate: { ...spec?.TaskTemplate, ContainerSpec: { ...spec?.TaskTemplate?.ContainerSpec, Image: '' } },
});

/** What image-updates.md promises. */
export class FollowedImages {
  /** By the service's ID: the images that it was rolled back from, since a user last named one. */
  private readonly rolledBack = new Map<string, Set<string>>();
  /** By the service's ID: when a user or a rollback last changed its image, in simulated time. */
  private readonly leftAt_ms = new Map<string, number>();

  constructor(
    private readonly world: World,
    private readonly registry: SimulatedRegistry,
  ) {}

  /** Throws the first promise that the commit breaks. */
  check({ changes, origin, index }: Commit): void {
    for (const change of changes) {
      const [before, after] = [change.before, change.after] as (Service | undefined)[];
      if (change.kind !== 'Service' || !before || !after || versionOf(before.Spec) === versionOf(after.Spec)) continue;
      // The previous version has done no better.
      if (after.OpenRelease?.Step === 'kept' && hasSwapped(after, before)) {
        this.rolledBack.get(after.ID)?.delete(versionOf(after.Spec));
        continue;
      }
      const isBack = stateOf(after).startsWith('rollback') || hasSwapped(after, before);
      if (origin !== 'api' && !isBack) {
        const breach = this.breachOfUpdate(after, before);
        assert.ok(!breach, `entry ${index}: ${after.Spec?.Name} breaks "image updates: ${breach}"`);
        continue;
      }
      const isRollback = isBack && labelOf(after, 'shoal.image.follow');
      const failed = hasReason(after.UpdateStatus, 'image-unavailable') ? [] : [versionOf(before.Spec)];
      const left = isRollback ? [...(this.rolledBack.get(after.ID) ?? []), ...failed] : [];
      this.rolledBack.set(after.ID, new Set(left.filter((image) => image !== versionOf(after.Spec))));
      this.leftAt_ms.set(after.ID, this.world.now_ms);
    }
  }

  private breachOfUpdate(service: Service, before: Service): string | false {
    const [was, image] = [versionOf(before.Spec), versionOf(service.Spec)];
    const follow = labelOf(before, 'shoal.image.follow');
    if (follow === undefined || labelOf(before, 'shoal.image.action') === 'report')
      return 'only those that ask for it are updated';
    if (!isDeepStrictEqual(withoutImage(service.Spec), withoutImage(before.Spec)))
      return 'nothing but the image changes';
    if (isUpdating(before) || isPaused(before)) return `it waits for any other update, but one was ${stateOf(before)}`;
    if (this.rolledBack.get(service.ID)?.has(image)) return `${image} was rolled back, and is not tried again`;
    // An image that never ran is nothing to go back to.
    const mayBeUntried = isAutoscaled(before) ? replicasOf(before) === 0 : labelOf(before, 'shoal.schedule');
    const waysBack = mayBeUntried || before.OpenRelease ? [was, versionOf(before.PreviousSpec)] : [was];
    if (!waysBack.includes(versionOf(service.PreviousSpec))) return `a rollback leads to ${was}`;
    const isFollowed =
      tagOf(image) === tagOf(was)
        ? this.publishedAt_ms(image) >= this.publishedAt_ms(was)
        : follow === 'minor' && namedVersionOf(image) === namedVersionOf(was) && minorOf(image) > minorOf(was);
    if (!isFollowed) return `${image} does not follow ${was}`;
    const minAge_ms = Number.parseInt(labelOf(before, 'shoal.image.min-age') ?? '0', 10);
    return this.world.now_ms - this.publishedAt_ms(image) < minAge_ms && `${image} is too young`;
  }

  private publishedAt_ms(image: string): number {
    return this.registry.published.find((one) => one.image === image)?.at_ms ?? Number.NEGATIVE_INFINITY;
  }

  /** The first service that has not come to take or to report an image that was pushed after it got its own. */
  unkept(view: View, now: number): string | undefined {
    const reported = imageUpdatesStatus.problems!(view, now)
      .filter(({ Code }) => Code === 'image-outdated')
      .flatMap(({ Facts }) => Facts.services!.split(','));
    for (const service of view.list('Service')) {
      const [name, present] = [service.Spec!.Name, versionOf(service.Spec)];
      const newest = this.newestFor(service);
      if (newest === undefined || newest === present) continue;
      if (this.publishedAt_ms(newest) <= (this.leftAt_ms.get(service.ID) ?? 0)) continue; // it may have been left on purpose
      if (labelOf(service, 'shoal.image.action') === 'report') {
        const isComparable = present.includes('@') || tagOf(newest) !== present;
        if (isComparable && !reported.includes(name)) return `${name} breaks "image updates: ${newest} is reported"`;
      } else if (!waitsForOthers(view, service)) return `${name} breaks "image updates: ${newest} is taken"`;
    }
    return undefined;
  }

  private newestFor(service: Service): string | undefined {
    const [follow, present] = [labelOf(service, 'shoal.image.follow'), versionOf(service.Spec)];
    const isFollowed = (image: string) =>
      tagOf(image) === tagOf(present) ||
      (follow === 'minor' && namedVersionOf(image) === namedVersionOf(present) && minorOf(image) > minorOf(present));
    const images = follow ? this.registry.published.map(({ image }) => image).filter(isFollowed) : [];
    return images.sort((a, b) => minorOf(a) - minorOf(b)).at(-1);
  }
}

/** For a user, for a node, or for the end of a run. */
function waitsForOthers(view: View, service: Service): boolean {
  const wanted = [...view.tasksOfService(service.ID)].filter(isWanted);
  const isCronjob = labelOf(service, 'swarm.cronjob.enable') !== undefined;
  const runs = isJob(service) && !labelOf(service, 'shoal.schedule') && wanted.length > 0;
  const runLacksNode =
    isCronjob && wanted.some(({ Status }) => hasReason(Status, 'resources') || hasReason(Status, 'volume-node'));
  const isOff = replicasOf(service) === 0 && !isAutoscaled(service) && !isCronjob;
  return isPaused(service) || isUpdating(service) || runs || runLacksNode || isOff;
}
