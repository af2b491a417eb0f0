import type { Clock } from '../../model/async/clock.js';
import { pause } from '../../model/async/pause.js';
import { messageOf } from '../../model/errors.js';
import { copierLabel } from '../../model/volume/copies.js';
import { currentLabels, labelNames } from '../../worker/container/labels.js';
import { type Connect, getJSON } from '../engine/engine-request.js';

// What only a node's engine knows of its volumes, as it changes too often to be replicated.

export interface EngineContainer {
  name: string;
  /** '' unless it has the label of a task. */
  taskID: string;
  volumes: readonly string[];
}

export interface EngineUsage {
  /** Stopped ones, too; undefined if the engine did not tell. */
  containers?: readonly EngineContainer[];
  /** By name; engines measure only the volumes in their own folder. */
  sizes?: ReadonlyMap<string, number>;
  /** Why one of them is missing. */
  failure?: string;
}

interface ListedContainer {
  Id?: string;
  Names?: string[] | null;
  Labels?: Record<string, string> | null;
  Mounts?: { Type?: string; Name?: string }[] | null;
}

interface DiskUsage {
  Volumes?: { Name?: string; UsageData?: { Size?: number } | null }[] | null;
}

/** Engines before 23.0 measure once at a time, and refuse everybody else meanwhile. */
const isBusy = /already running/;
const retryDelay_ms = 250;

/** Asks an engine, and resolves with what it has told by `end_ms` on the clock's monotonic time, or when `signal` is aborted. Never throws. */
export async function readEngineUsage(
  connect: Connect,
  clock: Clock,
  end_ms: number,
  signal: AbortSignal,
): Promise<EngineUsage> {
  const usage: EngineUsage = {};
  const done = new AbortController();
  const ended = AbortSignal.any([signal, done.signal]);
  const get = async <T>(path: string): Promise<T> => {
    while (!ended.aborted && clock.monotonic() < end_ms) {
      // A little longer than the caller waits, so that the reason is always the same.
      const { response, body } = await getJSON(connect, path, end_ms - clock.monotonic() + retryDelay_ms);
      if (response.statusCode === 200) return body as T;
      const { message = `status ${response.statusCode}` } = body as { message?: string };
      if (!isBusy.test(message)) throw new Error(message);
      await pause(clock, retryDelay_ms, ended);
    }
    throw new Error(tooSlow);
  };
  const ask = async () => {
    const containers = await get<ListedContainer[]>('/containers/json?all=true');
    usage.containers = containers.filter(({ Labels }) => Labels?.[copierLabel] === undefined).map(containerOf);
    usage.sizes = sizesOf(await get<DiskUsage>('/system/df?type=volume'));
    return undefined;
  };
  const timeout = pause(clock, Math.max(0, end_ms - clock.monotonic()), ended).then(() => tooSlow);
  const failure = await Promise.race([ask().catch(messageOf), timeout]);
  done.abort();
  return { ...usage, ...(failure !== undefined && { failure }) };
}

const tooSlow = 'its engine did not respond in time';

function containerOf({ Id = '', Names, Labels, Mounts }: ListedContainer): EngineContainer {
  // Names with a second slash are those of links.
  const name = Names?.find((one) => one.lastIndexOf('/') === 0)?.slice(1) ?? Id;
  const volumes = (Mounts ?? []).flatMap(({ Type, Name }) => (Type === 'volume' && Name) || []);
  return { name, taskID: currentLabels(Labels, Names)[labelNames.taskID] ?? '', volumes };
}

function sizesOf({ Volumes }: DiskUsage): ReadonlyMap<string, number> {
  const sizes = (Volumes ?? []).map(({ Name = '', UsageData }) => [Name, UsageData?.Size ?? -1] as const);
  return new Map(sizes.filter(([, size]) => Number.isSafeInteger(size) && size >= 0));
}
