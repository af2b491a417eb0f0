import type { LabelRow } from '../../../src/model/labels/label-row.js';
import { rowsOn } from '../../../src/model/labels/label-table.js';
import { examplesOf } from '../labels-page.js';

// What generated services are made of. A feature has variants, each of which is a part of a service in a compose file.

export type Part = Readonly<Record<string, unknown>>;

/** `number` is the service's own in its stack, for ports and addresses. */
type Variant = Part | ((number: number) => Part);

export interface Feature {
  variants: readonly Variant[];
  /** The kinds of services that can have it; default: all. */
  kinds?: readonly Kind[] | undefined;
}

const labels = (given: Readonly<Record<string, string>>): Part => ({ deploy: { labels: given } });
const deploy = (part: Part): Part => ({ deploy: part });

/** Each service is of one kind, which has what the features for it need. */
export const kindParts = {
  web: (number: number) => ({ ports: [`${8000 + number}:80`, '81'], deploy: { replicas: 2 } }),
  single: () => ({ networks: { lan: {} } }),
  global: () => deploy({ mode: 'global' }),
  job: () => deploy({ mode: 'replicated-job', replicas: 2 }),
  globalJob: () => deploy({ mode: 'global-job' }),
  scheduled: () => labels({ 'shoal.schedule': '0 3 * * *' }),
  autoscaled: () => labels({ 'shoal.scale.max': '4', 'shoal.scale.requests': '10' }),
  canary: () => deploy({ replicas: 3, labels: { 'shoal.canary.replicas': '1', 'shoal.canary.duration': '5s' } }),
  sidecar: () => ({ network_mode: 'service:base' }),
  backedUp: () =>
    labels({
      'shoal.volume.backup': 'manual',
      'shoal.volume.backup.repository': '/srv/backups',
      'shoal.volume.backup.password': 'restic',
    }),
} satisfies Record<string, (number: number) => Part>;

export type Kind = keyof typeof kindParts;
export const allKinds = Object.keys(kindParts) as Kind[];
const except = (...kinds: Kind[]) => allKinds.filter((kind) => !kinds.includes(kind));
const lasting = except('job', 'globalJob', 'scheduled');
const networked = except('sidecar');
const base = 'service:shop_base';

/** Values of a label, with `#` for the service's number; the kinds that can have it; and what else it needs. */
type LabelUse = readonly [values: readonly string[], kinds?: readonly Kind[], needs?: Part];

