// Gives the data folders of volumes to other volumes, by renaming. A plan on disk names each folder by its inode, so that a repeated run sees
// what has moved already. A rename replaces only an empty folder, and nothing else here removes one: no run can lose data.
import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../../model/errors.js';

/** All names are those of the engine's volumes. */
export interface SwapRequest {
  /** Absent: it only looks. */
  swap?: Swap;
  /** The volumes of which the answer says whether they are empty. */
  look: readonly string[];
}

export interface Swap {
  /** `install` needs a complete copy. Each is done once for a copy. */
  kind: 'install' | 'set-aside';
  /** The state of that copy. */
  state: string;
  /** In this order. */
  moves: readonly { from: string; to: string }[];
  /** The copy that gets what the volumes had. */
  aside: { state: string; volumes: readonly string[] };
  /** The volumes of that copy may not exist. They are needed only if there is something to set aside. */
  lacksAside?: boolean;
  /** If host directories take part, which the caller copies: whether it has `saved` them to the copy `aside`, and then `filled` them. */
  directories?: 'untouched' | 'saved' | 'filled' | undefined;
  /** Why nothing may move now. It does not count if all has moved. */
  obstacle?: string | undefined;
}

/**
 * After a refusal nothing has changed, unless it `isHalfDone`: by an earlier run. `needs`: the request is to be repeated once the copy `aside`
 * exists, once the copy has applied its `journal`, or after the `save` or the `fill` of the directories.
 */
type Outcome =
  { hadData: boolean } | { refusal: string; isHalfDone?: true } | { needs: 'aside' | 'journal' | 'save' | 'fill' };
export type SwapAnswer = Outcome & { empty: string[] };

type Move = Swap['moves'][number] & { inode: string };

/** `aside`: the state of that copy. `hadData`: once it is done. */
type Plan = { moves: Move[]; aside: string; hadData?: boolean };

class Refusal extends Error {}

/** `root`: the engine's folder of volumes. */
export function swapFolders(root: string, { swap, look }: SwapRequest): SwapAnswer {
  const folders = new DataFolders(root);
  const empty = () => look.filter((volume) => folders.isEmpty(volume));
  try {
    return { ...(swap === undefined ? { hadData: false } : swapWithDirectories(folders, swap)), empty: empty() };
  } catch (error) {
    if (error instanceof Refusal) return { refusal: error.message, empty: empty() };
    throw error;
  }
}

/** Directories are saved before the plan is recorded, and filled after it is done. So one that is half filled is never saved over what it had. */
function swapWithDirectories(folders: DataFolders, swap: Swap): Outcome {
  const { kind, state, directories, obstacle } = swap;
  const outcome = swapOnce(folders, swap);
  if (kind !== 'install' || directories === undefined || !('hadData' in outcome)) return outcome;
  if (directories === 'filled') folders.write(state, 'filled', '');
  if (folders.read(state, 'filled') !== undefined) return outcome;
  return obstacle === undefined ? { needs: 'fill' } : { refusal: obstacle, isHalfDone: true };
}

function swapOnce(folders: DataFolders, swap: Swap): Outcome {
  const { kind, state, aside, obstacle } = swap;
  const recorded: Plan | undefined = JSON.parse(folders.read(state, `${kind}.json`) ?? 'null') ?? undefined;
  const isLeft = ({ from, inode }: Move) => folders.inode(from) === inode;
  // A plan of which nothing has happened binds nobody.
  const begun = recorded?.hadData === undefined && recorded?.moves.every(isLeft) ? undefined : recorded;
  if (begun !== undefined && begun.aside !== aside.state) throw new Refusal('the copy has been put in place before');
  if (begun?.hadData !== undefined) return { hadData: begun.hadData };

  const isAside = ({ to }: Swap['moves'][number]) => aside.volumes.includes(to);
  if (begun === undefined) {
    if (kind === 'install' && folders.read(state, 'complete') === undefined) {
      if (folders.read(state, 'applying') !== undefined) return { needs: 'journal' };
      throw new Refusal('the copy on this node is incomplete');
    }
    if (obstacle !== undefined && (swap.moves.length > 0 || swap.directories)) throw new Refusal(obstacle);
    if (swap.directories === 'untouched') return { needs: 'save' };
    if (swap.lacksAside && swap.moves.some((move) => isAside(move) && !folders.isEmpty(move.from)))
      return { needs: 'aside' };
  }
  const moves =
    begun?.moves ??
    plan(
      folders,
      swap.moves.filter((move) => !swap.lacksAside || !isAside(move)),
    );
  const left = moves.filter(isLeft);
  const lost = moves.find((move) => !left.includes(move) && !isAside(move) && folders.inode(move.to) !== move.inode);
  if (lost !== undefined)
    return { refusal: `the data for the volume ${lost.to} has disappeared from this node`, isHalfDone: true };
  if (left.length > 0 && obstacle !== undefined) return { refusal: obstacle, isHalfDone: true };
  if (swap.lacksAside && (moves.some(isAside) || swap.directories)) return { needs: 'aside' };
  const record = (more: Partial<Plan>) =>
    folders.write(state, `${kind}.json`, JSON.stringify({ moves, aside: aside.state, ...more }));
  if (begun === undefined) record({});
  for (const { from, to } of left) {
    try {
      folders.rename(from, to);
    } catch (error) {
      for (const move of [...moves].reverse())
        if (folders.inode(move.to) === move.inode) folders.rename(move.to, move.from);
      folders.settle(moves, state);
      folders.erase(state, `${kind}.json`);
      throw new Refusal(`the data of the volume ${from} cannot become that of ${to}: ${explain(error)}`);
    }
  }
  folders.settle(moves, state);
  const hadData = !swap.lacksAside && aside.volumes.some((volume) => !folders.isEmpty(volume));
  if (hadData) folders.write(aside.state, 'complete', '');
  record({ hadData });
  return { hadData };
}

