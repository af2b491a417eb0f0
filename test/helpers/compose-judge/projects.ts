import { Dice } from './dice.js';
import type { Reading } from './judge.js';
import { grammar } from './services.js';
import { envFile, rawEnvFile, shellVariables } from './texts.js';

export interface GeneratedProject extends Omit<Reading, 'directory'> {
  files: Record<string, string>;
}

const declaredNames = {
  networks: ['front', 'back'],
  volumes: ['data', 'more'],
  secrets: ['one', 'two'],
  configs: ['one', 'two'],
};
/** Keys with a grammar of their own come up more often. */
const favourites = ['environment', 'env_file', 'ports', 'volumes', 'command'];

/** A project of one to three files, which may extend and include others. Most are valid. */
export function generateProject(seed: number): GeneratedProject {
  const dice = new Dice(seed);
  const { service: makers, declarations } = grammar(dice);
  // All files choose among the same few keys, so that they are merged.
  const keys = [...new Set([...dice.times(5, 9, () => dice.one(...Object.keys(makers))), ...dice.some(favourites)])];
  const lines = (hasTags: boolean, ...taken: string[]) =>
    dice
      .some(keys, 8)
      .filter((key) => !taken.includes(key))
      .map((key) => {
        const value = makers[key]!();
        const tag = hasTags && value !== 'null' && dice.chance(15) ? dice.one('!reset ', '!override ') : '';
        return `${key}: ${key === 'image' ? '' : tag}${value}`;
      });
  const block = (name: string, body: string[]) => [
    `${name}:${body.length === 0 ? ' {}' : ''}`,
    ...body.map((line) => `  ${line}`),
  ];
  const whole = (name: string, ...more: string[]) => block(name, ['image: i', ...more, ...lines(false, 'image')]);
  const declared = (percent: number) =>
    Object.entries(declaredNames).flatMap(([section, names]) => {
      const make = declarations[section as keyof typeof declarations];
      return block(
        section,
        names.filter(() => dice.chance(percent)).map((name) => `${name}: ${make()}`),
      );
    });

  const files: Record<string, string> = {};
  const write = (path: string, content: string[]) => {
    files[path] = `${content.join('\n')}\n`;
  };
  for (const folder of ['', 'other/']) {
    for (const name of ['a.env', 'b.env']) files[folder + name] = envFile(dice);
    files[`${folder}raw.env`] = rawEnvFile(dice);
    if (dice.chance(50)) files[`${folder}.env`] = envFile(dice);
  }
  const parents = ['web', '{service: web}', '{file: other/base.yml, service: top}'];
  const [bottom, top] = [whole('bottom'), block('top', ['extends: bottom', ...lines(true)])];
  // Compose reads `top` as keeping an optional dependency of `bottom`, but as requiring it when another file extends `top`.
  const isOptional = bottom.some((line) => /^ {2}depends_on:.*required: false/.test(line));
  const withRequired = (line: string) =>
    isOptional && !line.includes('required:')
      ? line.replace(/^ {2}depends_on:.*?\{db: \{/, '$&required: true, ')
      : line;
  write('other/base.yml', block('services', [...bottom, ...top.map(withRequired)]));
  // Compose has a bug here: a service that extends `top` cannot set a label or variable back to the value of `bottom`.
  const setTwice = keys.filter((key) => [bottom, top].every((one) => one.some((line) => line.startsWith(`  ${key}:`))));
  const child = (parent: string) =>
    block('child', [`extends: ${parent}`, ...lines(true, ...(parent.includes('top') ? setTwice : []))]);
  const include = dice.chance(30);
  if (include) {
    parents.push('part');
    write('other/part.yml', [...block('services', whole('part')), ...declared(20)]);
    write('other/more.yml', block('services', block('part', lines(true))));
  }
  const includes = [
    'other/part.yml',
    '{path: [other/part.yml, other/more.yml]}',
    '{path: other/part.yml, env_file: b.env}',
    '{path: other/part.yml, project_directory: .}',
  ];
  write('compose.yml', [
    ...(include ? [`include: [${dice.one(...includes)}]`] : []),
    ...dice.one([], ['version: "3.8"'], ['version: "2"'], ['name: other']),
    'x-common: &common',
    ...lines(false).map((line) => `  ${line}`),
    ...block('services', [
      ...whole('web', ...(dice.chance(30) ? ['<<: *common'] : [])),
      'db: {image: i}',
      ...(dice.chance(40) ? child(dice.one(...parents)) : []),
      ...(dice.chance(20) ? whole('tool', `profiles: ${dice.one('[tools]', '[a, ""]')}`) : []),
      ...(include && dice.chance(50) ? block('part', lines(true)) : []),
    ]),
    ...declared(100),
  ]);
  const composeFiles = ['compose.yml'];
  for (const path of ['later.yml', 'other/last.yml'].slice(0, dice.below(3))) {
    const content = [...block('services', block('web', lines(true))), ...declared(30)];
    if (dice.chance(10)) write(composeFiles.at(-1)!, [files[composeFiles.at(-1)!]!, '---', ...content]);
    else write(composeFiles[composeFiles.push(path) - 1]!, content);
  }
  return {
    files,
    composeFiles,
    env: { ...shellVariables, ...(dice.chance(20) && { COMPOSE_PROFILES: 'a, b' }) },
    envFiles: dice.chance(15) ? ['a.env', 'b.env'] : [],
    profiles: dice.one([], ['tools'], ['*']),
  };
}