/** Labels of services that are tried with more than the examples of their rows. */
const labelUses: Readonly<Record<string, LabelUse>> = {
  'shoal.lb.sticky': [['ip']],
  'shoal.lb.source': [['preserve', 'masquerade']],
  'shoal.lb.drain': [['http', 'wait']],
  'shoal.lb.discovery': [['10s', 'off']],
  'shoal.lb.busy-port': [['leave', 'take'], ['web']],
  'shoal.ports.target.81': [['127.0.0.1', '0.0.0.0,::'], ['web']],
  'shoal.depends-on': [['shop_base:started', 'shop_base:healthy:restart']],
  'shoal.external-links': [['shop_base:db', 'shop_base:db,other:cache'], networked],
  'shoal.http.host': [['a#.test', 'a#.test,*.b#.test'], ['web']],
  'shoal.placement': [['spread', 'binpack']],
  'shoal.priority': [['10', '-5']],
  'shoal.rebalance': [['off']],
  'shoal.volume.placement': [['keep', 'shared', 'ignore'], except('backedUp'), { volumes: ['kept:/kept'] }],
  'shoal.volume.overlap': [['allow', 'never'], lasting, { volumes: ['both:/both'] }],
  'shoal.volume.copies': [['1', '2'], ['backedUp']],
  'shoal.volume.failover': [['auto', 'manual'], ['backedUp'], labels({ 'shoal.volume.copies': '1' })],
  'shoal.volume.backup': [['0 3 * * *', 'manual'], ['backedUp']],
  'shoal.volume.backup.repository': [['/mnt/backups', 's3:https://s3.example.com/backups'], ['backedUp']],
  'shoal.volume.backup.password': [['restic', 'restic-2'], ['backedUp']],
  'shoal.volume.backup.credentials': [['s3', 's3-2'], ['backedUp']],
  'shoal.volume.backup.keep': [['last=1', 'daily=7,weekly=4'], ['backedUp']],
  'shoal.volume.backup.command': [['pg_dump app', `sh -c 'dump | gzip'`], ['backedUp']],
  'shoal.volume.backup.timezone': [['UTC', 'Europe/London'], ['backedUp']],
  'shoal.volume.backup.verify': [['0 6 * * 0', 'off'], ['backedUp']],
  'shoal.volume.backup.verify.command': [['true', 'test -s a && test -s b'], ['backedUp']],
  'shoal.volume.backup.verify.timeout': [['1m', '2h'], ['backedUp']],
  'shoal.volume.directories': [['/srv/files'], ['backedUp'], { volumes: ['/srv/files:/files'] }],
  'shoal.canary.replicas': [['1', '2'], ['canary']],
  'shoal.canary.share': [['5%', '50%'], ['canary']],
  'shoal.canary.duration': [['5s', '12s'], ['canary']],
  'shoal.canary.tolerance': [['0%', '2%'], ['canary']],
  'shoal.canary.min-requests': [['0'], ['canary']],
  'shoal.canary.promote': [['manual', 'auto'], ['canary']],
  'shoal.scale.min': [['0', '2'], ['autoscaled']],
  'shoal.scale.max': [['3', '5'], ['autoscaled']],
  'shoal.scale.cpu': [['0.1', '0.2'], ['autoscaled']],
  'shoal.scale.memory': [['10M', '20M'], ['autoscaled']],
  'shoal.scale.requests': [['5', '50'], ['autoscaled']],
  'shoal.scale.connections': [['5', '50'], ['autoscaled']],
  'shoal.scale.down-delay': [['5s', '1h'], ['autoscaled']],
  'shoal.scale.warmup': [['0s', '5s'], ['autoscaled']],
  'shoal.schedule': [['0 3 * * *', '0 3 * * 0-6'], ['scheduled']],
  'shoal.schedule.timezone': [['UTC', 'Europe/London'], ['scheduled']],
  'shoal.schedule.overlap': [['skip', 'allow', 'replace'], ['scheduled']],
  'shoal.schedule.deadline': [['1h', '2h'], ['scheduled']],
  'shoal.schedule.suspend': [['true', 'false'], ['scheduled']],
  'shoal.schedule.image': [['current', 'pinned'], ['scheduled']],
  'shoal.privileged': [['true', 'false']],
  'shoal.devices': [['/dev/kvm', '/dev/kvm,/dev/net/tun']],
  'shoal.device-cgroup-rules': [['c 189:* rmw']],
  'shoal.gpus': [['all', '1']],
  'shoal.runtime': [['runc', 'runsc']],
  'shoal.tmpfs': [['/fast:exec', '/fast:noexec']],
  'shoal.shm-size': [['256m', '1g']],
  'shoal.network-mode': [[base], ['sidecar']],
  'shoal.pid': [['host', base]],
  'shoal.ipc': [['private', base]],
  'shoal.volumes-from': [[base, `${base}:ro`]],
  'shoal.uts': [['host'], ['scheduled']],
  'shoal.userns-mode': [['host']],
  'shoal.cgroup': [['private', 'host']],
  'shoal.cgroup-parent': [['a.slice', 'b.slice']],
  'shoal.cpu-shares': [['512', '2048']],
  'shoal.cpuset': [['0', '0-1']],
  'shoal.cpuset-mems': [['0', '0-1']],
  'shoal.cpu-period': [['50000', '100000'], ['scheduled']],
  'shoal.cpu-quota': [['25000', '50000'], ['scheduled']],
  'shoal.cpu-rt-period': [['100000', '1000000']],
  'shoal.cpu-rt-runtime': [['0', '9500']],
  'shoal.memswap-limit': [['-1', '2g'], allKinds, deploy({ resources: { limits: { memory: '1G' } } })],
  'shoal.mem-swappiness': [['0', '60']],
  'shoal.oom-kill-disable': [['true', 'false']],
  'shoal.blkio-config.weight': [['10', '500']],
  'shoal.blkio-config.weight-device': [['/dev/sda:200', '/dev/sda:300']],
  'shoal.blkio-config.device-read-bps': [['/dev/sda:10mb', '/dev/sda:1mb']],
  'shoal.blkio-config.device-write-bps': [['/dev/sda:10mb', '/dev/sda:1mb']],
  'shoal.blkio-config.device-read-iops': [['/dev/sda:100', '/dev/sda:10']],
  'shoal.blkio-config.device-write-iops': [['/dev/sda:100', '/dev/sda:10']],
  'shoal.storage-opt': [['size=10g', 'size=20g']],
  'shoal.domainname': [['a.example', 'b.example'], networked],
  'shoal.mac-address': [['02:00:00:00:01:#', '02:00:00:00:02:#'], ['single']],
  'shoal.annotations': [['a=1', 'a=1,b=2']],
  'shoal.security-opt': [['label=type:one_t', 'systempaths=unconfined']],
  'shoal.volumes.selinux': [['/labelled:z', '/labelled:Z'], allKinds, { volumes: ['/srv/labelled:/labelled'] }],
  'shoal.docker-socket': [['cluster', 'engine'], allKinds, { volumes: ['/var/run/docker.sock:/var/run/docker.sock'] }],
  'shoal.pull-policy': [['always', 'never', 'daily'], except('web')], // which may follow its image, and must pull then
  'shoal.image.follow': [['digest', 'off'], ['web']], // the others need a version in each image's tag
  'shoal.job.run': [['on-change'], ['job']], // with the other value no deployment is without effect
  'shoal.post-start': [['touch /up', '[{"command":"chown app /data","user":"root"}]']],
  'shoal.pre-stop': [['sync', 'sleep 1']],
  'shoal.networks.shop_lan.ipv4-address': [['10.9.0.2#', '10.9.1.2#'], ['single']],
  'shoal.networks.shop_lan.ipv6-address': [['fd00:9::1:#', 'fd00:9::2:#'], ['single']],
  'shoal.networks.shop_lan.mac-address': [['02:00:00:00:03:#', '02:00:00:00:04:#'], ['single']],
  'shoal.networks.shop_lan.link-local-ips': [['169.254.1.#', '169.254.2.#'], ['single']],
  'shoal.networks.shop_lan.priority': [['10', '-1'], ['single']],
  'shoal.networks.shop_lan.gw-priority': [['10', '-1'], ['single']],
};

