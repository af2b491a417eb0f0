// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import * as fc from 'fast-check';

// Compose files with the values that are easily lost or changed when a stack is printed.

const one = (...values: unknown[]) => fc.constantFrom(...values);
const some = (fields: Record<string, fc.Arbitrary<unknown>>) =>
  fc.record(fields, { requiredKeys: [], noNullPrototype: true });

const text = one(
  ...[
    '',
    ' ',
    'a b',
    '$$',
    '$$HOME',
    '$${X}',
    '${SET}',
    '$$$$',
    'a\nb\n',
    '#x',
    'a: b',
    '- a',
    '*a',
    '!a',
    '"',
    "'",
    '\\',
    'ü',
  ],
  ...[
    'no',
    'on',
    'null',
    '~',
    '<<',
    '0o17',
    '0X1F',
    '0B1',
    '017',
    '1_0',
    '1e3',
    '1.10',
    '.5',
    '.inf',
    '1:30',
    '2020-1-1',
  ],
);
const pairs = fc.dictionary(fc.constantFrom('a', 'no', '10', '1', 'delay', 'memory', 'x-a', 'a$b'), text, {
  noNullPrototype: true,
});
const words = fc.array(text, { maxLength: 3 });
const time = one('0s', '1500ms', '90s', '1d');
const flag = fc.boolean();
const mode = one(0, 0o400, '0440', 0o644);
const fileReference = (source: string) =>
  fc.array(fc.record({ source: one(source), target: one('/a', 'b'), mode, uid: one('0', 7) }), { maxLength: 1 });

const mounts = fc.subarray<unknown>([
  'data:/data',
  'outer:/outer:ro,nocopy',
  './folder:/folder:z',
  '/anonymous',
  { type: 'bind', source: '../$$up', target: '/up', bind: { create_host_path: false, recursive: 'disabled' } },
  { type: 'volume', target: '/labelled', volume: { labels: { a: '' } } },
  { type: 'volume', source: 'data', target: '/part', volume: { subpath: '1.10' } },
  { type: 'tmpfs', target: '/memory', tmpfs: { size: '1m', mode: 0o1777 } },
  { type: 'image', source: 'tools:1', target: '/tools', image: { subpath: 'bin' } },
]);

const deploy = some({
  replicas: one(0, 1, 2),
  labels: fc.oneof(
    pairs,
    one(
      { 'shoal.schedule': '0 3 * * *' },
      { 'shoal.lb.sticky': 'ip', 'shoal.priority': '5' },
      { 'shoal.pid': 'host', 'shoal.canary.replicas': '1' },
    ),
  ),
  endpoint_mode: one('vip'),
  update_config: some({
    parallelism: one(0, 2),
    delay: time,
    monitor: time,
    order: one('start-first'),
  }),
  restart_policy: some({ condition: one('none', 'on-failure'), delay: time, max_attempts: one(0, 3), window: time }),
  resources: some({ limits: some({ cpus: one('0.5', 2), memory: one('1g', '100000001'), pids: one(0, 9) }) }),
  placement: some({ constraints: one([], ['node.labels.a==1']), max_replicas_per_node: one(0, 2) }),
});

const common = {
  annotations: pairs,
  cap_add: one([], ['NET_ADMIN', 'chown']),
  command: fc.oneof(words, one('', 'a "b c" $$D')),
  configs: fileReference('conf'),
  deploy,
  devices: one([], ['/dev/fuse'], [{ source: '/dev/a', target: '/dev/b', permissions: 'r' }]),
  entrypoint: fc.oneof(words, one('')),
  env_file: one('variables.env'),
  environment: fc.oneof(pairs, one(['SET', 'UNSET', 'A={{.Task.Slot}}', 'B={{ .Other }}'])),
  healthcheck: some({ test: one('a $$B', ['NONE'], ['CMD', '']), interval: time, retries: one(0, 2), disable: flag }),
  init: flag,
  label_file: one('variables.env'),
  labels: pairs,
  logging: some({ driver: one('local'), options: pairs }),
  platform: one('linux', 'linux/arm64'),
  post_start: one([{ user: '', command: 'a $$B', environment: { B: '', A: 1 }, privileged: false }]),
  profiles: one(['extra']),
  read_only: flag,
  restart: one('no', 'always', 'on-failure:2'),
  secrets: fileReference('key'),
  security_opt: one(['no-new-privileges:true', 'apparmor:own'], ['label:type:a_t']),
  shm_size: one(0, '1g'),
  stop_grace_period: time,
  sysctls: one({ 'net.a': '' }, { 'net.b': 0 }),
  tmpfs: one(['/run'], ['/run:exec,uid=5,size=10%', '/tmp:ro,mode=0,size=1m']),
  ulimits: one({ core: 0 }, { core: { soft: 0, hard: -1 }, memlock: '9223372036854775807' }),
  user: one('0', 1000, ''),
  volumes: mounts,
};

const main = some({
  ...common,
  container_name: one('named'),
  depends_on: one(['z', 'api.v2'], { z: { condition: 'service_healthy' }, 'api.v2': { condition: 'service_started' } }),
  dns: one([], '10.0.0.1'),
  external_links: one(['other_db:db']),
  extra_hosts: one(['b:10.0.0.1', 'a=::1'], { a: ['10.0.0.1', '10.0.0.2'] }),
  links: one(['z:last']),
  networks: one([], ['inner', 'default'], ['bridge'], {
    inner: { aliases: ['no'], priority: 0, driver_opts: { a: '' } },
  }),
  ports: fc.subarray<unknown>(['81:80', '127.0.0.1:53:53/udp', '90', { target: 1, published: '70', mode: 'host' }]),
});

export const roundTripFile = fc
  .record({
    web: main,
    other: some({ ...common, profiles: one([]), network_mode: one('host', 'none', 'service:z') }),
    steps: one([], [{ command: 'a $$B', environment: { A: '' } }, { image: 'tools' }]),
    inner: some({
      ipam: one({ driver: 'default', config: [{ subnet: '10.7.0.0/24' }] }),
      internal: flag,
      labels: pairs,
      driver_opts: one({ 'a.switch': '' }, { encrypted: 'no' }),
    }),
    data: some({ name: one('1.10'), labels: pairs, driver_opts: pairs }),
  })
  .map(({ web, other, steps, inner, data }) => ({
    services: {
      web: { image: 'web', ...web },
      z: { image: 'z:1', pre_start: steps, links: ['z:first'] },
      'api.v2': { image: 'api', ...other },
    },
    networks: { inner, bridge: { external: true } },
    volumes: { data, outer: { name: 'data', external: true } },
    secrets: { key: { file: './variables.env' } },
    configs: { conf: { content: '$$a ${SET}\n' } },
  }));

/** The files beside it. */
export const roundTripFolder = { '/s/.env': "SET='$et'\nCOMPOSE_PROFILES=extra\n", '/s/variables.env': "FILE='$x'\n" };
