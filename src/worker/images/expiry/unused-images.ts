import { join } from 'node:path';
import { SerialQueue } from '../../../model/async/serial-queue.js';
import { messageOf } from '../../../model/errors.js';
import type { Runtime } from '../../../model/runtime.js';
import type { UnusedImagesResponse } from '../../../model/types.js';
import type { BuildCacheRecord } from '../engine-disk.js';
import type { ImageCopies } from '../image-copies.js';
import type { ImageStore, ListedImage } from '../image-store.js';
import { RecordFile } from '../record-file.js';
import type { SpareStore } from '../spare-store.js';
import { expiredBuildCache, hasTouched, type StackBuild } from './build-cache.js';
import { type ImageRecords, takeInventory } from './inventory.js';
import { recordOfPull } from './pulled-images.js';
import {
  allReferences,
  type ImageInventory,
  type ImageRemoval,
  planImageRemovals,
  type RemovalScope,
} from './removal-rule.js';

export interface UnusedImagesOptions extends Pick<Runtime, 'clock' | 'log'> {
  store: ImageStore;
  copies: ImageCopies;
  spares: SpareStore;
  directory: string;
  /** Asks the managers which of these names nothing in the cluster needs. */
  findUnused: (names: string[]) => Promise<UnusedImagesResponse>;
  /** Time between two checks. An image is removed when nothing has needed it from one to the next. */
  retention_ms: number;
}

export interface ImageSurvey extends ImageInventory {
  unused: ReadonlySet<string>;
  /** See UnusedImagesResponse. */
  expiry: string;
}

export interface RemovalPlan {
  images: ImageRemoval[];
  buildCache: BuildCacheRecord[];
}

export interface Removed {
  images: ListedImage[];
  buildCache: BuildCacheRecord[];
  failures: string[];
}

/** So many unused pulls of a repository wait for the retention time. Without a limit, frequent updates would fill a disk before that is over. */
const waitingPulls_max = 5;
/** Each check costs a manager a pass over all tasks. */
const pullsPerCheck = 5;
/** Each deployment adds records, also an unchanged one, and also where nothing expires. The cache that a forgotten build has created stays. */
const builds_max = 2_000;

const expiryScopeOf = ({ expiry }: ImageSurvey): RemovalScope => (expiry === 'all' ? 'all' : 'builds');

/** Removes the images, their spares and the build cache that the cluster put on this node, once managers confirm that nothing needs them. */
export class UnusedImages {
  readonly spares: SpareStore;
  private readonly records: ImageRecords;
  private readonly queue = new SerialQueue();
  /** The references that were unused at the last regular check, and in every survey since. */
  private waiting: ReadonlySet<string> = new Set();
  private pulls = 0;
  private cancel = () => {};
  private isStopped = false;

  constructor(private readonly options: UnusedImagesOptions) {
    const { copies, directory, log } = options;
    this.spares = options.spares;
    this.records = {
      copies,
      pulled: new RecordFile(join(directory, 'pulled.json'), log, ({ id }) => id),
      builds: new RecordFile(join(directory, 'builds.json'), log, ({ image, startedAt_ms }) => image + startedAt_ms),
    };
    this.schedule();
  }

  stop(): void {
    this.isStopped = true;
    this.cancel();
  }

  /** Runs a pull for a task, and records its image as the cluster's. Throws only what `pull` throws: an image without a record stays. */
  async recordPull(reference: string, pull: () => Promise<unknown>): Promise<void> {
    const { store, log } = this.options;
    const warn = (error: unknown) =>
      void log.warn('a pulled image may not expire', { image: reference, reason: messageOf(error) });
    const before = await store.list().catch(warn);
    await pull();
    const id = (await store.find(reference).catch(warn))?.id;
    const record = before && id && recordOfPull(reference, id, before, await this.records.pulled.all());
    if (!record) return;
    await this.records.pulled.add(record).catch(warn);
    const isNew = !before.some((one) => one.id === id);
    if (isNew && ++this.pulls % pullsPerCheck === 0) void this.inBackground((survey) => this.removeSurplus(survey));
  }

  async recordBuild(build: StackBuild): Promise<void> {
    const { builds } = this.records;
    await builds.add(build);
    await builds.forget((await builds.all()).slice(0, -builds_max));
  }

  /** Removes now what would expire later. Never rejects. */
  expireEarly(): Promise<void> {
    return this.inBackground(async (survey) => {
      await this.spares.remove(survey.unused);
      return this.remove(await this.planEarly(survey, expiryScopeOf(survey)));
    });
  }

