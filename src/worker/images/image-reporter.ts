import { waitAtMost } from '../../model/async/pause.js';
import { messageOf } from '../../model/errors.js';
import { reportedImages_max } from '../../model/node/image-reports.js';
import type { Runtime } from '../../model/runtime.js';
import { normaliseImageName } from '../../model/service/image-name.js';
import type { ImageReportInit, OfferImageResponseInit, ReportedImageInit } from '../../model/types.js';
import type { EventStream } from '../engine/engine.js';
import type { ImageCopies } from './image-copies.js';
import type { ImageStore, ListedImage } from './image-store.js';

/** Some engines send no event for a build by BuildKit. */
const poll_ms = 5_000;

export interface ImageReporterOptions extends Pick<Runtime, 'clock' | 'log'> {
  store: Pick<ImageStore, 'list' | 'watch'>;
  copies: Pick<ImageCopies, 'all'>;
  /** What the node would offer under a name. */
  offerOf(name: string): Promise<OfferImageResponseInit>;
}

/** Tells the node's manager which images it has, so that lookups can skip it. In any doubt it withdraws its report, and is then asked. */
export class ImageReporter {
  private send: ((report: ImageReportInit) => void) | undefined;
  /** By image ID. `listing`: what the entries were made from. */
  private readonly known = new Map<string, { listing: string; entries: ReportedImageInit[] }>();
  /** The subjects of events since the current listing began. */
  private readonly changed = new Set<string>();
  private events: EventStream | undefined;
  private isReported = false;
  private isStopped = false;
  private wake = () => {};

  constructor(private readonly options: ImageReporterOptions) {}

  /** For each session whose manager wants reports. The engine is not watched before the first. */
  reportTo(send: (report: ImageReportInit) => void): void {
    const isFirst = this.send === undefined;
    this.send = send;
    this.isReported = false;
    if (isFirst) void this.run();
    else this.wake();
  }

  stop(): void {
    this.isStopped = true;
    this.wake();
  }

  private async run(): Promise<void> {
    const { clock, log } = this.options;
    while (!this.isStopped) {
      for (const id of this.changed) this.known.delete(id);
      this.changed.clear();
      await this.refresh().catch((error) => {
        log.debug('the images of this node are not reported', { reason: messageOf(error) });
        this.withdraw();
      });
      if (this.changed.size === 0 && !this.isStopped) await waitAtMost(clock, poll_ms, (end) => (this.wake = end));
    }
    this.events?.close();
  }

  private async refresh(): Promise<void> {
    const { store, copies, clock } = this.options;
    if (this.events === undefined) await this.watch();
    const images = await store.list();
    const size = images.reduce((sum, { names, digests = [] }) => sum + 1 + names.length + digests.length, 0);
    if (size > reportedImages_max) return this.withdraw();
    const present = new Set(images.map(({ id }) => id));
    for (const id of this.known.keys()) if (!present.has(id) && this.known.delete(id)) this.withdraw();
    const allCopies = await copies.all();
    for (const image of images) {
      const listing = JSON.stringify([image, allCopies.filter(({ localID }) => localID === image.id)]);
      if (this.known.get(image.id)?.listing === listing) continue;
      this.withdraw();
      this.known.set(image.id, { listing, entries: await this.entriesOf(image) });
    }
    if (this.isReported || this.changed.size > 0 || this.events === undefined) return;
    this.isReported = true;
    const Images = [...this.known.values()].flatMap(({ entries }) => entries);
    this.send?.({ IsComplete: true, Images, Now: clock.now() });
  }

  private async watch(): Promise<void> {
    this.known.clear();
    this.events = await this.options.store.watch((subject) => {
      this.changed.add(subject);
      this.withdraw();
      this.wake();
    });
    void this.events.ended.then(() => {
      this.events = undefined;
      this.withdraw();
    });
  }

  private async entriesOf({ id, names, digests = [] }: ListedImage): Promise<ReportedImageInit[]> {
    // An engine finds a digest only in its repository, so that is the variant.
    const entries: ReportedImageInit[] = [
      { Reference: id },
      ...digests
        .map((name) => name.split('@'))
        .map(([repository, Reference]) => ({ Reference, Variant: `${repository} ${id}` })),
    ];
    for (const name of names) {
      if (this.isStopped) throw new Error('the node is stopping');
      const { ImageID, Key, Platform, Origin, Digest, IsCopy, TaggedAt } = await this.options.offerOf(name);
      entries.push({
        Reference: normaliseImageName(name),
        Variant: [ImageID, Key, Platform, Origin, Digest, IsCopy].join(),
        TaggedAt,
      });
    }
    return entries;
  }

  private withdraw(): void {
    if (this.isReported) this.send?.({ IsComplete: false });
    this.isReported = false;
  }
}
