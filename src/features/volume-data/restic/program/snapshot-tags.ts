// What Shoal notes in the tags of a snapshot: `shoal`, `dump`, `token`, `stack=NAME`, `suspect=REASON`, `errors=MESSAGES`, and for each volume `volume=NAME`,
// `room=NAME:BYTES`, `size=NAME:BYTES` and `history=NAME:TIME`. A cluster state has `image=NAME` for each image that it needs,
// and an image has `image=ID`. `direct=NAME` and `exclude=NAME/PATH` say how files were saved; replaced data has `path=PATH` and `restore=ID`.

import { unescape as decode } from 'node:querystring';
import type { BackupSnapshot } from '../../../../model/types.js';
import type { VolumeSize } from '../../copier/volume-size.js';
import type { TaskOf } from '../job.js';

export const ownTag = 'shoal';
/** A list of them goes into Raft's log, whoever has written the repository. */
const [text_max, volumes_max] = [1024, 64];

/** As `restic snapshots --json` has it. */
export interface ResticSnapshot {
  id: string;
  time: string;
  hostname?: string;
  paths: string[];
  tags?: string[];
  /** The ID of the snapshot that it was rewritten from. */
  original?: string;
  summary?: { total_bytes_processed?: number };
}

/** `sizes`: of each volume, or of the dump. `room` is what it takes on a disk: restic knows only the lengths of files, which include their holes. */
export function tagsOf(task: TaskOf<'save'>, sizes: readonly VolumeSize[], errors: string): string[] {
  const { stack, isDump, volumes, histories = {}, images = [], direct = [], excluded = [] } = task;
  const roomAt = (at: number) => Math.ceil(sizes[isDump ? 0 : at]!.room_bytes);
  return [
    ownTag,
    ...(isDump ? ['dump'] : volumes.map((volume, at) => `size=${volume}:${sizes[at]!.length_bytes}`)),
    ...(task.isByStackToken ? ['token'] : []),
    ...textTag('stack', stack),
    ...textTag('errors', errors),
    ...direct.map((name) => `direct=${name}`),
    ...excluded.flatMap((path) => textTag('exclude', path)),
    ...images.map((name) => `image=${name}`),
    ...volumes.flatMap((volume, at) => [`volume=${volume}`, `room=${volume}:${roomAt(at)}`]),
    ...Object.entries(histories).map(([volume, history]) => `history=${volume}:${history}`),
  ];
}

/** The buffer replaces half a surrogate pair, which a cut may have left. */
export const textTag = (name: string, text: string): string[] =>
  text === '' ? [] : [`${name}=${encodeURIComponent(Buffer.from(text).toString())}`];

const valuesOf = ({ tags = [] }: ResticSnapshot, prefix: string, length_max = text_max) =>
  tags.filter((tag) => tag.startsWith(prefix)).map((tag) => tag.slice(prefix.length, length_max));

/** Enough for the longest path, with every byte encoded. */
const pathTag_max = 13_000;
const pathsOf = (snapshot: ResticSnapshot, name: string) =>
  valuesOf(snapshot, `${name}=`, pathTag_max).map((text) => decode(text));

/** All of them, unlike in its description. */
export const excludedFrom = (snapshot: ResticSnapshot): string[] => pathsOf(snapshot, 'exclude');

export const roomOf = (snapshot: ResticSnapshot, volume: string): number =>
  Number(valuesOf(snapshot, `room=${volume}:`)[0]) || 0;

export function describeSnapshot(snapshot: ResticSnapshot): BackupSnapshot {
  const textOf = (name: string) => decode(valuesOf(snapshot, `${name}=`)[0] ?? '').replace(/\p{Cc}+/gu, ' ');
  const Volumes = valuesOf(snapshot, 'volume=').slice(0, volumes_max);
  const byVolume = <Value>(name: string, parse: (text: string) => Value): Record<string, Value> =>
    Object.fromEntries(
      Volumes.flatMap((one) => valuesOf(snapshot, `${name}=${one}:`).map((text) => [one, parse(text)])),
    );
  // A snapshot without sizes was not judged.
  const isUnjudgedEmpty = snapshot.summary?.total_bytes_processed === 0 && textOf('size') === '';
  return {
    ID: snapshot.id,
    Time: new Date(snapshot.time).toISOString(),
    Series: (snapshot.hostname ?? '').slice(0, text_max),
    Volumes,
    Size: snapshot.summary?.total_bytes_processed ?? 0,
    IsDump: snapshot.tags?.includes('dump') ?? false,
    ...(snapshot.tags?.includes('token') && { IsByStackToken: true }),
    Stack: textOf('stack'),
    Histories: byVolume('history', String),
    Sizes: byVolume('size', (text) => (/^\d{1,15}$/.test(text) ? Number(text) : 0)),
    Suspicion: isUnjudgedEmpty ? 'it is empty' : textOf('suspect'),
    DumpErrors: textOf('errors'),
    Images: valuesOf(snapshot, 'image='),
    Direct: Volumes.filter((name) => snapshot.tags?.includes(`direct=${name}`)),
    Excluded: excludedFrom(snapshot)
      .slice(0, volumes_max)
      .map((path) => path.slice(0, text_max)),
    Path: pathsOf(snapshot, 'path')[0] ?? '',
  };
}
