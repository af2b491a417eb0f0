import type { Rule } from './quantities.js';

export interface Sample {
  minute: number;
  host: string;
  values: Record<string, number>;
}

export interface StepResult {
  minute: number;
  step: string;
  error?: string;
}

/** A line of the samples file. */
export type Entry = Sample | StepResult;

export interface Verdict {
  hosts: string[];
  /** The name of each quantity, and its figures on each host. */
  rows: string[][];
  failures: string[];
}

/** With fewer, a level would be the lowest sample, which may be an outlier. */
const windowSamples_min = 4;
const noEvent = 'none happened';

/** The lower quartile. Garbage and whatever waits to expire come and go above it; only a leak raises it. */
const levelOf = (samples: number[]) => samples.toSorted((a, b) => a - b)[Math.floor(samples.length / 4)]!;

/** The first quarter of the checkpoints is warm-up. The level of the last quarter is compared with that of the second. */
export function judge(entries: readonly Entry[], rules: Readonly<Record<string, Rule>>): Verdict {
  const samples = entries.filter((entry) => 'host' in entry);
  const hosts = [...new Set(samples.map(({ host }) => host))];
  const failures = entries.flatMap((entry) =>
    'step' in entry && entry.error !== undefined ? [`minute ${entry.minute}: ${entry.step}: ${entry.error}`] : [],
  );
  if (hosts.length === 0 || samples.length < hosts.length * 4 * windowSamples_min)
    failures.push(`the run is too short: levels need ${4 * windowSamples_min} checkpoints`);
  const rows = Object.entries(rules).map(([name, rule]) => {
    const findings = hosts.map((host) => {
      const series = samples.filter((sample) => sample.host === host).map(({ values }) => values[name]);
      return { host, ...judgeSeries(series, rule) };
    });
    const isExcused = 'happens' in rule && rule.happens === 'somewhere' && findings.some(({ failure }) => !failure);
    for (const { host, failure } of findings)
      if (failure && !(isExcused && failure === noEvent)) failures.push(`${host}: ${name}: ${failure}`);
    return [name, ...findings.map(({ figures }) => figures)];
  });
  return { hosts, rows, failures };
}

function judgeSeries(series: (number | undefined)[], rule: Rule): { figures: string; failure: string | false } {
  if (!series.every((value) => value !== undefined)) return { figures: '?', failure: 'could not be measured' };
  if ('happens' in rule) {
    const count = series.at(-1)! - series[0]!;
    return { figures: String(count), failure: count <= 0 && noEvent };
  }
  if ('bound' in rule) {
    const peak = Math.max(...series);
    return {
      figures: `${peak} of ${rule.bound}`,
      failure: peak > rule.bound && `reached ${peak}; the bound is ${rule.bound}`,
    };
  }
  const quarter = Math.floor(series.length / 4);
  if (quarter < windowSamples_min) return { figures: String(series.at(-1)), failure: false };
  const [before, after] = [levelOf(series.slice(quarter, 2 * quarter)), levelOf(series.slice(-quarter))];
  return {
    figures: `${before} -> ${after}`,
    failure: after > before + rule.tolerance && `grew from ${before} to ${after}; the tolerance is ${rule.tolerance}`,
  };
}
