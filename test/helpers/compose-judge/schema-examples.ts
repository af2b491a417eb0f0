// biome-ignore-all lint/suspicious/noExplicitAny: a JSON schema is looked into
import { readFileSync } from 'node:fs';

// Makes a small project for each key and type of the JSON schema that is a part of Compose's program.

export interface Example {
  /** Such as `services.*.ports.0.target`. */
  path: string;
  /** The top-level sections with the value. */
  part: any;
}

/** Texts and numbers for keys that do not take any. The first match counts. */
const values: readonly (readonly [RegExp, string])[] = [
  [/(?:interval|timeout|start_period|grace_period|delay|monitor|window|refresh_after)$/, '1d'],
  [/(?:\.size|_size|memory|mem_limit|mem_reservation|memswap_limit|rate)$/, '10485760'],
  [/(?:secrets|configs|tmpfs)\.?0?\.mode$/, '440'],
  [/max_failure_ratio$/, '0.5'],
  [/(?:weight|ports\.0|published|ports\.0\.target|expose\.0)$/, '80'],
  [
    /(?:^services.*\.(?:cpus|scale|pids|replicas|retries|parallelism|count|value|soft|hard)|_(?:attempts|node|adj|limit|swappiness)|cpu_\w+|ulimits\.\*)$/,
    '2',
  ],
  [/(?:depends_on|links|volumes_from|extends)(?:\.0|\.service)?$/, 'other'],
  [/extends\.file$|include.*(?:0|path)$/, 'other.yml'],
  [/(?:env_file|label_file)(?:\.0)?(?:\.path)?$|\.file$/, 'a.env'],
  [/env_file\.0\.format$/, 'raw'],
  [/project_directory$/, '.'],
  [/extra_hosts\.0$/, 'a:10.0.0.1'],
  [/(?:extra_hosts\.\*(?:\.0)?|host_ip|gateway|ipv4_address)$/, '10.0.0.1'],
  [/test\.0$/, 'NONE'],
  [/protocol$/, 'udp'],
  [/ports\.0\.mode$/, 'host'],
  [/network_mode$/, 'host'],
  [/pull_policy$/, 'refresh'],
  [/platforms?(?:\.0)?$/, 'linux/amd64'],
  [/ssh\.0$/, 'default'],
  [/(?:additional_contexts|ssh|labels|annotations|sysctls|options)\.0$/, 'a=/b'],
  [/(?:volumes|devices|tmpfs)(?:\.0)?(?:\.target)?$|devices\.0\.source$/, '/a'],
  [/container_name$/, 'ab'],
];

/** What an object needs besides the keys that the schema requires. */
const companions: readonly (readonly [RegExp, (key: string) => object])[] = [
  [/^services\.\*$/, (key) => ({ image: 'i', ...(key === 'pull_refresh_after' && { pull_policy: 'refresh' }) })],
  [/\.ports\.0$/, () => ({ target: 80 })],
  [
    /\.volumes\.0$/,
    (key) => ({
      type: ['volume', 'tmpfs', 'image'].includes(key) ? key : 'bind',
      target: '/a',
      ...(key !== 'tmpfs' && { source: 'a' }),
    }),
  ],
  [/^services\.\*\.devices\.0$/, () => ({ target: '/a' })],
  [/\.(?:secrets|configs)\.0$/, () => ({ source: 'a' })],
  [/^(?:secrets|configs)\.\*$/, (key) => (['content', 'environment'].includes(key) ? {} : { file: 'a.env' })],
  [/^include\.0$/, () => ({ path: 'other.yml' })],
  [/\.pre_start\.0$/, () => ({ command: 'a' })],
  [/\.watch\.0$/, () => ({ action: 'restart', target: '/a' })],
];

export const exampleFiles = { 'a.env': 'A=a\n', 'other.yml': 'services: {other: {image: i}}\n' };

function schemaOf(compose: string): any {
  const program = readFileSync(compose);
  const id = program.indexOf('"$id": "compose_spec.json"');
  return JSON.parse(program.subarray(program.lastIndexOf('{\n', id), program.indexOf('\n}\n', id) + 2).toString());
}

/** The names of all keys, such as `services.*.ports.target`. */
export function schemaKeys(compose: string): Set<string> {
  const schema = schemaOf(compose);
  function* keysBelow(node: any, names: string[]): Generator<string> {
    const parts = [schema.$defs[node.$ref?.split('/').at(-1)], node.items, node.oneOf, node.allOf].flat();
    for (const part of parts.filter(Boolean)) yield* keysBelow(part, names);
    for (const [key, part] of Object.entries(node.properties ?? {}))
      yield* [[...names, key].join('.'), ...keysBelow(part, [...names, key])];
    for (const part of Object.values(node.patternProperties ?? {})) yield* keysBelow(part, [...names, '*']);
  }
  return new Set(keysBelow(schema, []));
}

export function schemaExamples(compose: string): Example[] {
  const schema = schemaOf(compose);

  function* examples(node: any, path: string): Generator<[string, unknown]> {
    const below = (key: string) => (path === '' ? key : `${path}.${key}`);
    if (node.$ref) yield* examples(schema.$defs[node.$ref.split('/').at(-1)], path);
    for (const choice of node.oneOf ?? []) yield* examples(choice, path);
    const types: string[] = [node.type ?? []].flat();
    const text = values.find(([pattern]) => pattern.test(path))?.[1];
    for (const type of types) {
      if (type === 'string')
        for (const one of node.enum ?? [text ?? (types.includes('boolean') ? 'yes' : 'a')]) yield [path, one];
      else if (type === 'number' || type === 'integer') yield [path, Number(text) || 1];
      else if (type === 'boolean') yield* [true, false].map((one): [string, unknown] => [path, one]);
      else if (type === 'null') yield [path, null];
      else if (type === 'array') for (const [leaf, item] of examples(node.items, below('0'))) yield [leaf, [item]];
    }
    if (!types.includes('object')) return;
    const required = (node.required ?? []).map((key: string) => [
      key,
      examples(node.properties[key], below(key)).next().value[1],
    ]);
    for (const [key, part] of Object.entries(node.properties ?? {})) {
      const more = companions.find(([pattern]) => pattern.test(path))?.[1](key);
      for (const [leaf, value] of examples(part, below(key)))
        yield [leaf, { ...Object.fromEntries(required), ...more, [key]: value }];
    }
    for (const [pattern, part] of Object.entries(node.patternProperties ?? {})) {
      if (pattern === '^x-') continue;
      const key = path.endsWith('depends_on') ? 'other' : 'a';
      for (const [leaf, value] of examples(part, below('*'))) yield [leaf, { [key]: value }];
    }
  }

  return [...examples(schema, '')].map(([path, part]) => ({ path, part }));
}

/** Whether it is about one service, network or the like: a project can have many of these. */
export const isNamed = ({ path }: Example) => path.split('.')[1] === '*';

/** The examples, with what they refer to. */
export function projectOf(examples: readonly Example[]): object {
  const stored = () => ({ a: { file: 'a.env' } });
  const project: any = {
    services: { other: { image: 'i' } },
    networks: { a: {} },
    volumes: { a: {} },
    secrets: stored(),
    configs: stored(),
    models: { a: { model: 'a' } },
  };
  for (const [at, example] of examples.entries()) {
    const [section = ''] = example.path.split('.');
    if (isNamed(example)) project[section][`e${at}`] = example.part[section].a;
    else Object.assign(project, example.part);
  }
  return project;
}
