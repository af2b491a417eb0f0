import assert from 'node:assert/strict';
import { fromJSON, toJSON } from '../../../../src/model/encoding/message-json.js';
import {
  composeOptionLabels,
  labelledComposeKeys,
} from '../../../../src/model/service/container-options/compose-labels.js';
import {
  containerOptionOf,
  containerOptions,
} from '../../../../src/model/service/container-options/container-options.js';
import { parseHooks } from '../../../../src/model/service/container-options/hooks.js';
import { composeNetworkLabels } from '../../../../src/model/service/container-options/network-options.js';
import { requirementsOfOptions } from '../../../../src/model/service/container-options/node-requirements.js';
import { parsePullPolicy } from '../../../../src/model/service/container-options/pull-policy.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import { validateServiceSpec } from '../../../../src/model/validate/service.js';

/** A service with these labels, as it is stored. */
function stored(Labels: Record<string, string>, more: object = {}) {
  const body = { Name: 'web', Labels, TaskTemplate: { ContainerSpec: { Image: 'nginx' } }, ...more };
  const spec = withStoredDefaults(fromJSON('ServiceSpec', body, 'Spec'));
  validateServiceSpec(spec);
  return spec;
}

/** A key of a compose file with a value, the label that it becomes, and what the engine gets. */
const conversions: readonly (readonly [key: string, value: unknown, label: string, engine: object])[] = [
  ['privileged', true, 'true', { Privileged: true }],
  [
    'devices',
    ['/dev/kvm', '/dev/ttyUSB0:/dev/ttyACM0:rw', '/dev/fuse:r'],
    '/dev/kvm,/dev/ttyUSB0:/dev/ttyACM0:rw,/dev/fuse:r',
    {
      Devices: [
        { PathOnHost: '/dev/kvm', PathInContainer: '/dev/kvm', CgroupPermissions: 'rwm' },
        { PathOnHost: '/dev/ttyUSB0', PathInContainer: '/dev/ttyACM0', CgroupPermissions: 'rw' },
        { PathOnHost: '/dev/fuse', PathInContainer: '/dev/fuse', CgroupPermissions: 'r' },
      ],
    },
  ],
  [
    'devices',
    [{ source: '/dev/kvm', target: '/dev/kvm', permissions: 'r' }],
    '/dev/kvm:/dev/kvm:r',
    { Devices: [{ PathOnHost: '/dev/kvm', PathInContainer: '/dev/kvm', CgroupPermissions: 'r' }] },
  ],
  [
    'devices',
    ['nvidia.com/gpu=0'],
    'nvidia.com/gpu=0',
    { DeviceRequests: [{ Driver: 'cdi', Count: 0, DeviceIDs: ['nvidia.com/gpu=0'], Capabilities: [] }] },
  ],
  ['device_cgroup_rules', ['c 189:* rmw'], 'c 189:* rmw', { DeviceCgroupRules: ['c 189:* rmw'] }],
  ['gpus', 'all', 'all', { DeviceRequests: [{ Driver: '', Count: -1, Capabilities: [['gpu']] }] }],
  [
    'gpus',
    [{ driver: 'nvidia', device_ids: ['0', '3'], capabilities: ['gpu', 'utility'] }],
    '[{"driver":"nvidia","device_ids":["0","3"],"capabilities":["gpu","utility"]}]',
    {
      DeviceRequests: [{ Driver: 'nvidia', Count: 0, DeviceIDs: ['0', '3'], Capabilities: [['gpu', 'utility']] }],
    },
  ],
  ['runtime', 'nvidia', 'nvidia', { Runtime: 'nvidia' }],
  ['shm_size', '256m', '256m', { ShmSize: 268_435_456 }],
  ['shm_size', 67_108_864, '67108864', { ShmSize: 67_108_864 }],
  ['pid', 'host', 'host', { PidMode: 'host' }],
  ['ipc', 'service:db', 'service:db', { IpcMode: 'service:db' }],
  ['network_mode', 'service:vpn', 'service:vpn', { NetworkMode: 'service:vpn' }],
  ['ipc', 'shareable', 'shareable', { IpcMode: 'shareable' }],
  ['uts', 'host', 'host', { UTSMode: 'host' }],
  ['userns_mode', 'host', 'host', { UsernsMode: 'host' }],
  ['cgroup', 'private', 'private', { CgroupnsMode: 'private' }],
  ['cgroup_parent', '/jobs', '/jobs', { CgroupParent: '/jobs' }],
  ['cpu_shares', 512, '512', { CpuShares: 512 }],
  ['cpuset', '0-2,4', '0-2,4', { CpusetCpus: '0-2,4' }],
  ['cpu_period', '50ms', '50ms', { CpuPeriod: 50_000 }],
  ['cpu_quota', 25_000, '25000', { CpuQuota: 25_000 }],
  ['cpu_rt_runtime', '400ms', '400ms', { CpuRealtimeRuntime: 400_000 }],
  ['mem_swappiness', 0, '0', { MemorySwappiness: 0 }],
  ['oom_kill_disable', true, 'true', { OomKillDisable: true }],
  ['storage_opt', { size: '10G' }, 'size=10G', { StorageOpt: { size: '10G' } }],
  ['annotations', ['a=1,2'], '["a=1,2"]', { Annotations: { a: '1,2' } }],
  [
    'security_opt',
    ['apparmor:mine', 'seccomp={"defaultAction":"SCMP_ACT_ALLOW","x":1}'],
    '["apparmor:mine","seccomp={\\"defaultAction\\":\\"SCMP_ACT_ALLOW\\",\\"x\\":1}"]',
    { SecurityOpt: ['apparmor=mine', 'seccomp={"defaultAction":"SCMP_ACT_ALLOW","x":1}'] },
  ],
];

