// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import { Dice } from '../compose-judge/dice.js';
import type { Files } from '../compose-judge/in-memory.js';
import { generateProject } from '../compose-judge/projects.js';
import { envFile, template } from '../compose-judge/texts.js';

/** What has a meaning in YAML, in variables, in env files, or in the short forms of values. */
const pieces = [
  ...' \n\t\r"\'\\#$:,-./=01a[]{}()`~?|>&*!%\u00a0',
  ...[
    '${A',
    '${A:-',
    '${A:-{}',
    '$(',
    '$A',
    'A="a" ',
    'export ',
    '&a ',
    '*a',
    '<<: ',
    '!reset ',
    '!override ',
    '---\n',
    '- ',
  ],
  ...['null', '__proto__', 'constructor', '!!set ', '!!binary ', '{{'],
];
/** Work that grows with the square of this takes many seconds. */
const repeated_characters = 100_000;

/** Removes, inserts or repeats a piece. */
function damage(dice: Dice, text: string): string {
  const at = dice.below(text.length + 1);
  const piece = dice.chance(60)
    ? dice.times(1, 2, () => dice.one(...pieces)).join('')
    : text.slice(at, at + 1 + dice.below(30));
  if (piece === '' || dice.chance(20)) return text.slice(0, at) + text.slice(at + piece.length);
  return text.slice(0, at) + piece.repeat(dice.chance(15) ? repeated_characters / piece.length : 1) + text.slice(at);
}

/** A generated project, value with variables, or env file, damaged in a few places. */
export function damagedProject(seed: number): Files {
  const dice = new Dice(seed);
  const damaged = (text: string) => dice.times(1, 2, () => 0).reduce((result) => damage(dice, result), text);
  const withValue = (value: string) => JSON.stringify({ services: { web: { image: 'i', labels: { a: value } } } });
  const kind = dice.one('project', 'project', 'value', 'env file');
  if (kind === 'value') return { 'compose.yml': withValue(damaged(template(dice))) };
  if (kind === 'env file') return { 'compose.yml': withValue('$A'), '.env': damaged(envFile(dice)) };
  const { files, composeFiles } = generateProject(seed);
  const text = composeFiles.map((file) => files[file]).join('---\n');
  return { ...files, 'compose.yml': damaged(text) };
}
