// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates

import type { Files } from '../compose-judge/in-memory.js';

const times = (count: number, make: (at: number) => string, separator = '\n') =>
  Array.from({ length: count }, (_, at) => make(at + 1)).join(separator);
const web = (keys: string) => `services:\n  web: {image: i, ${keys}}\n`;
const compose = (text: string): Files => ({ 'compose.yml': text });
const withEnvFile = (text: string): Files => ({ ...compose(web('tty: true')), '.env': text });
const inValue = (text: string) => compose(web(`environment: {A: "${text}"}`));
const manyKeys = (count: number, value = 'a') => `{${times(count, (at) => `K${at}: ${value}`, ', ')}}`;
const manyServices = (count: number, keys: (at: number) => string) =>
  `services:\n  s0: {image: i}\n${times(count, (at) => `  s${at}: {image: i, ${keys(at)}}`)}\n`;
const includeChain = (count: number, uses: number, last: string): Files => ({
  ...Object.fromEntries(
    Array.from({ length: count }, (_, at) => [`${at + 1}.yml`, `include: [${times(uses, () => `${at}.yml`, ', ')}]`]),
  ),
  '0.yml': last,
  ...compose(`include: [${count}.yml]`),
});

/** Projects that are large, or multiply what is written, with the refusal that is due. Those without one are read. */
export const shapes: Readonly<Record<string, readonly [() => Files, RegExp?]>> = {
  'merges of merges': [
    () => compose(`x-0: &a0 {k: v}\n${times(31, (at) => `x-${at}: &a${at} {<<: [*a${at - 1}, *a${at - 1}]}`)}`),
  ],
  'many aliases beside a tag': [() => compose(`x-a: &a a\nx-b: !reset b\nx-c: [${'*a,'.repeat(40_000)}]`)],
  'many keys': [() => compose(web(`environment: ${manyKeys(40_000)}`))],
  'many keys that are reset': [
    () => compose(`${web(`labels: ${manyKeys(15_000)}`)}---\n${web(`labels: ${manyKeys(15_000, '!reset a')}`)}`),
  ],
  'many numbers that are normalized': [() => compose(web(`environment: ${manyKeys(20_000, '1.10')}`))],
  'long lists that are merged': [
    () => compose(times(2, (file) => web(`group_add: [${times(15_000, (at) => `g${file}${at}`, ',')}]`), '---\n')),
  ],
  'a command with many open substitutions': [() => compose(web(`command: "${'$$('.repeat(200_000)}"`))],
  'an image with many colons': [() => compose(`services: {web: {image: "${':'.repeat(200_000)}/a"}}`), /invalid image/],
  'many empty lines': [() => compose(`${web('tty: true')}${'\n'.repeat(200_000)}`)],
  'many variables in a value': [() => inValue('${B:-b}'.repeat(20_000))],
  'many variables with empty braces': [() => inValue('${B:-{}}'.repeat(20_000))],
  'many variables on a line of an env file': [() => withEnvFile('A="a" '.repeat(100_000))],
  'many services that refer to each other': [
    () => compose(manyServices(3000, () => 'depends_on: [s0], links: ["s0"], external_links: [a]')),
  ],
  'a file that many others include': [() => includeChain(1, 300, web('tty: true'))],
  'aliases of aliases': [
    () => compose(`x-0: &a0 a\n${times(40, (at) => `x-${at}: &a${at} [*a${at - 1}, *a${at - 1}]`)}`),
    /aliases expand to more than 1000000 values.* \(compose\.yml\)$/,
  ],
  'a large mapping that is merged again and again': [
    () => compose(`x-a: &a ${manyKeys(5000)}\nx-b: {<<: [${'*a,'.repeat(5000)}]}`),
    /aliases expand to more than 1000000 values.* \(compose\.yml\)$/,
  ],
  'many brackets that close nothing': [() => compose(`a: b\n${']'.repeat(4_000_000)}`), /line 2: .* \(compose\.yml\)$/],
  'too many tokens': [() => compose(`a: [${'a,'.repeat(2_000_000)}]`), /more than 1000000 tokens.* \(compose\.yml\)$/],
  'an alias within its anchor': [() => compose('x-a: &a {<<: *a}'), /line 1: .* its own anchor \(compose\.yml\)$/],
  'includes of includes': [
    () => includeChain(30, 2, web('tty: true')),
    /more than 1000 YAML documents.* each time it is included \(\/\d+\.yml\)$/,
  ],
  'a large file that is included again and again': [
    () => includeChain(1, 900, `x-a: [${'a,'.repeat(20_000)}]`),
    /includes expand to more than 1000000 values.* \(\/0\.yml\)$/,
  ],
  'a long chain of extends': [
    () => compose(manyServices(1000, (at) => `extends: s${(at + 1) % 1001}`)),
    /extends: the chain is too long: the maximum is 100 services \(compose\.yml:\d+\)$/,
  ],
  'a large service that many extend': [
    () => compose(`${manyServices(1000, () => 'extends: base')}  base: {image: i, labels: ${manyKeys(5000)}}`),
    /extends expand to more than 1000000 values.* \(compose\.yml\)$/,
  ],
  'many steps of a large service': [
    () => compose(web(`labels: ${manyKeys(5000)}, pre_start: [${'{},'.repeat(5000)}]`)),
    /steps of pre_start expand to more than 1000000 values.* \(compose\.yml\)$/,
  ],
  'a long chain of dependencies': [
    () => compose(manyServices(2000, (at) => `depends_on: [s${(at + 1) % 2001}]`)),
    /dependencies is too long: the maximum is 1000 services \(compose\.yml:\d+\)$/,
  ],
  'many ranges of ports': [
    () => compose(web(`ports: [${'"1-60000:1-60000",'.repeat(1000)}]`)),
    /port ranges expand to more than 1000000 values.* \(compose\.yml:2\)$/,
  ],
  'variables that double': [
    () => withEnvFile(`A0=a\n${times(40, (at) => `A${at}=$A${at - 1}$A${at - 1}`)}`),
    /variables expand to more than 4194304 characters.* \(\/\.env:24\)$/,
  ],
  'a long variable in many values': [
    () => ({ ...compose(web(`environment: ${manyKeys(1000, '$B')}`)), '.env': `B=${'b'.repeat(1_000_000)}` }),
    /variables expand to more than 67108864 characters.* \(compose\.yml\)$/,
  ],
  'defaults within defaults': [
    () => inValue(`${'${B:-'.repeat(20_000)}${'}'.repeat(20_000)}`),
    /environment\.A: variables are nested too deeply: the maximum is 20 levels \(compose\.yml:2\)$/,
  ],
  'a large env file of many services': [
    () => ({ ...compose(manyServices(1000, () => 'env_file: a.env')), 'a.env': `A=${'a'.repeat(1_000_000)}` }),
    /env files expand to more than 67108864 characters.* \(\/a\.env\)$/,
  ],
  'an env file that is too large': [() => withEnvFile('#'.repeat(5_000_000)), /file is too large: .* \(\/\.env\)$/],
};
