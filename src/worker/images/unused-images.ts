import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { messageOf } from '../../model/errors.js';
import type { ImageCopies } from './image-copies.js';
import type { ImageStore } from './image-store.js';

export interface UnusedImagesOptions {
  store: ImageStore;
  copies: ImageCopies;
  /** Asks the managers which of these names nothing in the cluster needs. */
  findUnused: (names: string[]) => Promise<string[]>;
  /** Time between two checks. An image is removed when nothing has needed it from one to the next. */
  retention_ms: number;
  clock: Clock;
  log: Logger;
}

/**
 * Removes images that the cluster brought to this node or built for a stack, once no service, rollback or task needs them. It takes only names that the
 * cluster made (`copyName`): engines do not tell whether a user has pulled, built or loaded an image too under its plain name.
 */
export class UnusedImages {
  private unused = new Set<string>();
  private cancel = () => {};
  private isStopped = false;

  constructor(private readonly options: UnusedImagesOptions) {
    this.schedule();
  }

  stop(): void {
    this.isStopped = true;
    this.cancel();
  }

  private schedule(): void {
    if (this.isStopped) return;
    this.cancel = this.options.clock.after(this.options.retention_ms, () => {
      this.check()
        .catch((error) => this.options.log.warn('unused images were not removed', { reason: messageOf(error) }))
        .finally(() => this.schedule());
    });
  }

  private async check(): Promise<void> {
    const { store, log, copies, findUnused } = this.options;
    const names = [...(await this.copiedNames()), ...(await store.listBuilt())].filter(isVersionName);
    const unused = names.length === 0 ? [] : await findUnused([...new Set(names)]);
    const removable = unused.filter((name) => this.unused.has(name));
    this.unused = new Set(unused);
    for (const name of removable) {
      if (this.isStopped || !(await store.remove(name))) continue;
      await copies.remove(name);
      log.info('removed an image that nothing needs any longer', { image: name });
    }
  }

  /**
   * Without those whose name a user has given to another image since, and those that a registry has given too: engines remove what was pulled by digest
   * together with the last name.
   */
  private async copiedNames(): Promise<string[]> {
    const { store, copies } = this.options;
    const names: string[] = [];
    for (const { name, localID, isPinned } of await copies.all()) {
      const found = await store.find(name);
      if (found?.id !== localID) await copies.remove(name);
      else if (found.isLocal || isPinned) names.push(name);
    }
    return names;
  }
}

/** Of one build (`copyName`). The name without a version stays with the last one. */
function isVersionName(name: string): boolean {
  return /:shoal-[0-9a-f]{12}$/.test(name);
}
