// What Shoal notes in the tags of a snapshot: `shoal`, `dump`, `stack=NAME`, and for each volume `volume=NAME` and `room=NAME:BYTES`.
import { unescape as decode } from 'node:querystring';
import type { BackupSnapshot } from '../../../../model/types.js';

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
  summary?: { total_bytes_processed?: number };
}

/** `rooms`: by volume, the bytes that it takes on a disk. restic knows only the lengths of files, which include their holes. */
export function tagsOf(stack: string, isDump: boolean, rooms: ReadonlyMap<string, number>): string[] {
  return [
    ownTag,
    ...(isDump ? ['dump'] : []),
    ...(stack === '' ? [] : [`stack=${encodeURIComponent(stack)}`]),
    ...[...rooms].flatMap(([volume, bytes]) => [`volume=${volume}`, `room=${volume}:${Math.ceil(bytes)}`]),
  ];
}

const valuesOf = ({ tags = [] }: ResticSnapshot, prefix: string) =>
  tags.filter((tag) => tag.startsWith(prefix)).map((tag) => tag.slice(prefix.length, text_max));

export const roomOf = (snapshot: ResticSnapshot, volume: string): number =>
  Number(valuesOf(snapshot, `room=${volume}:`)[0]) || 0;

export function describeSnapshot(snapshot: ResticSnapshot): BackupSnapshot {
  return {
    ID: snapshot.id,
    Time: new Date(snapshot.time).toISOString(),
    Series: (snapshot.hostname ?? '').slice(0, text_max),
    Volumes: valuesOf(snapshot, 'volume=').slice(0, volumes_max),
    Size: snapshot.summary?.total_bytes_processed ?? 0,
    IsDump: snapshot.tags?.includes('dump') ?? false,
    Stack: decode(valuesOf(snapshot, 'stack=')[0] ?? ''),
  };
}