function plan(folders: DataFolders, moves: Swap['moves']): Move[] {
  return moves.map((move) => {
    for (const volume of [move.from, move.to]) {
      if (folders.inode(volume) !== undefined) continue;
      throw new Refusal(
        `the data directory of the volume ${volume} is missing or a symbolic link, so it cannot be moved`,
      );
    }
    return { ...move, inode: folders.inode(move.from)! };
  });
}

function explain(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException;
  if (code === 'ENOTEMPTY' || code === 'EEXIST') return 'the target already has data';
  if (code !== 'EBUSY' && code !== 'EXDEV') return messageOf(error);
  return "one is a mount point or on another file system; only volumes in the engine's data directory can move";
}

class DataFolders {
  constructor(private readonly root: string) {}

  #path(volume: string, file = ''): string {
    return join(this.root, volume, '_data', file);
  }

  /** Undefined unless it is a real folder. */
  inode(volume: string): string | undefined {
    const look = (path: string) => fs.lstatSync(path, { bigint: true, throwIfNoEntry: false });
    const found = look(join(this.root, volume))?.isDirectory() ? look(this.#path(volume)) : undefined;
    return found?.isDirectory() ? String(found.ino) : undefined;
  }

  /** False where that cannot be seen. */
  isEmpty(volume: string): boolean {
    if (this.inode(volume) === undefined) return false;
    const folder = fs.opendirSync(this.#path(volume), { bufferSize: 1 });
    const first = folder.readSync();
    folder.closeSync();
    return first === null;
  }

  rename(from: string, to: string): void {
    fs.renameSync(this.#path(from), this.#path(to));
  }

  /** Gives the volumes that have no folder now an empty one, which belongs to the containers' root as that of `model` does, and flushes all. */
  settle(moves: readonly Move[], model: string): void {
    const { uid, gid } = fs.statSync(this.#path(model));
    for (const volume of new Set(moves.flatMap(({ from, to }) => [from, to]))) {
      if (!fs.existsSync(join(this.root, volume))) continue;
      if (this.inode(volume) === undefined) {
        fs.mkdirSync(this.#path(volume), 0o755);
        fs.chownSync(this.#path(volume), uid, gid);
      }
      flush(join(this.root, volume));
    }
    flush(this.root);
  }

  read(volume: string, file: string): string | undefined {
    const path = this.#path(volume, file);
    // A copier has written in this folder: what it has left must not lead elsewhere.
    return fs.lstatSync(path, { throwIfNoEntry: false })?.isFile() ? fs.readFileSync(path, 'utf8') : undefined;
  }

  write(volume: string, file: string, text: string): void {
    const draft = this.#path(volume, `${file}.new`);
    fs.rmSync(draft, { force: true });
    fs.writeFileSync(draft, text, { flag: 'wx', flush: true });
    fs.renameSync(draft, this.#path(volume, file));
    flush(this.#path(volume));
  }

  erase(volume: string, file: string): void {
    fs.rmSync(this.#path(volume, file));
    flush(this.#path(volume));
  }
}

function flush(folder: string): void {
  const descriptor = fs.openSync(folder, 'r');
  fs.fsyncSync(descriptor);
  fs.closeSync(descriptor);
}
