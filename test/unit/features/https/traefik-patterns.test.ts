import assert from 'node:assert/strict';
import { linearPattern } from '../../../../src/features/https/proxy/routing/linear-pattern.js';
import { patternOf } from '../../../../src/features/https/traefik/patterns.js';

describe("a regular expression of Go's", () => {
  it('matches the same here', () => {
    const cases: [string, string, string][] = [
      ['(?i)^/a[b-d]\\.x$', '/AC.X', '/AE.X'],
      ['^(?i)[^a]b', 'cB', 'Ab'],
      ['\\A(?P<n>[[:digit:]]{2})\\z', '12', '12a'],
      ['^[]a]$', ']', 'b'],
    ];
    for (const [go, matched, other] of cases) {
      assert.deepEqual(
        [matched, other].map((text) => new RegExp(patternOf(go)!).test(text)),
        [true, false],
        go,
      );
    }
  });

  it("is refused just where a proxy's engine would refuse it for its size", () => {
    const counts = ['', '+', '*?', '{4}', '{15,}', '{16,}', '{16}', '{2,17}', '{400}'];
    const patterns = counts.flatMap((inner) =>
      counts.flatMap((outer) => [`(a${inner}b)${outer}`, `(?:[+]${inner}|\\+)${outer}`, `(((a${inner})+)+?c)${outer}`]),
    );
    for (const go of [...patterns, 'a'.repeat(2048), 'a'.repeat(2049)])
      assert.equal(patternOf(go) !== undefined, linearPattern(go) !== undefined, go);
  });

  it('is refused where it would not', () => {
    for (const go of ['a(?i)b', '\\pL', '(?=a)', '(a)\\1', '\\Qa\\E', '[[:punct:]]', '('])
      assert.equal(patternOf(go), undefined, go);
  });
});