describe('options of containers as labels', () => {
  for (const [key, value, text, engine] of conversions) {
    it(`converts ${key}: ${JSON.stringify(value)} of a compose file`, () => {
      const labels = composeOptionLabels(key, value);
      const [[label = '', written = ''] = []] = Object.entries(labels);
      assert.equal(label, `shoal.${key.replaceAll('_', '-')}`);
      assert.equal(written, text);
      assert.deepEqual(containerOptionOf(label)?.toEngine(text).HostConfig, engine);
      stored(labels);
    });
  }

  it('has a label for each part of blkio_config', () => {
    const labels = composeOptionLabels('blkio_config', {
      weight: 300,
      weight_device: [{ path: '/dev/sda', weight: 400 }],
      device_read_bps: [{ path: '/dev/sda', rate: '12mb' }],
    });
    assert.deepEqual(labels, {
      'shoal.blkio-config.weight': '300',
      'shoal.blkio-config.weight-device': '/dev/sda:400',
      'shoal.blkio-config.device-read-bps': '/dev/sda:12mb',
    });
    stored(labels);
  });

  it('knows each key of a compose file once, and each flag and label', () => {
    for (const field of ['name', 'flag', 'composeKey'] as const) {
      assert.equal(new Set(containerOptions.map((one) => one[field])).size, containerOptions.length, field);
    }
    assert.ok(labelledComposeKeys.includes('blkio_config'));
  });

  const refusals: readonly (readonly [Record<string, string>, RegExp, object?])[] = [
    [{ 'shoal.privileged': 'yes' }, /^Spec.Labels\["shoal.privileged"\]: "yes": expected true or false/],
    [{ 'shoal.shm_size': '64m' }, /"shoal.shm_size"\]: is not known; expected shoal.shm-size/],
    [{ 'shoal.pid': 'container:db' }, /"shoal.pid".*name the service instead of its container: service:NAME/],
    [{ 'shoal.network-mode': 'host' }, /"shoal.network-mode".*expected service:NAME/],
    [{ 'shoal.network-mode': 'service:web' }, /cannot share the namespaces of its own tasks/],
    [{ 'shoal.network-mode': 'service:a', 'shoal.pid': 'service:b' }, /"shoal.pid".*one other task only, here of a/],
    [
      { 'shoal.network-mode': 'service:vpn' },
      /cannot be combined with published ports: set them at vpn/,
      { EndpointSpec: { Ports: [{ TargetPort: 80 }] } },
    ],
    [{ 'shoal.volumes.selinux': '/data' }, /expected a target and z or Z/],
    [{ 'shoal.volumes.selinux': '/data:z' }, /there is no bind mount at \/data/],
    [{ 'shoal.cpu-count': '2' }, /"shoal.cpu-count".*Windows/],
    [{ 'shoal.volumes-from': 'db' }, /"shoal.volumes-from".*expected service:NAME/],
    [{ 'shoal.volumes-from': 'service:a:ro', 'shoal.pid': 'service:b' }, /one other task only/],
    [{ 'shoal.devices': 'kvm' }, /"shoal.devices".*expected \/dev\/NAME/],
    [{ 'shoal.security-opt': 'seccomp=/etc/profile.json' }, /content of a profile/],
    [{ 'shoal.memswap-limit': '1g' }, /"shoal.memswap-limit".*together with a memory limit/],
    [{ 'shoal.mac-address': '02:42:ac:11:00:02' }, /one replica/, { Mode: { Replicated: { Replicas: 2 } } }],
    [{ 'shoal.networks.lan.ipv4-address': '10.0.0.7' }, /one replica/, { Mode: { Global: {} } }],
    [{ 'shoal.networks.lan.ipv4': '10.0.0.7' }, /is not an option of a network; expected .*ipv4-address/],
    [{ 'shoal.networks.lan.ipv6-address': '10.0.0.7' }, /expected an IPv6 address/],
  ];
  for (const [labels, message, more] of refusals) {
    it(`refuses ${JSON.stringify(labels)}${more ? ` with ${JSON.stringify(more)}` : ''}`, () => {
      assert.throws(() => stored(labels, more), { code: 'invalid-argument', message });
    });
  }

  it('gives them to the tasks, but not to clients', () => {
    const spec = stored({ 'shoal.shm-size': '64m', mine: 'x' });
    assert.deepEqual(spec.TaskTemplate?.ContainerSpec?.OptionLabels, { 'shoal.shm-size': '64m' });
    assert.doesNotMatch(JSON.stringify(toJSON('ServiceSpec', spec)), /OptionLabels/);
  });

  it('needs permission for what could take over a node, and for nothing else', () => {
    const privileged = (labels: Record<string, string>) =>
      requirementsOfOptions(stored(labels).TaskTemplate!).privileged.length > 0;
    const allowed = [
      { 'shoal.privileged': 'false', 'shoal.ipc': 'private' },
      { 'shoal.security-opt': 'seccomp=unconfined,apparmor=unconfined' },
      { 'shoal.gpus': 'all' },
      { 'shoal.post-start': 'touch /ready' },
      { 'shoal.annotations': 'a=b' },
    ];
    const restricted = [
      { 'shoal.privileged': 'true' },
      { 'shoal.devices': '/dev/kvm' },
      { 'shoal.pid': 'host' },
      { 'shoal.security-opt': 'systempaths=unconfined' },
      { 'shoal.pre-stop': '[{"command":"sync","privileged":true}]' },
      { 'shoal.annotations': 'run.oci.handler=krun' },
    ];
    assert.deepEqual(
      allowed.filter((labels) => privileged(labels as unknown as Record<string, string>)),
      [],
    );
    assert.deepEqual(
      restricted.filter((labels) => !privileged(labels as unknown as Record<string, string>)),
      [],
    );
  });

  it('converts the options of a network', () => {
    const attachment = { aliases: ['db'], ipv4_address: '10.0.5.7', link_local_ips: ['169.254.8.8'], gw_priority: 1 };
    assert.deepEqual(composeNetworkLabels('shop_default', attachment), {
      'shoal.networks.shop_default.ipv4-address': '10.0.5.7',
      'shoal.networks.shop_default.link-local-ips': '169.254.8.8',
      'shoal.networks.shop_default.gw-priority': '1',
    });
    assert.throws(
      () => composeNetworkLabels('lan', { ipv4_address: 'fe80::1' }),
      /^Error: ipv4_address: expected an IPv4/,
    );
  });

  it('takes a command line that begins with a bracket for no JSON', () => {
    const commands = ['[ -f /ready ]', '["a" = "b" ]', ' [{"command":"touch /x"}]'].map(
      (text) => parseHooks(text)[0]?.command,
    );
    assert.deepEqual(commands, [
      ['[', '-f', '/ready', ']'],
      ['[a', '=', 'b', ']'],
      ['touch', '/x'],
    ]);
    for (const text of ['[]', '["touch","/x"]', '[{"command":']) assert.throws(() => parseHooks(text), /hook|JSON/);
  });

  it('reads when an image is pulled again', () => {
    const hours = (text: string) => (parsePullPolicy(text).refreshAfter_ms ?? Number.NaN) / 3_600_000;
    assert.deepEqual(['always', 'daily', 'weekly', 'every_12h', 'every_1w2d'].map(hours), [0, 24, 168, 12, 216]);
    assert.deepEqual(parsePullPolicy('never'), { refreshAfter_ms: undefined, pullsMissing: false });
    assert.throws(() => parsePullPolicy('build'), /expected one of always/);
  });
});
