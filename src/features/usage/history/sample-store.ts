import { type Figure, roundFigure } from '../figure.js';
import { serviceSeries, type UsageHistory } from './responses.js';

export const historyLimits = {
  retention_ms: 24 * 3_600_000,
  samples_bytes: 8_000_000,
  /** Services and nodes together. */
  objects: 20_000,
};

const width = serviceSeries.length;
/** 500: the sample and its typed arrays as objects. */
const bytesOfSample = (objects: number) => 500 + objects * (width + 1) * 4;

/** The figures of all objects over one span of wall time. */
interface Sample {
  from_ms: number;
  to_ms: number;
  keys: Uint32Array;
  /** `width` for each key. NaN is unknown, and the sign marks a partial value. */
  values: Float32Array;
}

/** The shortest time between samples of so many objects at which a whole day fits. */
export function shortestStep_ms(objects: number): number {
  const sample_bytes = bytesOfSample(Math.min(objects, historyLimits.objects));
  return historyLimits.retention_ms / (historyLimits.samples_bytes / sample_bytes - 1);
}

/** The samples of the last day, within `historyLimits`. */
export class SampleStore {
  private readonly samples: Sample[] = [];
  /** Of the objects in the last sample: a number takes less room than an ID. */
  private keys = new Map<string, number>();
  private nextKey = 0;
  size_bytes = 0;

  /** Whether the object has no history because there are too many. */
  isLeftOut(id: string): boolean {
    return this.keys.size === historyLimits.objects && !this.keys.has(id);
  }

  /** `rows`: every object that exists, with its figures in the order of its series. */
  add(from_ms: number, to_ms: number, rows: readonly (readonly [string, readonly (Figure | undefined)[]])[]): void {
    const kept = rows.slice(0, historyLimits.objects);
    this.keys = new Map(kept.map(([id]) => [id, this.keys.get(id) ?? this.nextKey++]));
    const values = new Float32Array(kept.length * width);
    for (const [row, [, figures]] of kept.entries()) {
      const encoded = figures.map((figure) => (figure?.value ?? Number.NaN) * (figure?.isPartial ? -1 : 1));
      values.set(encoded, row * width);
    }
    this.samples.push({ from_ms, to_ms, keys: Uint32Array.from(this.keys.values()), values });
    this.size_bytes += bytesOfSample(kept.length);
    while (
      this.size_bytes > historyLimits.samples_bytes ||
      this.samples[0]!.to_ms <= to_ms - historyLimits.retention_ms
    )
      this.size_bytes -= bytesOfSample(this.samples.shift()!.keys.length);
  }

  /** The object's samples in even steps. They may have been taken at other intervals. */
  read<Name extends string>(
    id: string,
    names: readonly Name[],
    step_ms: number,
    now_ms: number,
  ): Omit<UsageHistory<Name>, 'Warnings'> {
    const key = this.keys.get(id) ?? -1;
    const oldest_ms = now_ms - historyLimits.retention_ms;
    const own = this.samples.flatMap(({ from_ms, to_ms, keys, values }) => {
      const row = to_ms > oldest_ms && to_ms <= now_ms ? keys.indexOf(key) : -1;
      return row < 0 ? [] : [{ from_ms, to_ms, values: values.subarray(row * width) }];
    });
    const start_ms = own.reduce((first, { from_ms }) => Math.min(first, from_ms), now_ms);
    const stepAt = (time_ms: number) => Math.round((time_ms - start_ms) / step_ms);
    const steps = Array.from({ length: Math.floor((now_ms - start_ms) / step_ms) }, (): typeof own => []);
    for (const sample of own) {
      const first = stepAt(sample.from_ms);
      const end = Math.max(first + 1, stepAt(sample.to_ms));
      while (steps.length < end) steps.push([]);
      for (const step of steps.slice(first, end)) step.push(sample);
    }
    const columns = names.map((_, column) => steps.map((samples) => average(samples, column)));
    const byName = <T>(convert: (figures: Figure[]) => T) =>
      Object.fromEntries(names.map((name, at) => [name, convert(columns[at]!)])) as Record<Name, T>;
    return {
      StepSeconds: step_ms / 1000,
      Times: steps.map((_, at) => Math.round((start_ms + at * step_ms) / 1000)),
      Series: byName((figures) => figures.map(({ value }) => value)),
      Partial: byName((figures) => figures.flatMap(({ isPartial }, at) => (isPartial ? at : []))),
    };
  }
}

/** Of the known values, weighted by time. */
function average(samples: readonly Omit<Sample, 'keys'>[], column: number): Figure {
  let [sum, known_ms, isPartial] = [0, 0, false];
  for (const { from_ms, to_ms, values } of samples) {
    const value = values[column]!;
    if (Number.isNaN(value)) continue;
    sum += Math.abs(value) * (to_ms - from_ms);
    known_ms += to_ms - from_ms;
    isPartial ||= value < 0 || Object.is(value, -0);
  }
  return { value: known_ms > 0 ? roundFigure(sum / known_ms) : null, isPartial };
}
