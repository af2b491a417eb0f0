// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import type { Dice } from './dice.js';
import { commandLine, template, variableNames } from './texts.js';

// Generates the values of a service's keys and of declarations, as YAML on one line. The choices are few, so that those of several files meet.

type Maker = () => string;
const quoted = (text: string) => JSON.stringify(text);

export function grammar(dice: Dice) {
  const oneOf =
    (...choices: (string | Maker)[]): Maker =>
    () => {
      const choice = dice.one(...choices);
      return typeof choice === 'string' ? choice : choice();
    };
  /** In quotes, or from a variable. */
  const text =
    (...choices: string[]): Maker =>
    () => {
      const value = dice.one(...choices);
      return quoted(dice.chance(20) ? `\${NO:-${value}}` : value);
    };
  const scalar = (...choices: string[]) => oneOf(oneOf(...choices), text(...choices));
  const list =
    (item: Maker): Maker =>
    () => {
      const items = dice.times(dice.chance(90) ? 1 : 0, 3, item);
      // Compose refuses most lists with two equal entries.
      const different = new Map(items.map((one) => [one.replace(/\$\{NO:-(.*?)\}/g, '$1'), one]));
      return `[${[...different.values()].join(', ')}]`;
    };
  const fields =
    (optional: Record<string, Maker>, required: Record<string, Maker> = {}): Maker =>
    () => {
      const chosen = [...Object.entries(required), ...dice.some(Object.entries(optional), 4)];
      return `{${chosen.map(([key, make]) => `${key}: ${make()}`).join(', ')}}`;
    };
  const each = (keys: string[], value: Maker) => fields(Object.fromEntries(keys.map((key) => [key, value])));
  const free = () => quoted(template(dice));
  const typed = oneOf(
    '1',
    '1.10',
    '0755',
    '1e7',
    '0x1f',
    '1_000',
    'true',
    'True',
    'yes',
    '12:30',
    '-0.5',
    '2020-01-01',
    '""',
    'null',
  );
  const pairs = (keys: string[]) =>
    oneOf(
      each(keys, oneOf(free, typed)),
      () =>
        `[${dice
          .some(keys)
          .map((key) => quoted(key + dice.one('', '=', `=${template(dice)}`)))
          .join(', ')}]`,
    );
  const labels = pairs(['a', 'b.c', 'd']);
  const options = each(['a', 'b'], oneOf(free, '1', '1.50'));
  const flag = scalar('true', 'false', 'True', 'yes', 'no', 'on', 'OFF', 'y');
  const count = scalar('0', '1', '3', '010');
  const duration = text('0', '0s', '10s', '1m30s', '1.5h', '500ms', '100us', '1d', '1w2d3h', '0.5d', '.5s', '+2m');
  const sizeText = text('64m', '1G', '1.5gb', '512MiB', '100 kb', '10485760', '1e7', '7000000b');
  const size = oneOf(sizeText, '10485760');
  const cpus = scalar('0.5', '1', '2.50', '.25', '0.333333333333');
  const words = (...choices: string[]) => list(text(...choices));
  const wordOrWords = (...choices: string[]) => oneOf(text(...choices), words(...choices));
  const command = oneOf(
    () => quoted(commandLine(dice)),
    () => quoted(commandLine(dice)),
    list(free),
    '""',
    'null',
  );
  const hosts = oneOf(
    words('a:10.0.0.1', 'a=10.0.0.2', 'b:::1', 'b=[::2]', 'c=10.0.0.1,10.0.0.3', 'd:host-gateway'),
    each(['a', 'b'], wordOrWords('10.0.0.1', '[::1]', '::2')),
  );
  const ulimits = each(
    ['nofile', 'nproc'],
    oneOf(scalar('1024', '-1'), () => `{soft: ${scalar('1', '2')()}, hard: 3}`),
  );
  const shortPort = () => {
    const [published, target] = dice.one(
      ['80', '80'],
      ['8443', '443'],
      ['', '53'],
      ['0', '54'],
      ['70-72', '90-92'],
      ['', '60-61'],
      ['30-32', '33'],
    );
    const address = published === '80' ? '' : dice.one('127.0.0.1:', '[::1]:', '::2:', '10.0.0.1:');
    const start =
      dice.chance(30) || published === '8443'
        ? `${address || dice.one('${NO:-}:', '0.0.0.0:')}${published}:`
        : published && `${published}:`;
    return quoted(`${start}${target}${dice.one('', '', '/tcp', '/udp', '/UDP', '/sctp')}`);
  };
  const longPort = fields(
    {
      protocol: text('tcp', 'udp'),
      mode: text('host', 'ingress'),
      name: text('web'),
      app_protocol: text('http'),
    },
    dice.one<Record<string, Maker>>(
      { target: scalar('80') },
      ...[scalar('80'), scalar('80'), scalar('0'), text('')].map((published) => ({ target: scalar('80'), published })),
    ),
  );
  const folder = ['.', './a', '../b', '/c/', '~/d', '~', '${PWD}/e', '.f'];
  const shortMount = (place: string) => {
    const source = dice.one('data', 'more', ...folder);
    const flags = dice.some(['ro', 'rw', 'z', 'nocopy', 'cached', 'rslave', 'shared', 'U'], 2).join(',');
    return quoted(dice.one(place, `${source}:${place}`, `${source}:${place}:${flags}`));
  };
  const longMount = (target: Maker) =>
    oneOf(
      fields(
        { read_only: flag, source: text('data', 'more'), volume: fields({ nocopy: flag, subpath: text('a'), labels }) },
        { type: text('volume'), target },
      ),
      fields(
        {
          read_only: flag,
          consistency: text('cached'),
          bind: fields({
            propagation: text('rshared'),
            create_host_path: flag,
            selinux: text('z', 'Z'),
            recursive: text('disabled'),
          }),
        },
        { type: text('bind'), source: text(...folder, 'g'), target },
      ),
      fields({ tmpfs: fields({ size, mode: oneOf('01777', '0o700', '448') }) }, { type: text('tmpfs'), target }),
      fields({ image: fields({ subpath: text('a') }) }, { type: text('image'), source: text('tools:1'), target }),
    );
  const source = text('one', 'two');
  const permissions = { uid: text('1'), gid: text('2'), mode: oneOf('0440', '"0400"', '"440"', '0o444', '288') };
  const places = [
    oneOf(text('one'), fields(permissions, { source: text('one') })),
    fields(permissions, { source, target: text(dice.one('a', '/a', '/run/secrets/a')) }),
  ];
  const stored = () =>
    `[${dice
      .some(places)
      .map((make) => make())
      .join(', ')}]`;
  const update = fields({
    parallelism: count,
    delay: duration,
    monitor: duration,
    failure_action: text('pause', 'continue'),
    max_failure_ratio: scalar('0.1', '0'),
    order: text('start-first', 'stop-first'),
  });
  const hook = fields(
    { user: text('a'), privileged: flag, working_dir: text('/a'), environment: oneOf('[A=a]', '{B: b}') },
    {
      command: oneOf(
        () => quoted(`x${dice.below(9999)} ${commandLine(dice)}`),
        () => `[a, b${dice.below(9999)}]`,
      ),
    },
  );
  const envFile = oneOf(
    text('a.env', './a.env', 'b.env'),
    '{path: c.env, required: false}',
    '{path: b.env, required: "true"}',
    '{path: raw.env, format: raw}',
  );

  const service: Record<string, Maker> = {
    annotations: labels,
    build: oneOf(
      text('.', './a', 'https://example.com/a.git'),
      fields({
        context: text('.', 'b', '~/c'),
        dockerfile: text('D'),
        args: pairs(variableNames),
        labels,
        target: text('t'),
        tags: words('a', 'b'),
        no_cache: flag,
        extra_hosts: hosts,
        shm_size: size,
      }),
    ),
    cap_add: words('NET_ADMIN', 'SYS_TIME', 'ALL'),
    cap_drop: words('CHOWN', 'KILL'),
    command,
    configs: stored,
    cpu_shares: scalar('512', '2'),
    depends_on: oneOf(
      '[db]',
      fields({
        db: fields(
          { restart: flag, required: oneOf('true', 'false') },
          { condition: text('service_started', 'service_healthy') },
        ),
      }),
    ),
    deploy: fields({
      replicas: count,
      labels,
      endpoint_mode: text('vip', 'dnsrr'),
      update_config: update,
      rollback_config: update,
      restart_policy: fields({
        condition: text('any', 'none', 'no', 'always'),
        delay: duration,
        window: duration,
        max_attempts: count,
      }),
      placement: fields({
        constraints: words('node.role==manager', 'node.id!=a'),
        preferences: list(fields({ spread: text('node.labels.a', 'node.labels.b') })),
        max_replicas_per_node: count,
      }),
      resources: fields({
        limits: fields({ cpus, memory: sizeText, pids: count }),
        reservations: fields({ cpus, memory: sizeText }),
      }),
    }),
    devices: () => {
      const places = [
        text('/dev/a', '/dev/b:/dev/a'),
        oneOf(text('/dev/c:/dev/d:r'), '{source: /dev/e, target: /dev/d, permissions: rw}'),
      ];
      return `[${dice
        .some(places)
        .map((make) => make())
        .join(', ')}]`;
    },
    dns: wordOrWords('10.0.0.1', '10.0.0.2', ''),
    dns_opt: words('ndots:1', 'rotate'),
    dns_search: wordOrWords('a.test', 'b.test'),
    entrypoint: command,
    env_file: oneOf(text('a.env', 'b.env'), list(envFile)),
    environment: pairs(variableNames),
    external_links: words('a', 'b:c'),
    extra_hosts: hosts,
    group_add: list(oneOf(text('mail', 'video'), '10')),
    healthcheck: fields({
      test: oneOf(free, '[CMD, a]', '[NONE]', '[CMD-SHELL, "a || b"]'),
      interval: duration,
      timeout: duration,
      start_period: duration,
      start_interval: duration,
      retries: count,
      disable: flag,
    }),
    hostname: text('a', 'b', ''),
    image: text('a', 'b:1'),
    init: flag,
    label_file: wordOrWords('a.env', 'raw.env'),
    labels,
    links: words('db', 'db:base'),
    logging: fields({ driver: text('local', 'syslog', ''), options }),
    memswap_limit: oneOf(text('1g'), '-1'),
    networks: oneOf(
      words('default', 'front', 'back'),
      each(
        ['front', 'back'],
        oneOf('null', fields({ aliases: words('a', 'b', 'c'), priority: oneOf('1', '2'), driver_opts: options })),
      ),
    ),
    oom_kill_disable: flag,
    ports: list(oneOf(shortPort, shortPort, longPort, '53')),
    post_start: list(hook),
    pre_start: list(hook),
    privileged: flag,
    pull_policy: text('always', 'missing', 'daily', 'every_1d12h'),
    read_only: flag,
    restart: oneOf('no', text('always', 'on-failure:3', '')),
    secrets: stored,
    security_opt: words('no-new-privileges:true', 'label=disable'),
    shm_size: size,
    stop_grace_period: duration,
    sysctls: oneOf(words('net.a=1', 'net.b=2 3'), each(['net.a', 'net.b'], scalar('4', '0.50'))),
    tmpfs: wordOrWords('/run', '/tmp:size=1m'),
    tty: flag,
    ulimits,
    user: oneOf(free, '""'),
    volumes: () => {
      const mountAt = (place: string) =>
        dice.chance(35) && !place.endsWith('/') ? longMount(text(place))() : shortMount(place);
      return `[${dice.some(['/data', '/etc/a', '/b c', '/g//h/../']).map(mountAt).join(', ')}]`;
    },
    working_dir: text('/a', ''),
  };
  const name = text('n1', 'n2', '${COMPOSE_PROJECT_NAME}-n');
  const pool = fields(
    { gateway: text('10.1.0.1'), ip_range: text('10.1.0.0/25') },
    { subnet: text('10.1.0.0/24', '10.1.0.0/16') },
  );
  const declarations = {
    networks: oneOf(
      'null',
      '{external: true}',
      fields({
        name,
        labels,
        driver: text('overlay', 'bridge'),
        driver_opts: options,
        internal: flag,
        attachable: flag,
        enable_ipv6: flag,
        ipam: () => `{config: [${pool()}]}`,
      }),
    ),
    volumes: oneOf(
      'null',
      () => `{driver: local, driver_opts: {o: ${text('bind', 'ro')()}, device: ${text('a', '~/b', '/c')()}}}`,
      fields({ name, labels, driver: text('local'), driver_opts: options }),
      fields({ name, labels }),
      fields({ name, external: oneOf('false', '"no"') }),
    ),
    secrets: fields({ name, labels: options }, { file: text('a.env', './b.env') }),
    configs: fields(
      { name, labels: options, template_driver: text('golang') },
      { content: () => quoted(`a${template(dice)}`) },
    ),
  };
  return { service, declarations };
}