/** Any other label of the table has its examples on a plain service, beside the label that it needs. */
function featureOfRow(row: LabelRow): [string, Feature] {
  const main = rowsOn('service').find(({ name }) => name === row.main);
  // No two services may have the same host.
  const needs = (number: number) =>
    main && { [main.name]: main.name === 'shoal.http.host' ? `a${10 + number}.test` : examplesOf(main)[0]! };
  const variants = examplesOf(row).map((value) => (number: number) => labels({ ...needs(number), [row.name]: value }));
  // A protected route cannot lead to a published port.
  return [row.name, { variants, kinds: [row.protection ? 'single' : 'web'] }];
}

export const labelFeatures: Readonly<Record<string, Feature>> = {
  ...Object.fromEntries(
    Object.entries(labelUses).map(([label, [values, kinds, needs = {}]]): [string, Feature] => {
      const variants = values.map(
        (value) => (number: number) => merged(needs, labels({ [label]: value.replaceAll('#', String(10 + number)) })),
      );
      return [label, { variants, kinds }];
    }),
  ),
  'shoal.http.routes.NAME.KEY': {
    kinds: ['web'],
    variants: ['/api', '/admin'].map(
      (path) => (number) => labels({ 'shoal.http.host': `a${10 + number}.test`, 'shoal.http.routes.more.path': path }),
    ),
  },
  'shoal.ports.PORT': {
    kinds: ['web'],
    variants: ['127.0.0.1', '::1'].map((address) => (number) => labels({ [`shoal.ports.${8000 + number}`]: address })),
  },
  ...Object.fromEntries(
    rowsOn('service')
      .filter(({ name, pattern }) => !pattern && !(name in labelUses))
      .map(featureOfRow),
  ),
};

