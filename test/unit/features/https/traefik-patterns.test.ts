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

  it("is taken only in a size that a proxy's engine takes, whichever Node it has", () => {
    const counts = ['', '+', '*?', '{4}', '{15,}', '{16,}', '{16}', '{2,17}', '{400}'];
    const patterns = counts.flatMap((inner) =>
      counts.flatMap((outer) => [`(a${inner}b)${outer}`, `(?:[+]${inner}|\\+)${outer}`, `(((a${inner})+)+?c)${outer}`]),
    );
    const taken = ['a'.repeat(2048), '(ab){16}', '[a-z]{2,300}', '((a{4})+)+', '(?:a{16}b){16}'];
    const refused = ['a'.repeat(2049), '(ab){17}', '[a-z]{1000}', '((a+)+){5}'];
    for (const go of [...taken, ...refused]) assert.equal(patternOf(go) !== undefined, taken.includes(go), go);
    for (const go of [...patterns, ...taken].filter(patternOf)) assert.ok(linearPattern(go), go);
  });

  it('is refused where it would not', () => {
    for (const go of ['a(?i)b', '\\pL', '(?=a)', '(a)\\1', '\\Qa\\E', '[[:punct:]]', '('])
      assert.equal(patternOf(go), undefined, go);
  });
});
