import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import {
  newerVersions,
  newerWithOtherSuffix,
  versionSeriesOf,
  whyNoVersions,
} from '../../../../src/features/image-updates/versions.js';
import { scaled } from '../../../helpers/seeds.js';

const steps = fc.constantFrom('patch' as const, 'minor' as const);
const versions = fc.record({
  prefix: fc.constantFrom('', '', 'v', 'amd64-', 'release_v'),
  numbers: fc.array(fc.constantFrom(1, 1, 2, 9, 10), { minLength: 2, maxLength: 4 }),
  suffix: fc.constantFrom('', '', '-alpine', '-alpine3.20', '-rc1', '.Final'),
});
type Version = typeof versions extends fc.Arbitrary<infer T> ? T : never;
const tagOf = ({ prefix, numbers, suffix }: Version) => `${prefix}${numbers.join('.')}${suffix}`;
const rank = ({ numbers }: Version) => numbers.reduce((sum, number) => sum * 100 + number, 0);

describe('newer versions of a tag', () => {
  const tags = '1 1.2 1.3 1.2.2 1.2.3 1.2.4 1.2.10 1.3.0 2.0.0 v1.2.5 1.2.5-alpine 1.2.11-rc1 1.2.3.1 latest'.split(
    ' ',
  );
  const cases = [
    ['1.2.3', 'patch', ['1.2.10', '1.2.4']],
    ['1.2.3', 'minor', ['1.3.0', '1.2.10', '1.2.4']],
    ['1.2', 'minor', ['1.3']],
    ['v1.2.3', 'minor', ['v1.2.5']],
    ['1.2.3-alpine', 'patch', ['1.2.5-alpine']],
    ['2.0.0', 'minor', []],
  ] as const;
  for (const [present, step, expected] of cases) {
    it(`are [${expected}] for ${present} by ${step}`, () => {
      assert.deepEqual(newerVersions(present, step, tags), expected);
    });
  }

  for (const [present, newer, others] of [
    ['16.4.0-debian-12-r5', '16.4.1-debian-12-r0 16.4.0-debian-12-r10', '16.4.0-debian-12-r4 16.4.2-debian-13-r0'],
    ['21.0.4_7-jre', '21.0.5_11-jre 21.0.5_9-jre', '21.0.5_11-jdk'],
    ['1.41.3.9314-a0bfb8370', '1.41.4.9463-630c9f557', '1.41.3.9314-fffb83701 1.41.4.9463-630c9f557-armhf'],
    ['1.2.3-gabc1234', '1.2.4-g1234567', '1.2.5'],
    ['1.2.3-bookworm-20240904-slim', '1.2.4-bookworm-20241016-slim', '1.2.4-trixie-20241016-slim'],
    ['1.2.3-build.9', '1.2.3-build.10', '1.2.4-rc1-build.11'],
  ] as const) {
    it(`include other builds, but no other variants, for ${present}`, () => {
      assert.equal(newerVersions(present, 'patch', `${others} ${newer}`.split(' ').reverse()).join(' '), newer);
    });
  }

  it('are only named if a number in their suffix differs that may be a variant', () => {
    for (const [own, other] of [
      ['-alpine3.20', '-alpine3.21'],
      ['-jdk17', '-jdk21'],
      ['-1', '-2'],
      ['-k3s1', '-k3s2'],
    ]) {
      const [present, unrelated] = [`1.2.3${own}`, [`1.2.2${other}`, `1.3.0${other}`, '1.2.9-slim', 'latest']];
      const all = [`1.2.5${other}`, `1.2.4${other}`, ...unrelated];
      assert.deepEqual(newerVersions(present, 'patch', all), []);
      assert.equal(newerWithOtherSuffix(present, 'patch', all), `1.2.5${other}`);
      assert.equal(newerWithOtherSuffix(present, 'patch', unrelated), undefined);
      assert.equal(newerWithOtherSuffix(present, 'patch', [`1.2.3${other}`]), `1.2.3${other}`);
      assert.equal(newerWithOtherSuffix(`1.2.3${other}`, 'patch', [present]), undefined);
    }
  });

  it('are those that differ only by higher numbers after the kept ones, the newest first', async () => {
    const property = fc.property(
      versions,
      steps,
      fc.array(versions, { minLength: 200, maxLength: 300 }),
      (own, step, all) => {
        const kept = step === 'patch' ? 2 : 1;
        const shape = ({ prefix, numbers, suffix }: Version) =>
          [prefix, numbers.slice(0, kept), numbers.length, suffix].join('|');
        const newer = all.filter((one) => shape(one) === shape(own) && rank(one) > rank(own) && one.suffix !== '-rc1');
        const expected = new Set(newer.sort((a, b) => rank(b) - rank(a)).map(tagOf));
        assert.deepEqual(newerVersions(tagOf(own), step, all.map(tagOf)), [...expected]);
      },
    );
    await fc.assert(property, { numRuns: scaled(150) });
  });

  it('never lead back, whatever the tags', async () => {
    const anyTag = fc.stringMatching(/^v?[01]\.[01](\.[0-2]{1,2})?(-a|b1)?$/);
    await fc.assert(
      fc.property(fc.array(anyTag, { minLength: 20 }), steps, ([own = '', ...all], step) => {
        for (const newer of newerVersions(own, step, all)) {
          assert.deepEqual(newerVersions(newer, step, [own, newer]), []);
          assert.equal(versionSeriesOf(newer, step), versionSeriesOf(own, step));
        }
      }),
    );
  });

  it('are compared exactly, also beyond the precision of floating point', () => {
    assert.deepEqual(newerVersions('1.0.9007199254740992', 'patch', ['1.0.9007199254740993']), [
      '1.0.9007199254740993',
    ]);
  });

  it('do not exist for a tag exactly if there is a reason that says what to write', async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.string(), versions.map(tagOf)), steps, (tag, step) => {
        assert.equal(versionSeriesOf(tag, step) === undefined, whyNoVersions(tag, step) !== undefined);
      }),
    );
    assert.match(whyNoVersions('latest', 'minor')!, /not a version .* follow its digest/);
    assert.match(whyNoVersions('16.4-alpine', 'patch')!, /no patch number.*minor versions or its digest/);
    assert.match(whyNoVersions('16-alpine3.20', 'minor')!, /no minor number/);
    assert.match(whyNoVersions('4.0.9-ls250', 'patch')!, /without "-ls250"/);
    for (const tag of ['1.2.3-rc1', '3.13.0a4', '3.13.0b1-slim', '1.2.3-beta.2', '7.0.0-M1', '1.2.3-SNAPSHOT'])
      assert.match(whyNoVersions(tag, 'patch')!, /pre-release/);
    for (const tag of ['1.2.3-arm64', '1.2.3-devel', '1.2.3-bookworm', '1.2.3-apache', '1.2.3-debian-12-r4'])
      assert.equal(whyNoVersions(tag, 'patch'), undefined);
  });
});
