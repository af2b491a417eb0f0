import { copyName } from '../../model/service/image-name.js';
import type { ImageCopies } from './image-copies.js';
import type { ImageNames } from './image-names.js';
import type { ImageStore } from './image-store.js';

/** Finds the images that services are pinned to on this node, and keeps them for later replicas and for a rollback when their names move on. */
export class PinnedImages {
  constructor(private readonly options: { store: ImageStore; copies: ImageCopies; names: ImageNames }) {}

  /**
   * What this node calls the image of a `keyReference`: its plain name as long as that stands for it. Undefined if the node does not have it. Gives it the
   * cluster's own name too, which is removed once nothing needs it.
   */
  async keep(reference: string): Promise<string | undefined> {
    const { store, copies, names } = this.options;
    const [plain = '', key] = reference.split('@');
    const name = copyName(reference);
    const [named, kept] = await Promise.all([store.find(plain), store.find(name)]);
    if (named === undefined || named.key !== key) return kept && name;
    if (kept === undefined) {
      // Before and after, so that the time of this tag is not taken for that of the plain name.
      await names.find(plain);
      await store.tag(named.id, name);
      await copies.add({ name, originID: named.id, localID: named.id, isLocal: true, isPinned: true });
      await names.find(plain);
    }
    return plain;
  }
}
