import { reportedImages_max, usesImageReports } from '../../model/node/image-reports.js';
import { copyName, normaliseImageName } from '../../model/service/image-name.js';
import type { FromNode, ReportedImage } from '../../model/types.js';
import type { DispatcherContext, DispatcherFeature, FeatureSession } from '../dispatcher/dispatcher-feature.js';

/** Of nodes with the same image, so many are asked: some may fail. */
const holdersAsked_max = 3;

/** Which images the nodes with a session here have reported. It only narrows down whom to ask: offers always come from the nodes. */
export class ImageIndex implements DispatcherFeature {
  /** A report ends with its session. Its images are by reference, with times by this manager's clock. */
  readonly #reports = new WeakMap<FeatureSession, Map<string, ReportedImage[]>>();
  #wantsReports = false;

  constructor(private readonly context: Pick<DispatcherContext, 'store' | 'clock' | 'sessionOf'>) {}

  sessionOpened(session: FeatureSession): void {
    if (this.#wantsReports) session.send({ ImageReportRequest: {} });
  }

  recordCommit(): void {
    const { store } = this.context;
    if (this.#wantsReports || !usesImageReports(store.count('Node'))) return;
    this.#wantsReports = true;
    for (const session of this.#sessions()) this.sessionOpened(session);
  }

  receive(session: FeatureSession, { ImageReport: report }: FromNode): void {
    if (!report) return;
    this.#reports.delete(session);
    if (!report.IsComplete || report.Images.length > reportedImages_max) return;
    const offset_ms = report.Now - this.context.clock.now();
    const images = new Map<string, ReportedImage[]>();
    for (const image of report.Images)
      images.getOrInsert(image.Reference, []).push({ ...image, TaggedAt: image.TaggedAt - offset_ms });
    this.#reports.set(session, images);
  }

  /** The IDs of nodes that lack the image, or have the same one as others that got it later. */
  skippableNodes(image: string): string[] {
    const references = referencesOf(image);
    const skippable = new Set<string>();
    const variants = new Map<string, { nodeID: string; TaggedAt: number }[]>();
    for (const session of this.#sessions()) {
      const { nodeID } = session;
      const images = this.#reports.get(session);
      if (images === undefined) continue;
      skippable.add(nodeID);
      for (const { Reference, Variant, TaggedAt } of references.flatMap((one) => images.get(one) ?? []))
        variants.getOrInsert(`${Reference} ${Variant}`, []).push({ nodeID, TaggedAt });
    }
    for (const holders of variants.values()) {
      const isReady = ({ nodeID }: { nodeID: string }) =>
        this.context.store.get('Node', nodeID)?.Status?.State === 'ready';
      const newestFirst = holders.filter(isReady).sort((a, b) => b.TaggedAt - a.TaggedAt);
      for (const { nodeID } of newestFirst.slice(0, holdersAsked_max)) skippable.delete(nodeID);
    }
    return [...skippable];
  }

  #sessions(): FeatureSession[] {
    const { store, sessionOf } = this.context;
    return [...store.list('Node')].flatMap(({ ID }) => sessionOf(ID) ?? []);
  }
}

/** Everything under which a node may find the image: see ImageSource. */
function referencesOf(image: string): string[] {
  const [name = '', digest] = image.split('@');
  const others = digest === undefined ? [`sha256:${name}`] : [normaliseImageName(copyName(image)), digest];
  return [normaliseImageName(name), ...others];
}