/** Lists are joined, and of other values the later one counts. */
export function merged(first: Part, second: Part): Part {
  const entries = Object.entries(second).map(([key, value]) => {
    const known = first[key];
    if (Array.isArray(known) && Array.isArray(value)) return [key, [...known, ...value]];
    const areMaps = [known, value].every((one) => typeof one === 'object' && one !== null && !Array.isArray(one));
    return [key, areMaps ? merged(known as Part, value as Part) : value];
  });
  return { ...first, ...Object.fromEntries(entries) };
}

const key = (name: string, values: readonly unknown[], kinds?: readonly Kind[]): Feature => ({
  variants: values.map((value) => name.split('.').reduceRight((inner, one) => ({ [one]: inner }), value) as Part),
  kinds,
});

/** Keys that Docker's client reads as Compose does. Lists are out of order on purpose. */
export const commonFeatures: Readonly<Record<string, Feature>> = {
  image: key('image', ['local:1', 'app:2', 'app', 'docker.io/library/app:3', 'registry.example/team/app:1']),
  environment: key('environment', [['Z=1', 'A=2', 'A1=3'], { MODE: 'x', LEVEL: 3 }]),
  envFile: key('env_file', ['app.env', ['app.env']]),
  labels: key('labels', [{ tier: 'front' }, ['b=1', 'a']]),
  serviceLabels: key('deploy.labels', [{ team: 'a' }, { team: 'b', empty: '' }]),
  command: key('command', ['serve --port "8 0"', ['sh', '-c', 'echo {{.Task.Slot}} {{ other }}']]),
  entrypoint: key('entrypoint', ['/start now', ['/init']]),
  process: {
    variants: [
      { user: '1000:1000', working_dir: '/app', init: true, tty: true, stdin_open: true },
      { read_only: true, init: false, stop_signal: 'SIGINT', stop_grace_period: '10s' },
      { stop_grace_period: '1m30s', isolation: 'default' },
    ],
  },
  hostname: key('hostname', ['one', '{{.Node.Hostname}}'], except('sidecar', 'scheduled')),
  healthcheck: key('healthcheck', [
    { test: 'wget -q localhost', interval: '5s', retries: 3 },
    { test: ['CMD', 'true'], timeout: '1s', start_period: '2s' },
    { disable: true },
  ]),
  extraHosts: key(
    'extra_hosts',
    [['z:10.0.0.9', 'a:10.0.0.8'], { z: '10.0.0.9', m: '::1', a: '10.0.0.10' }],
    networked,
  ),
  dns: {
    kinds: networked,
    variants: [{ dns: ['9.9.9.9', '1.1.1.1'] }, { dns: '9.9.9.9', dns_search: ['b.example', 'a.example'] }],
  },
  capabilities: { variants: [{ cap_add: ['SYS_TIME', 'net_admin'] }, { cap_drop: ['ALL'], cap_add: ['CAP_CHOWN'] }] },
  ulimits: key('ulimits', [{ nproc: 100, nofile: { soft: 10, hard: 20 }, core: 0 }, { memlock: -1 }]),
  sysctls: key('sysctls', [{ 'kernel.shmmax': 1024 }, ['kernel.sem=1', 'kernel.msgmax=2']]),
  logging: key('logging', [{ driver: 'json-file', options: { 'max-size': '1m' } }, { options: { tag: 'x' } }]),
  volumes: key('volumes', [
    ['data:/data', '/srv/z:/z:ro', '/anonymous', './here:/here'],
    [
      { type: 'volume', source: 'shared', target: '/shared', volume: { nocopy: true } },
      { type: 'tmpfs', target: '/scratch', tmpfs: { size: 4096 } },
    ],
    ['outer:/outer'],
    ['/srv/b:/b', 'named:/named:ro', { type: 'tmpfs', target: '/plain' }],
  ]),
  secrets: key('secrets', [['key', 'cert'], [{ source: 'key', target: 'k', uid: '5', gid: '6', mode: 0o400 }]]),
  configs: key('configs', [
    ['conf', 'page'],
    [
      { source: 'page', target: '/z' },
      { source: 'conf', target: '/a' },
    ],
  ]),
  networks: key(
    'networks',
    [
      { front: { aliases: ['z', 'a'] }, back: {} },
      { default: {}, back: { aliases: ['b'] } },
    ],
    networked,
  ),
  ports: {
    kinds: ['web'],
    variants: [
      (number) => ({ ports: [`${7000 + number}:53/udp`, `${7000 + number}:53`, '90', '85/udp'] }),
      (number) => ({ ports: [`${6000 + 2 * number}-${6001 + 2 * number}:70-71`] }),
      (number) => ({ ports: [{ target: 99, published: 5000 + number, mode: 'host' }] }),
    ],
  },
  endpointMode: key('deploy.endpoint_mode', ['vip', 'dnsrr'], ['single', 'global']),
  replicas: key('deploy.replicas', [0, 1, 3, 4], ['web', 'autoscaled', 'canary', 'sidecar']),
  update: key(
    'deploy.update_config',
    [
      { order: 'start-first' },
      { parallelism: 2, delay: '3s', failure_action: 'rollback' },
      { parallelism: 0, monitor: '5s' },
    ],
    lasting,
  ),
  rollback: key(
    'deploy.rollback_config',
    [{ parallelism: 2 }, { order: 'start-first', max_failure_ratio: 0.3 }],
    lasting,
  ),
  restart: key('deploy.restart_policy', [
    { condition: 'on-failure', max_attempts: 2 },
    { condition: 'none', delay: '5s', window: '1m' },
  ]),
  limits: key('deploy.resources.limits', [{ cpus: '0.5' }, { cpus: '1.25', memory: '1G' }], except('scheduled')),
  reservations: key('deploy.resources.reservations', [{ cpus: '0.25', memory: '64M' }, { memory: '3G' }]),
  placement: key('deploy.placement', [
    { constraints: ['node.role == worker', 'node.labels.zone==b'] },
    { constraints: ['node.labels.zone == a'] },
    { constraints: ['node.labels.zone == nowhere'] },
  ]),
  spread: key(
    'deploy.placement',
    [{ preferences: [{ spread: 'node.labels.zone' }] }, { max_replicas_per_node: 1 }],
    ['web'],
  ),
};

