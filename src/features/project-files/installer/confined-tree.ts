import fs from 'node:fs';
import { statsAt } from '../../host-paths/file-contents.js';

const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = fs.constants;

/** Reaches paths below a directory without following a symbolic link, even while a task replaces directories by links. */
export class ConfinedTree {
  constructor(private readonly root: string) {}

  /**
   * Calls `use` with a path through the open parent directory; `use` must not follow its last part. `createParent` makes a missing directory on the way.
   * Throws ENOTDIR if a link or a file is in the way.
   */
  at<T>(path: string, use: (path: string) => T, createParent?: (path: string) => void): T {
    const names = path.split('/');
    let directory = fs.openSync(this.root, O_RDONLY | O_DIRECTORY);
    try {
      for (const name of names.slice(0, -1)) {
        const inner = `/proc/self/fd/${directory}/${name}`;
        if (createParent && !statsAt(inner)) createParent(inner);
        const next = fs.openSync(inner, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
        fs.closeSync(directory);
        directory = next;
      }
      return use(`/proc/self/fd/${directory}/${names.at(-1)}`);
    } finally {
      fs.closeSync(directory);
    }
  }

  /** Undefined if something is missing or in the way. */
  tryAt<T>(path: string, use: (path: string) => T, createParent?: (path: string) => void): T | undefined {
    try {
      return this.at(path, use, createParent);
    } catch (error) {
      const obstacles = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENOTEMPTY', 'EEXIST'];
      if (obstacles.includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
      throw error;
    }
  }
}
