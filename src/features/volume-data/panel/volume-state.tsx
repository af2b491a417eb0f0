import { useEffect, useState } from 'preact/hooks';
import { requestJSON } from '../../../dashboard/data/api.js';
import { sleepUnlessAborted } from '../../../dashboard/data/json-lines.js';
import { whileShown } from '../../../dashboard/data/page-visibility.js';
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

const idle_ms = 5_000;
const moving_ms = 1_000;

export interface VolumeState {
  /** Undefined until the first answer. */
  volumes?: readonly ShownVolume[];
  moves: readonly ShownMove[];
  backups: readonly ShownBackup[];
  /** Why it is outdated; '' if it is not. */
  failure: string;
}

/** Asks again and again while the page is shown, and at once when `revision` changes. It costs the nodes nothing. */
export function useVolumes(revision: number): VolumeState {
  const [state, setState] = useState<VolumeState>({ moves: [], backups: [], failure: '' });
  useEffect(() => {
    const closed = new AbortController();
    void whileShown(closed.signal, async (signal) => {
      while (!signal.aborted) {
        let delay_ms = idle_ms;
        try {
          const { Moves: moves } = await requestJSON<{ Moves: ShownMove[] }>('GET', '/shoal/volume-moves', { signal });
          const { Volumes: volumes = [] } = await requestJSON<ShownList>('GET', '/shoal/volumes', { signal });
          const { Backups: backups } = await requestJSON<{ Backups: ShownBackup[] }>('GET', '/shoal/volume-backups', {
            signal,
          });
          setState({ volumes, moves, backups, failure: '' });
          if (!moves.every(hasEnded) || backups.some(({ Run }) => Run) || volumes.some(({ Copy }) => Copy?.IsDiscarded))
            delay_ms = moving_ms;
        } catch (error) {
          if (signal.aborted) return;
          setState((last) => ({ ...last, failure: (error as Error).message }));
        }
        await sleepUnlessAborted(delay_ms, signal);
      }
    });
    return () => closed.abort();
  }, [revision]);
  return state;
}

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