  /** Calls `use` with what is here and unused now, one caller at a time. Throws if no manager with a quorum responds. */
  withSurvey<T>(use: (survey: ImageSurvey) => Promise<T>): Promise<T> {
    return this.queue.run(async () => {
      const inventory = await takeInventory(this.options.store, this.records);
      const candidates = planImageRemovals(inventory, 'untagged', () => true).flatMap(({ image }) =>
        allReferences(image),
      );
      const spares = (await this.spares.all()).map(({ reference }) => reference);
      const names = [...new Set([...candidates, ...spares, ...inventory.builds.map(({ image }) => image)])];
      const { Names, Expiry } = names.length > 0 ? await this.options.findUnused(names) : { Names: [], Expiry: 'all' };
      this.waiting = new Set(Names.filter((name) => this.waiting.has(name)));
      return use({ ...inventory, unused: new Set(Names), expiry: Expiry });
    });
  }

  /** What may go before its retention time. Taking a mere name frees nothing, and a build that is about to be deployed still needs its own. */
  async planEarly(survey: ImageSurvey, scope: RemovalScope): Promise<RemovalPlan> {
    const plan = await this.plan(survey, scope);
    return { ...plan, images: plan.images.filter(({ deletes }) => deletes) };
  }

  private async plan(survey: ImageSurvey, scope: RemovalScope): Promise<RemovalPlan> {
    const { builds, stages, unused } = survey;
    const images = planImageRemovals(survey, scope, (name) => unused.has(name));
    const expired = scope === 'builds' ? [] : builds.filter(({ image }) => unused.has(image));
    const hasCache = expired.some(({ usesBuildKit }) => usesBuildKit);
    const cache = hasCache ? (await this.options.store.disk.measure('build-cache')).buildCache : [];
    const withStages = new Set(stages.values());
    const hasRemains = (build: StackBuild) => withStages.has(build) || cache.some((one) => hasTouched(build, one));
    await this.records.builds.forget(expired.filter((build) => !hasRemains(build)));
    return { images, buildCache: expiredBuildCache(cache, builds, expired) };
  }

  /** Never by force, so the engine keeps what a container has got since the survey. Goes on after a failure. */
  async remove({ images, buildCache }: RemovalPlan): Promise<Removed> {
    const removed: Removed = { images: [], buildCache: [], failures: [] };
    const fail = (what: string) => (error: unknown) =>
      void removed.failures.push(`${what} was not removed: ${messageOf(error)}`);
    for (const removal of images) {
      if (this.isStopped) throw new Error('the daemon is stopping');
      if (await this.removeImage(removal).catch(fail(`image ${removal.references[0]}`)))
        removed.images.push(removal.image);
    }
    const { disk } = this.options.store;
    const ids = new Set(await disk.removeBuildCache(buildCache.map(({ id }) => id)).catch(fail('build cache')));
    return { ...removed, buildCache: buildCache.filter(({ id }) => ids.has(id)) };
  }

  /** Resolves with whether the image is gone. */
  private async removeImage({ image, references }: ImageRemoval): Promise<boolean> {
    const { store, log } = this.options;
    const { copies, pulled } = this.records;
    for (const reference of references) {
      if ((await store.find(reference))?.id !== image.id) continue; // it has moved on, or went with the last tag
      if (!(await store.remove(reference))) return false;
      await copies.forget((await copies.all()).filter(({ name }) => name === reference));
      log.info('removed an image that nothing needs any longer', { image: reference });
    }
    if (await store.find(image.id)) return false;
    await pulled.forget((await pulled.all()).filter(({ id }) => id === image.id));
    return true;
  }

  private schedule(): void {
    if (this.isStopped) return;
    this.cancel = this.options.clock.after(this.options.retention_ms, () => {
      void this.inBackground((survey) => this.removeExpired(survey)).then(() => this.schedule());
    });
  }

  private async inBackground(remove: (survey: ImageSurvey) => Promise<Removed>): Promise<void> {
    const { failures } = await this.withSurvey(remove).catch((error) => ({ failures: [messageOf(error)] }));
    for (const reason of failures) this.options.log.warn('unused images were not removed', { reason });
  }

  private async removeExpired(survey: ImageSurvey): Promise<Removed> {
    const unused = this.waiting;
    this.waiting = survey.unused;
    await this.spares.remove(unused);
    return this.remove(await this.plan({ ...survey, unused }, expiryScopeOf(survey)));
  }

  private removeSurplus(survey: ImageSurvey): Promise<Removed> {
    const planned = survey.expiry === 'all' ? planImageRemovals(survey, 'all', (name) => survey.unused.has(name)) : [];
    const removals = new Map(planned.map((one) => [one.image.id, one]));
    const unused = survey.pulled.filter(({ id }) => removals.get(id)?.deletes);
    const byRepository = [...Map.groupBy(unused, ({ repositories }) => repositories[0]).values()];
    const surplus = byRepository.flatMap((pulls) => pulls.slice(0, -waitingPulls_max));
    return this.remove({ images: surplus.map(({ id }) => removals.get(id)!), buildCache: [] });
  }
}
