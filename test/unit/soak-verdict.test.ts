import assert from 'node:assert/strict';
import type { Rule } from '../../bench/soak/quantities.js';
import { type Entry, judge } from '../../bench/soak/verdict.js';

type Series = (minute: number) => number | undefined;

/** A run with one series for each host. */
function samplesOf(hosts: Series[], checkpoints = 40): Entry[] {
  return Array.from({ length: checkpoints }, (_, minute) =>
    hosts.map((series, at) => {
      const use = series(minute);
      return { minute, host: `node${at + 1}`, values: { ...(use !== undefined && { use }) } };
    }),
  ).flat();
}

const failuresOf = (use: Rule, ...hosts: Series[]) => judge(samplesOf(hosts), { use }).failures;
const level = () => 100;
const rising = (minute: number) => minute;
const sawtooth = (minute: number) => 100 + 20 * (minute % 5);

describe('the verdict of the soak test', () => {
  const healthy: Record<string, Series> = {
    'stays level': level,
    'rises only during warm-up': (minute) => Math.min(minute, 10),
    'rises and falls with garbage collection': sawtooth,
    'has a peak at the end': (minute) => (minute > 36 ? 900 : 100),
    'has one low sample after warm-up': (minute) => (minute === 12 ? 0 : 100),
  };
  for (const [name, series] of Object.entries(healthy))
    it(`passes a quantity that ${name}`, () => assert.deepEqual(failuresOf({ tolerance: 0 }, series), []));

  const leaking: Record<string, Series> = {
    'rises steadily': rising,
    'rises by one, and stays there': (minute) => (minute > 25 ? 7 : 6),
    'rises slowly below a large sawtooth': (minute) => sawtooth(minute) + minute / 4,
    'rises below its peak during warm-up': (minute) => (minute < 10 ? 900 : minute),
  };
  for (const [name, series] of Object.entries(leaking))
    it(`fails the host on which a quantity ${name}`, () =>
      assert.match(failuresOf({ tolerance: 0 }, level, series).join('\n'), /^node2: use: grew from .*$/));

  it('allows growth up to the tolerance', () => {
    assert.deepEqual(failuresOf({ tolerance: 20 }, rising), []);
    assert.deepEqual(failuresOf({ tolerance: 19 }, rising), ['node1: use: grew from 12 to 32; the tolerance is 19']);
  });

  it('lets a bounded store grow, but fails a single sample above the bound, even during warm-up', () => {
    const failures = failuresOf({ bound: 39 }, rising, (minute) => (minute === 1 ? 40 : 0));
    assert.deepEqual(failures, ['node2: use: reached 40; the bound is 39']);
  });

  it('requires an event after the first checkpoint, on one host or on all', () => {
    assert.deepEqual(failuresOf({ happens: 'somewhere' }, level), ['node1: use: none happened']);
    assert.deepEqual(failuresOf({ happens: 'somewhere' }, rising, level), []);
    assert.deepEqual(failuresOf({ happens: 'everywhere' }, rising, level), ['node2: use: none happened']);
  });

  it('fails a quantity that could not be measured', () => {
    for (const rule of [{ tolerance: 99 }, { bound: 99 }, { happens: 'somewhere' }] as const) {
      const failures = failuresOf(rule, rising, (minute) => (minute === 20 ? undefined : minute));
      assert.deepEqual(failures, ['node2: use: could not be measured']);
    }
  });

  it('fails a run with a failed step', () => {
    const steps = [
      { minute: 1, step: 'exec' },
      { minute: 2, step: 'release', error: 'no leader' },
    ];
    assert.deepEqual(judge([...steps, ...samplesOf([level])], {}).failures, ['minute 2: release: no leader']);
  });

  it('fails a run that is too short to show growth', () => {
    for (const checkpoints of [0, 15]) {
      const { failures } = judge(samplesOf([level, level], checkpoints), { use: { tolerance: 0 } });
      assert.deepEqual(failures, ['the run is too short: levels need 16 checkpoints']);
    }
  });
});
