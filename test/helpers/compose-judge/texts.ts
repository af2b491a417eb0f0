// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import type { Dice } from './dice.js';

// Generates texts with variables, files of variables, and command lines.

/** The variables of the shell. `NO` is never set; the other names may be set by files. */
export const shellVariables = { SET: 'set', EMPTY: '', ODD: 'a $b "c" #d' };
export const variableNames = ['A', 'B', 'c_1', 'SET', 'EMPTY', 'ODD', 'NO'];

const literals = [
  'a',
  'b c',
  '#',
  ' #',
  '=',
  ':',
  '-',
  'é',
  '/',
  '.',
  '1',
  '$$',
  '$$A',
  '$ ',
  '$(x)',
  '$1',
  '$-',
  '{x}',
];

export function template(dice: Dice, depth = 0): string {
  const name = () => dice.one(...variableNames);
  const inner = () => (depth < 2 && dice.chance(70) ? template(dice, depth + 1) : '');
  const parts = [
    () => dice.one(...literals),
    () => dice.one(...literals),
    () => `$${name()}`,
    () => `\${${name()}}`,
    () => `\${${name()}${dice.one(':-', '-', ':+', '+')}${inner()}}`,
    () => `\${${dice.one('SET:?', 'EMPTY?')}${dice.one('', 'a-b', 'say $A')}}`,
  ];
  return dice.times(1, 3, () => dice.one(...parts)()).join('');
}

export function envFile(dice: Dice): string {
  const name = () => dice.one(...variableNames.slice(0, -1), 'd.e-f', 'ü');
  const pieces = (...more: string[]) =>
    dice.times(0, 3, () => (dice.chance(40) ? template(dice, 1) : dice.one(...more))).join('');
  const escapes = ['\\n', '\\t', '\\\\', '\\$A', '\\x', '\\0101', '\\"', "\\'"];
  const comment = () => dice.one('', '', '', ' # c', '#c', '  ', '\t# "c"');
  const values = [
    () => `${dice.one('', 'v', '#', '\\')}${pieces('x', '\t#', 'x"', "x'", ' ', ...escapes)}${comment()}`,
    () => `"${pieces("'", '\n', ' # ', ...escapes)}"${comment()}`,
    () => `'${pieces('"', '\n', ' # ', ...escapes)}'${comment()}`,
  ];
  const line = () => {
    if (dice.chance(20)) return dice.one('', '# comment', '  # A=1', name(), `export ${name()}`, 'A="a"b', 'A="a" B=b');
    const start = dice.one('', '', '', 'export ', '  ', '\texport  ');
    return `${start}${name()}${dice.one('=', '=', '=', ' = ', ': ', '= ')}${dice.one(...values)()}`;
  };
  const text = `${dice.times(1, 6, line).join('\n')}${dice.one('\n', '\nZ=no end')}`;
  return `${dice.chance(10) ? '\ufeff' : ''}${dice.chance(20) ? text.replaceAll('\n', '\r\n') : text}`;
}

export function rawEnvFile(dice: Dice): string {
  const lines = ['A="a" # b', "  B= 'b' ", 'c_1=$SET', 'SET', 'A', 'NO', '# comment', '', 'EMPTY=a=b\\n'];
  return `${dice.some(lines, 5).join(dice.one('\n', '\r\n'))}\n`;
}

export function commandLine(dice: Dice): string {
  const words = [
    'a',
    '--b=c',
    '"d e"',
    "'f g'",
    '""',
    "''",
    'h\\ i',
    '"j\\"k"',
    '"l\\m"',
    "'n\\o'",
    '\\n',
    '"\\t"',
    '#p',
  ];
  const shell = ['$$(q r)', '`s t`', '"$$(u "v")"', '&&', ';', 'w|x', '2>y', '"a && b"', '$SET', '\\\n', 'é\u00a0z'];
  const word = () => dice.one(...(dice.chance(80) ? words : shell));
  return dice.times(1, 5, () => `${word()}${dice.one(' ', ' ', '', '\n', '\t')}`).join('');
}