/** Keys that Docker's client accepts, and drops or reads otherwise. */
export const droppedFeatures: Readonly<Record<string, Feature>> = {
  dependsOn: key('depends_on', [['base']]),
  restartKey: key('restart', ['no', 'on-failure:3']),
  tmpfs: key('tmpfs', ['/run', ['/run:size=1m', '/tmp']]),
  // Without the folder's creation, which the daemon adds only to binds without options.
  propagation: key('volumes', [['/srv/c:/c:ro,rslave']]),
  shmSize: key('shm_size', ['128m']),
  privileged: key('privileged', [true]),
  address: { kinds: ['web'], variants: [(number) => ({ ports: [`127.0.0.1:${4000 + number}:40`] })] },
};

/** Keys that Docker's client refuses. */
export const composeFeatures: Readonly<Record<string, Feature>> = {
  order: key('depends_on', [
    { base: { condition: 'service_healthy', restart: true } },
    { setup: { condition: 'service_completed_successfully' } },
  ]),
  preStart: key(
    'pre_start',
    [[{ command: 'migrate' }], [{ command: 'a' }, { command: 'b', image: 'tool:1' }]],
    ['global'],
  ),
  canaries: key('deploy.update_config.canaries', [1, 2], ['web']),
  content: key('configs', [[{ source: 'inline', target: '/inline' }]]),
};
