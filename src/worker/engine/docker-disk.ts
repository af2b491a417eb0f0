import type Docker from 'dockerode';
import { SerialQueue } from '../../model/async/serial-queue.js';
import type { BuildCacheRecord, EngineDisk, EngineSizes, ImageStep } from '../images/engine-disk.js';
import { dialEngine } from './dial-engine.js';
import { type EngineRequests, ignoreStatuses } from './engine-requests.js';
import type { ImageContent } from './image-key.js';

/** The engine walks through every volume. */
const timeout_ms = 300_000;
/** API 1.52 has changed the response of /system/df. */
const minor_max = 47;
const recordsPerRequest = 50;

interface ListedCacheRecord {
  ID: string;
  Parent?: string;
  Parents?: string[] | null;
  /** So in engines 23 to 28. */
  ' Parents'?: string[] | null;
  Size: number;
  Shared: boolean;
  InUse: boolean;
  CreatedAt: string;
  LastUsedAt?: string | null;
}

interface SystemDf {
  LayersSize?: number;
  Containers?: { SizeRw?: number }[] | null;
  Volumes?: { UsageData?: { Size?: number } | null }[] | null;
  BuildCache?: ListedCacheRecord[] | null;
}

export class DockerDisk implements EngineDisk {
  /** Engines before 23.0 refuse a second measurement at the same time. */
  private readonly measurements = new SerialQueue();

  constructor(
    private readonly modem: Docker['modem'],
    private readonly requests: EngineRequests,
    private readonly apiVersion: () => Promise<string>,
  ) {}

  async measure(only?: string): Promise<EngineSizes> {
    const minor = Math.min(minor_max, Number((await this.apiVersion()).split('.')[1]));
    const path = `/v1.${minor}/system/df${only ? `?type=${only}&` : ''}`;
    const { LayersSize, Containers, Volumes, BuildCache } = await this.measurements.run(() =>
      this.call<SystemDf>(path),
    );
    return {
      images_bytes: LayersSize ?? 0,
      containers_bytes: (Containers ?? []).reduce((sum, { SizeRw = 0 }) => sum + Math.max(0, SizeRw), 0),
      // -1: the volume of a plugin, or a mount of another file system
      volumes_bytes: (Volumes ?? []).reduce((sum, { UsageData }) => sum + Math.max(0, UsageData?.Size ?? 0), 0),
      buildCache: (BuildCache ?? []).map(parseCacheRecord),
    };
  }

  async listUsedImages(): Promise<Set<string>> {
    return new Set((await this.call<Docker.ContainerInfo[]>('/containers/json?all=1&')).map(({ ImageID }) => ImageID));
  }

  async layersOf(id: string): Promise<string[]> {
    return (await this.call<ImageContent>(`/images/${id}/json`).catch(ignoreStatuses(404, 500)))?.RootFS?.Layers ?? [];
  }

  async historyOf(id: string): Promise<ImageStep[]> {
    type History = { CreatedBy: string; Size: number }[] | null;
    const steps = await this.call<History>(`/images/${id}/history`).catch(ignoreStatuses(404, 500)); // 500: it is damaged
    return (steps ?? []).map(({ CreatedBy, Size }) => ({ instruction: CreatedBy, size_bytes: Size })).reverse();
  }

  async removeBuildCache(ids: readonly string[]): Promise<string[]> {
    const removed: string[] = [];
    for (let at = 0; at < ids.length; at += recordsPerRequest) {
      const pattern = ids.slice(at, at + recordsPerRequest).join('|'); // the filter takes one value, a regular expression
      const query = new URLSearchParams({ all: '1', filters: JSON.stringify({ id: [pattern] }) });
      const { CachesDeleted } = await this.call<{ CachesDeleted?: string[] | null }>(`/build/prune?${query}&`, 'POST');
      removed.push(...(CachesDeleted ?? []));
    }
    return removed;
  }

  private call<T>(path: string, method = 'GET'): Promise<T> {
    return this.requests.run('a request about its disk', timeout_ms, (abortSignal) =>
      dialEngine<T>(this.modem, { path, method, abortSignal }),
    );
  }
}

function parseCacheRecord(record: ListedCacheRecord): BuildCacheRecord {
  return {
    id: record.ID,
    parents: record.Parents ?? record[' Parents'] ?? (record.Parent ? [record.Parent] : []),
    size_bytes: record.Shared ? 0 : record.Size,
    createdAt_ms: Date.parse(record.CreatedAt),
    usedAt_ms: Date.parse(record.LastUsedAt ?? record.CreatedAt),
    isInUse: record.InUse,
  };
}
