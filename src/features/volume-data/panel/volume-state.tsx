import { useEffect, useState } from 'preact/hooks';
import { requestJSON } from '../../../dashboard/data/api.js';
import { usePolled } from '../../../dashboard/data/polled.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type {
  VolumeBackupInfo,
  VolumeCopyDetails,
  VolumeDetails,
  VolumeList,
  VolumeMove,
} from '../../../model/types.js';
import { hasEnded } from '../move-words.js';

export type ShownVolume = ApiType<VolumeDetails>;
export type ShownMove = ApiType<VolumeMove>;
export type ShownCopy = ApiType<VolumeCopyDetails>;
export type ShownBackup = ApiType<VolumeBackupInfo>;
type ShownList = ApiType<VolumeList>;
type VolumeAnswer = Required<Omit<VolumeState, 'failure'>>;

export interface VolumeState {
  /** Undefined until the first answer. */
  volumes?: readonly ShownVolume[];
  moves: readonly ShownMove[];
  backups: readonly ShownBackup[];
  /** Why it is outdated; '' if it is not. */
  failure: string;
}

/** Kept up to date while the page is shown, and asked at once when `revision` changes. It costs the nodes nothing. */
export function useVolumes(revision: number): VolumeState {
  const { answer, failure } = usePolled(askVolumes, isChanging, [revision]);
  return { ...(answer ?? { moves: [], backups: [] }), failure };
}

async function askVolumes(signal: AbortSignal): Promise<VolumeAnswer> {
  const { Moves: moves } = await requestJSON<{ Moves: ShownMove[] }>('GET', '/shoal/volume-moves', { signal });
  const { Volumes: volumes = [] } = await requestJSON<ShownList>('GET', '/shoal/volumes', { signal });
  const { Backups: backups } = await requestJSON<{ Backups: ShownBackup[] }>('GET', '/shoal/volume-backups', {
    signal,
  });
  return { volumes, moves, backups };
}

const isChanging = ({ volumes, moves, backups }: VolumeAnswer) =>
  !moves.every(hasEnded) || backups.some(({ Run }) => Run) || volumes.some(({ Copy }) => Copy?.IsDiscarded);

/** What only engines know, by id of a volume. They read all folders for it, so they are asked only when `key` changes. */
export function useUsage(key: string | undefined): { measured: Map<string, ShownVolume>; warnings: string[] } {
  const [list, setList] = useState<ShownList>({});
  useEffect(() => {
    if (key === undefined) return undefined;
    const closed = new AbortController();
    requestJSON<ShownList>('GET', '/shoal/volumes?usage=true', { signal: closed.signal }).then(
      setList,
      (error: Error) => {
        if (!closed.signal.aborted) setList({ Warnings: [`Sizes are not known: ${error.message}`] });
      },
    );
    return () => closed.abort();
  }, [key]);
  return { measured: new Map(list.Volumes?.map((one) => [one.ID ?? '', one])), warnings: list.Warnings ?? [] };
}
