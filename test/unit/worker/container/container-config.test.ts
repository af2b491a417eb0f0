import assert from 'node:assert/strict';
import { containerName } from '../../../../src/model/task/task-names.js';
import type { ContainerSpecInit, TaskInit, TaskSpecInit } from '../../../../src/model/types.js';
import { containerConfig } from '../../../../src/worker/container/container-config.js';
import { containerLabels, labelNames, specHash } from '../../../../src/worker/container/labels.js';
import {
  hasLostIngressAddress,
  type NodeReachability,
  portBindings,
  publicPortRange,
} from '../../../../src/worker/container/ports.js';
import type { Container, ContainerConfig } from '../../../../src/worker/engine/container.js';
import { pullReference } from '../../../../src/worker/engine/docker-engine.js';
import { assignedTask, taskID } from '../../../helpers/worker/worker-node.js';

const node = 'node0000000000000000000001';
const description = { Hostname: 'host-a', Platform: { OS: 'linux', Architecture: 'x86_64' } };

const noFiles = { Mounts: [], Binds: [] };

/** The config as it is sent: without undefined fields. */
const sent = (config: ContainerConfig) => JSON.parse(JSON.stringify(config)) as ContainerConfig;
const ofTask = (container: ContainerSpecInit, init: TaskInit = {}) =>
  sent(containerConfig(assignedTask(1, node, container, init), { address: '10.0.0.1', description }, noFiles, []));
const ofSpec = (spec: TaskSpecInit) =>
  ofTask({}, { Spec: { ...spec, ContainerSpec: { Image: 'web', ...spec.ContainerSpec } } });

describe('the container of a task', () => {
  it('omits everything that the spec does not set', () => {
    const { Labels, ...rest } = ofTask({});
    assert.deepEqual(rest, {
      Image: 'web',
      Env: [],
      StopTimeout: 10,
      ExposedPorts: {},
      HostConfig: { Mounts: [], PortBindings: {} },
    });
    assert.deepEqual(Object.keys(Labels).sort(), Object.values(labelNames).sort());
  });

  const cases: [field: string, container: ContainerSpecInit, expected: Partial<ContainerConfig>][] = [
    ['Env', { Env: ['A=1', 'B=ü=2'] }, { Env: ['A=1', 'B=ü=2'] }],
    ['Command', { Command: ['sh', '-c'], Args: ['exit'] }, { Entrypoint: ['sh', '-c'], Cmd: ['exit'] }],
    ['Args', { Args: ['--fast'] }, { Cmd: ['--fast'] }],
    ['Dir', { Dir: '/srv' }, { WorkingDir: '/srv' }],
    ['User', { User: 'web:users' }, { User: 'web:users' }],
    ['Hostname', { Hostname: 'one' }, { Hostname: 'one' }],
    ['TTY', { TTY: true }, { Tty: true }],
    ['OpenStdin', { OpenStdin: true }, { OpenStdin: true }],
    ['StopSignal', { StopSignal: 'SIGQUIT' }, { StopSignal: 'SIGQUIT' }],
    ['StopGracePeriod', { StopGracePeriod: 2.5e9 }, { StopTimeout: 3 }],
    ['StopGracePeriod 0', { StopGracePeriod: 0 }, { StopTimeout: 0 }],
    [
      'Healthcheck',
      {
        Healthcheck: {
          Test: ['CMD', 'ok'],
          Interval: 1e9,
          Timeout: 2e9,
          StartPeriod: 3e9,
          StartInterval: 4e9,
          Retries: 5,
        },
      },
      {
        Healthcheck: {
          Test: ['CMD', 'ok'],
          Interval: 1e9,
          Timeout: 2e9,
          StartPeriod: 3e9,
          StartInterval: 4e9,
          Retries: 5,
        },
      },
    ],
    ['Healthcheck none', { Healthcheck: { Test: ['NONE'] } }, { Healthcheck: { Test: ['NONE'] } }],
  ];
  for (const [field, container, expected] of cases) {
    it(`has ${field}`, () => {
      const config = ofTask(container);
      for (const [name, value] of Object.entries(expected)) {
        assert.deepEqual(config[name as keyof ContainerConfig], value);
      }
    });
  }

  const hostCases: [field: string, container: ContainerSpecInit, expected: Partial<ContainerConfig['HostConfig']>][] = [
    ['Groups', { Groups: ['10', 'disk'] }, { GroupAdd: ['10', 'disk'] }],
    ['Init true', { Init: true }, { Init: true }],
    ['Init false', { Init: false }, { Init: false }],
    ['Init unset', {}, { Init: undefined }],
    ['ReadOnly', { ReadOnly: true }, { ReadonlyRootfs: true }],
    ['CapabilityAdd', { CapabilityAdd: ['CAP_NET_ADMIN'] }, { CapAdd: ['CAP_NET_ADMIN'] }],
    ['CapabilityDrop', { CapabilityDrop: ['ALL'] }, { CapDrop: ['ALL'] }],
    [
      'Ulimits',
      { Ulimits: [{ Name: 'nofile', Soft: 10, Hard: -1 }] },
      { Ulimits: [{ Name: 'nofile', Soft: 10, Hard: -1 }] },
    ],
    ['Sysctls', { Sysctls: { 'net.core.somaxconn': '99' } }, { Sysctls: { 'net.core.somaxconn': '99' } }],
    ['OomScoreAdj', { OomScoreAdj: -5 }, { OomScoreAdj: -5 }],
    ['Isolation', { Isolation: 'default' }, { Isolation: 'default' }],
    [
      'Hosts, every alias as host:IP',
      { Hosts: ['10.0.0.9 db database', '  ::1\tsix '] },
      { ExtraHosts: ['db:10.0.0.9', 'database:10.0.0.9', 'six:::1'] },
    ],
    [
      'DNSConfig',
      { DNSConfig: { Nameservers: ['10.0.0.53'], Search: ['example.com'], Options: ['ndots:2'] } },
      { Dns: ['10.0.0.53'], DnsSearch: ['example.com'], DnsOptions: ['ndots:2'] },
    ],
    [
      'a bind mount',
      {
        Mounts: [
          {
            Type: 'bind',
            Source: '/a',
            Target: '/b',
            ReadOnly: true,
            BindOptions: { Propagation: 'rslave', NonRecursive: true },
          },
        ],
      },
      {
        Mounts: [
          {
            Type: 'bind',
            Source: '/a',
            Target: '/b',
            ReadOnly: true,
            BindOptions: { Propagation: 'rslave', NonRecursive: true },
          },
        ],
      },
    ],
    [
      'a volume mount',
      {
        Mounts: [
          {
            Type: 'volume',
            Source: 'data',
            Target: '/data',
            VolumeOptions: {
              NoCopy: true,
              Labels: { a: 'b' },
              DriverConfig: { Name: 'local', Options: { type: 'tmpfs' } },
              Subpath: 'sub',
            },
          },
        ],
      },
      {
        Mounts: [
          {
            Type: 'volume',
            Source: 'data',
            Target: '/data',
            VolumeOptions: {
              NoCopy: true,
              Labels: { a: 'b' },
              DriverConfig: { Name: 'local', Options: { type: 'tmpfs' } },
              Subpath: 'sub',
            },
          },
        ],
      },
    ],
    [
      'a tmpfs mount',
      { Mounts: [{ Type: 'tmpfs', Target: '/t', TmpfsOptions: { SizeBytes: 4096, Mode: 0o1777 } }] },
      { Mounts: [{ Type: 'tmpfs', Target: '/t', TmpfsOptions: { SizeBytes: 4096, Mode: 0o1777 } }] },
    ],
    [
      'Privileges',
      {
        Privileges: {
          NoNewPrivileges: true,
          SELinuxContext: { User: 'u', Role: 'r', Type: 't', Level: 's0' },
          Seccomp: { Mode: 'custom', Profile: Buffer.from('{"defaultAction":"SCMP_ACT_ALLOW"}') },
          AppArmor: { Mode: 'disabled' },
        },
      },
      {
        SecurityOpt: [
          'label=user:u',
          'label=role:r',
          'label=type:t',
          'label=level:s0',
          'seccomp={"defaultAction":"SCMP_ACT_ALLOW"}',
          'apparmor=unconfined',
          'no-new-privileges',
        ],
      },
    ],
    [
      'Privileges that are let go',
      {
        Privileges: {
          SELinuxContext: { Disable: true },
          Seccomp: { Mode: 'unconfined' },
          AppArmor: { Mode: 'default' },
        },
      },
      { SecurityOpt: ['label=disable', 'seccomp=unconfined'] },
    ],
  ];
  for (const [field, container, expected] of hostCases) {
    it(`has ${field}`, () => {
      const { HostConfig } = ofTask(container);
      for (const [name, value] of Object.entries(expected)) {
        assert.deepEqual(HostConfig[name as keyof typeof HostConfig], value);
      }
    });
  }

  it('has resource limits, but no reservations', () => {
    const limited = (Limits: object, Reservations = {}) => {
      const { Mounts, PortBindings, ...rest } = ofSpec({ Resources: { Limits, Reservations } }).HostConfig;
      return rest;
    };
    assert.deepEqual(limited({ NanoCPUs: 5e8, MemoryBytes: 64e6, Pids: 20 }, { NanoCPUs: 1e8, MemoryBytes: 5e6 }), {
      CpuPeriod: 100_000,
      CpuQuota: 50_000,
      Memory: 64e6,
      PidsLimit: 20,
    });
    assert.deepEqual(limited({ NanoCPUs: 64e9, Pids: -1 }), { CpuPeriod: 100_000, CpuQuota: 6_400_000 });
    assert.deepEqual(limited({}, { MemoryBytes: 5e6 }), {});
  });

  it('has a limit of CPUs as Docker sends it, and as a quota where an engine would reject that', () => {
    const cpusOf = (NanoCPUs: number, OptionLabels = {}) => {
      const Spec = { Resources: { Limits: { NanoCPUs } }, ContainerSpec: { Image: 'web', OptionLabels } };
      const Resources = { NanoCPUs: 2e9, MemoryBytes: 0, GenericResources: [] };
      const twoCPUs = { address: '10.0.0.1', description: { ...description, Resources } };
      const { HostConfig } = containerConfig(assignedTask(1, node, {}, { Spec }), twoCPUs, noFiles, []);
      const { NanoCpus, CpuPeriod, CpuQuota } = HostConfig;
      return [NanoCpus, CpuPeriod, CpuQuota];
    };
    assert.deepEqual(cpusOf(5e8), [5e8, undefined, undefined]);
    assert.deepEqual(cpusOf(2e9), [2e9, undefined, undefined]);
    assert.deepEqual(cpusOf(2.5e9), [undefined, 100_000, 250_000]);
    assert.deepEqual(cpusOf(5e8, { 'shoal.cpu-period': '50000' }), [undefined, 50_000, 50_000]);
    assert.deepEqual(cpusOf(5e8, { 'shoal.cpu-quota': '20000' }), [undefined, 100_000, 20_000]);
  });

  it('has the requested swap in addition to its memory, and the swappiness', () => {
    const swapOf = (parts: object) => {
      const { MemorySwap, MemorySwappiness } = ofSpec({
        Resources: { Limits: { MemoryBytes: 64e6 }, ...parts },
      }).HostConfig;
      return [MemorySwap, MemorySwappiness];
    };
    assert.deepEqual(swapOf({}), [undefined, undefined]);
    assert.deepEqual(swapOf({ SwapBytes: 0, MemorySwappiness: 0 }), [64e6, 0]);
    assert.deepEqual(swapOf({ SwapBytes: 10e6, MemorySwappiness: 60 }), [74e6, 60]);
    assert.deepEqual(swapOf({ SwapBytes: -1, MemorySwappiness: -1 }), [-1, undefined]);
  });

  it('has the log driver, and its options even without a driver’s name', () => {
    const logOf = (LogDriver: TaskSpecInit['LogDriver']) => ofSpec({ LogDriver }).HostConfig.LogConfig;
    const Options = { 'max-size': '1m' };
    assert.deepEqual(logOf({ Name: 'json-file', Options }), { Type: 'json-file', Config: Options });
    assert.deepEqual(logOf({ Options }), { Type: '', Config: Options });
    assert.deepEqual(logOf({ Name: 'none' }), { Type: 'none', Config: {} });
    assert.equal(logOf(undefined), undefined);
  });

  it('may open as many files on every engine, as far as the machine allows, unless its spec has a limit', () => {
    const limits = (descriptorLimit: number, container: ContainerSpecInit = {}) => {
      const host = { address: '10.0.0.1', description, descriptorLimit };
      const { Ulimits } = containerConfig(assignedTask(1, node, container), host, noFiles, []).HostConfig;
      return Ulimits?.map(({ Name, Soft, Hard }) => `${Name}=${Soft}:${Hard}`).join();
    };
    assert.equal(limits(2 ** 20), 'nofile=524288:524288');
    assert.equal(limits(20_000, { Ulimits: [{ Name: 'core' }] }), 'core=0:0,nofile=20000:20000');
    assert.equal(limits(2 ** 20, { Ulimits: [{ Name: 'nofile', Soft: 10, Hard: 20 }] }), 'nofile=10:20');
    assert.equal(limits(4096), undefined);
  });

  it('keeps the set fields of a structure whose first field is empty', () => {
    const { Healthcheck, HostConfig } = ofTask({
      Healthcheck: { Interval: 1e9 },
      DNSConfig: { Options: ['ndots:2'] },
      Ulimits: [{ Name: 'core', Soft: 0, Hard: 0 }],
      Mounts: [
        {
          Type: 'volume',
          Source: 'data',
          Target: '/d',
          VolumeOptions: { DriverConfig: { Options: { o: 'size=1m' } } },
        },
        { Type: 'tmpfs', Target: '/t', TmpfsOptions: { Mode: 0o700 } },
      ],
    });
    assert.deepEqual(Healthcheck, { Interval: 1e9 });
    assert.deepEqual(HostConfig.DnsOptions, ['ndots:2']);
    assert.deepEqual(HostConfig.Ulimits, [{ Name: 'core', Soft: 0, Hard: 0 }]);
    const [volume, tmpfs] = HostConfig.Mounts ?? [];
    assert.deepEqual(volume?.VolumeOptions?.DriverConfig, { Name: '', Options: { o: 'size=1m' } });
    assert.deepEqual(tmpfs?.TmpfsOptions, { Mode: 0o700 });
  });

  it('has the driver options of its networks, both overlay networks and the engine’s own', () => {
    const driverOptions = { 'com.docker.network.endpoint.ifname': 'lan0' };
    const task = assignedTask(1, node, {});
    const place = {
      ...{ network: 'bridge-id', name: 'lan', gateway: '10.1.0.1' },
      ...{ address: '10.1.0.5', address6: '', driverOptions },
    };
    const attached = sent(containerConfig(task, { address: '10.0.0.1', description }, noFiles, [place]));
    assert.deepEqual(attached.NetworkingConfig?.EndpointsConfig, {
      'bridge-id': { IPAMConfig: { IPv4Address: '10.1.0.5' }, DriverOpts: driverOptions },
    });
    const own = ofSpec({ Networks: [{ Target: 'bridge', DriverOpts: driverOptions }] });
    assert.deepEqual(own.NetworkingConfig?.EndpointsConfig, { bridge: { DriverOpts: driverOptions } });
    assert.equal(ofSpec({ Networks: [{ Target: 'bridge' }] }).NetworkingConfig, undefined);
  });

  it('has the options that labels of its service set', () => {
    const OptionLabels = {
      'shoal.devices': '/dev/fuse,vendor.com/tpu=0',
      'shoal.gpus': '2',
      'shoal.mac-address': '02:42:ac:11:00:02',
      'shoal.security-opt': 'systempaths=unconfined',
    };
    const privileges = { Privileges: { NoNewPrivileges: true } };
    const gpus = ['a', 'b'].map((Value) => ({ NamedResourceSpec: { Kind: 'NVIDIA-GPU', Value } }));
    const made = ofTask({ ...privileges, OptionLabels }, { AssignedGenericResources: gpus });
    assert.deepEqual(made.HostConfig.SecurityOpt, ['no-new-privileges', 'systempaths=unconfined']);
    assert.deepEqual(made.HostConfig.DeviceRequests, [
      { Driver: 'cdi', Count: 0, DeviceIDs: ['vendor.com/tpu=0'], Capabilities: [] },
      { Driver: '', Count: 0, DeviceIDs: ['a', 'b'], Capabilities: [['gpu']] },
    ]);
    assert.deepEqual(made.NetworkingConfig?.EndpointsConfig, { bridge: { MacAddress: '02:42:ac:11:00:02' } });
    assert.throws(() => ofTask({ OptionLabels: { 'shoal.newer': 'x' } }), { code: 'not-supported' });
  });

  it('has its MAC address in the way that the engine knows', () => {
    const OptionLabels = { 'shoal.mac-address': '02:42:ac:11:00:02' };
    const lan = { network: 'bridge-id', name: 'lan', gateway: '10.1.0.1', address: '10.1.0.5', address6: '' };
    const on = (EngineVersion: string) => {
      const engine = { ...description, Engine: { EngineVersion, Labels: {}, Plugins: [] } };
      const task = assignedTask(1, node, { OptionLabels });
      return sent(containerConfig(task, { address: '10.0.0.1', description: engine }, noFiles, [lan]));
    };
    const [old, recent] = [on('20.10.24'), on('28.5.2')];
    assert.deepEqual([old.MacAddress, old.HostConfig.NetworkMode], ['02:42:ac:11:00:02', 'lan']);
    assert.deepEqual([recent.MacAddress, recent.HostConfig.NetworkMode], [undefined, 'bridge-id']);
    assert.equal(recent.NetworkingConfig?.EndpointsConfig['bridge-id']?.MacAddress, '02:42:ac:11:00:02');
  });

  it('has folders of the node made for it, by engines of any version', () => {
    const Mounts = [
      { Type: 'bind', Source: '/srv/new', Target: '/a', ReadOnly: true, BindOptions: { CreateMountpoint: true } },
    ];
    const on = (EngineVersion: string) => {
      const Engine = { EngineVersion, Labels: {}, Plugins: [] };
      const task = assignedTask(1, node, { Mounts });
      return sent(containerConfig(task, { address: '10.0.0.1', description: { ...description, Engine } }, noFiles, []))
        .HostConfig;
    };
    assert.deepEqual(on('20.10.24').Binds, ['/srv/new:/a:ro']);
    assert.deepEqual(on('20.10.24').Mounts, []);
    assert.deepEqual(on('23.0.1').Mounts?.[0]?.BindOptions, { CreateMountpoint: true });
    assert.equal(on('23.0.1').Binds, undefined);
  });

  it('has the folders of its bind mounts labelled for SELinux', () => {
    const Mounts = [
      { Type: 'bind', Source: '/srv', Target: '/a', ReadOnly: true, BindOptions: { Propagation: 'rslave' } },
      { Type: 'bind', Source: '/srv', Target: '/b' },
    ];
    const OptionLabels = { 'shoal.volumes.selinux': '/a:Z' };
    const { HostConfig } = ofTask({ Mounts, OptionLabels });
    assert.deepEqual(HostConfig.Binds, ['/srv:/a:ro,rslave,Z']);
    assert.deepEqual(
      HostConfig.Mounts?.map(({ Target }) => Target),
      ['/b'],
    );
    const notRecursive = [{ ...Mounts[0]!, BindOptions: { NonRecursive: true } }];
    assert.throws(() => ofTask({ Mounts: notRecursive, OptionLabels }), { code: 'not-supported' });
  });

  it('shares the namespaces of the container that a manager has chosen', () => {
    const OptionLabels = { 'shoal.network-mode': 'service:vpn', 'shoal.pid': 'service:vpn', 'shoal.ipc': 'private' };
    const { HostConfig, NetworkingConfig } = ofTask({ OptionLabels }, { NamespaceContainer: 'vpn.1.id' });
    const { NetworkMode, PidMode, IpcMode } = HostConfig;
    assert.deepEqual([NetworkMode, PidMode, IpcMode], ['container:vpn.1.id', 'container:vpn.1.id', 'private']);
    assert.equal(NetworkingConfig, undefined);
    const volumes = { OptionLabels: { 'shoal.volumes-from': 'service:app:ro' } };
    assert.deepEqual(ofTask(volumes, { NamespaceContainer: 'app.1.id' }).HostConfig.VolumesFrom, ['app.1.id:ro']);
  });

  it('has the files of its secrets and configs in addition to its mounts', () => {
    const own = assignedTask(1, node, { Mounts: [{ Type: 'bind', Source: '/a', Target: '/b' }] });
    const files = { Mounts: [{ Type: 'bind', Source: '/run/1', Target: '/key' }], Binds: ['/run/2:/conf:ro,Z'] };
    const { HostConfig } = sent(containerConfig(own, { address: '10.0.0.1', description }, files, []));
    assert.deepEqual(
      HostConfig.Mounts?.map(({ Target }) => Target),
      ['/b', '/key'],
    );
    assert.deepEqual(HostConfig.Binds, files.Binds);
  });

  it('gets its generic resources as environment variables', () => {
    const { Env } = ofTask(
      { Env: ['A=1'] },
      {
        AssignedGenericResources: [
          { NamedResourceSpec: { Kind: 'gpu', Value: 'one' } },
          { NamedResourceSpec: { Kind: 'gpu', Value: 'two' } },
          { DiscreteResourceSpec: { Kind: 'ssd', Value: 3 } },
        ],
      },
    );
    assert.deepEqual(Env, ['A=1', 'DOCKER_RESOURCE_GPU=one,two', 'DOCKER_RESOURCE_SSD=3']);
  });

  it('binds ingress ports to the node’s address and host-mode ports to all addresses', () => {
    const port = (TargetPort: number, PublishedPort: number, PublishMode: string, Protocol = 'tcp') => ({
      TargetPort,
      PublishedPort,
      PublishMode,
      Protocol,
    });
    const config = ofSpec({
      EndpointPorts: [
        port(80, 8080, 'ingress'),
        port(80, 8081, 'ingress'), // another published port of the same target
        port(53, 5353, 'host', 'udp'),
        port(80, 8082, 'host'),
        port(9000, 0, 'host', 'sctp'),
      ],
    });
    assert.deepEqual(config.HostConfig.PortBindings, {
      '80/tcp': [
        { HostIp: '10.0.0.1', HostPort: '' },
        { HostIp: '', HostPort: '8082' },
      ],
      '53/udp': [{ HostIp: '', HostPort: '5353' }],
      '9000/sctp': [{ HostIp: '', HostPort: '' }],
    });
    assert.deepEqual(Object.keys(config.ExposedPorts ?? {}).sort(), ['53/udp', '80/tcp', '9000/sctp']);
  });

  it('binds ports with host IPs to those only, and not to the node’s address', () => {
    const port = (TargetPort: number, PublishMode: string, HostIPs: string[], PublishedPort = TargetPort) => ({
      TargetPort,
      PublishedPort,
      PublishMode,
      Protocol: 'tcp',
      HostIPs,
    });
    const bindings = (node: Partial<NodeReachability>, ...EndpointPorts: ReturnType<typeof port>[]) => {
      const task = assignedTask(1, '', {}, { Spec: { ContainerSpec: { Image: 'db' }, EndpointPorts } });
      return portBindings(task, { address: '10.0.0.1', ...node });
    };
    const [local, open] = [
      { HostIp: '127.0.0.1', HostPort: '61000-65535' },
      { HostIp: '10.0.0.1', HostPort: '' },
    ];
    assert.deepEqual(bindings({}, port(1, 'ingress', ['10.0.0.1']), port(2, 'host', ['127.0.0.1', '::1'])), {
      '1/tcp': [local],
      '2/tcp': [
        { HostIp: '127.0.0.1', HostPort: '2' },
        { HostIp: '::1', HostPort: '2' },
      ],
    });
    const both = [port(1, 'ingress', ['127.0.0.1'], 8080), port(1, 'ingress', [], 8081)];
    assert.deepEqual(bindings({}, ...both), { '1/tcp': [open] }, 'who publishes it everywhere too has nothing to hide');
    const [ingress, host] = [port(1, 'ingress', []), port(2, 'host', [])];
    const publishAddress = '192.168.0.1'; // --publish-addr
    assert.deepEqual(bindings({ publishAddress, acceptsTunnelTraffic: true }, ingress, host), {
      '2/tcp': [{ HostIp: publishAddress, HostPort: '2' }],
    });
    assert.deepEqual(bindings({ acceptsTunnelTraffic: true, admitsBoundOnly: true }, ingress), { '1/tcp': [local] });
    assert.deepEqual(bindings({ publishAddress }, ingress), { '1/tcp': [open] }, 'there is no other way to it');
  });

  it('has to be replaced once the node has lost the address of its ingress ports', () => {
    const port = { TargetPort: 80, PublishedPort: 8080, Protocol: 'tcp' };
    const task = assignedTask(1, '', {}, { Spec: { ContainerSpec: { Image: 'db' }, EndpointPorts: [port] } });
    const isLost = (hostAddress: string, hostPort: number, targetPort = 80) => {
      const bindings = [{ hostAddress, hostPort, targetPort, protocol: 'tcp' }];
      return hasLostIngressAddress(task, { bindings } as unknown as Container, { address: '10.0.0.2' });
    };
    assert.deepEqual(
      [isLost('10.0.0.1', 32_768), isLost('10.0.0.2', 32_768), isLost('127.0.0.1', 61_000), isLost('10.0.0.1', 1, 81)],
      [true, false, false, false],
    );
  });

  it('never shares a port number between the node’s address and loopback, whatever the system’s port range', () => {
    for (const [systemPorts, expected] of [
      ['32768\t60999\n', ''],
      ['10000\t20000\n', ''],
      ['1024\t65535\n', '32768-60999'],
      ['61000\t61000\n', '32768-60999'],
      [undefined, '32768-60999'],
    ] as const) {
      const EndpointPorts = [{ TargetPort: 80, PublishedPort: 8080 }];
      const task = assignedTask(1, '', {}, { Spec: { ContainerSpec: { Image: 'web' }, EndpointPorts } });
      const node = { address: '10.0.0.1', publicPorts: publicPortRange(systemPorts) };
      assert.deepEqual(portBindings(task, node), { '80/tcp': [{ HostIp: node.address, HostPort: expected }] });
    }
  });

  it('has its templates expanded as in Docker, without changes to the spec', () => {
    const container: ContainerSpecInit = {
      Env: [
        'PLAIN={',
        'BARE',
        'A={{.Service.Name}}/{{.Service.ID}}/{{.Service.Labels.tier}}/{{index .Service.Labels "a.b"}}',
        'B={{.Node.ID}}/{{.Node.Hostname}}/{{.Node.Platform.OS}}/{{.Node.Platform.Architecture}}',
        'C={{.Task.ID}}/{{.Task.Name}}/{{.Task.Slot}}',
        'D={{join "-" .Service.Name .Task.Slot}}',
        '{{.Task.Slot}}=the name is no template',
      ],
      Hostname: '{{.Service.Name}}-{{.Task.Slot}}-{{.Node.Hostname}}',
      Args: ['{{.Task.Slot}}'],
      Labels: { label: '{{.Task.Slot}}' },
      Mounts: [
        { Type: 'bind', Source: '/data/{{.Task.Slot}}', Target: '/srv/{{.Service.Name}}' },
        {
          Type: 'volume',
          Source: 'data-{{.Task.Slot}}',
          Target: '/data',
          VolumeOptions: {
            Labels: { slot: '{{.Task.Slot}}' },
            DriverConfig: { Name: 'nfs', Options: { path: '/{{.Node.Hostname}}' } },
          },
        },
      ],
    };
    const config = ofTask(container, { ServiceLabels: { tier: 'front', 'a.b': 'c' } });
    assert.deepEqual(config.Env, [
      'PLAIN={',
      'BARE',
      'A=web/service0000000000000000000/front/c',
      `B=${node}/host-a/linux/x86_64`,
      `C=${taskID(1)}/web.1.${taskID(1)}/1`,
      'D=web-1',
      '{{.Task.Slot}}=the name is no template',
    ]);
    assert.equal(config.Hostname, 'web-1-host-a');
    assert.deepEqual(config.Cmd, ['{{.Task.Slot}}']);
    assert.equal(config.Labels.label, '{{.Task.Slot}}');
    const [bind, volume] = config.HostConfig.Mounts ?? [];
    assert.deepEqual([bind?.Source, bind?.Target], ['/data/1', '/srv/web']);
    assert.equal(volume?.Source, 'data-1');
    assert.deepEqual(volume?.VolumeOptions?.Labels, { slot: '1' });
    assert.deepEqual(volume?.VolumeOptions?.DriverConfig, { Name: 'nfs', Options: { path: '/host-a' } });
    const again = assignedTask(1, node, container, { ServiceLabels: { tier: 'other' } });
    assert.equal(config.Labels[labelNames.specHash], specHash(again.Spec)); // expanded templates do not change the hash
  });

  it('of a global service has its node’s id as slot', () => {
    assert.deepEqual(ofTask({ Env: ['S={{.Task.Slot}}'] }, { Slot: 0 }).Env, [`S=${node}`]);
  });

  it('is refused if a template is invalid, with Go’s error and the field', () => {
    const broken: [ContainerSpecInit, RegExp][] = [
      [
        { Env: ['A=1', 'B={{.Service.Nam}}'] },
        /: expanding env failed: expanding env "B=.*: template: expansion:1:\d+: executing "expansion".*Nam.* in type .* \(ContainerSpec\.Env\[1\]\)/,
      ],
      [
        { Hostname: '{{' },
        /: expanding hostname failed: template: expansion:1: unclosed action \(ContainerSpec\.Hostname\)/,
      ],
      [{ Env: ['A={{.Service.Labels.absent}}'] }, /map has no entry for key "absent"/],
      [{ Env: ['A={{secret "x"}}'] }, /function "secret" not defined/],
      [{ Env: ['A={{.constructor}}'] }, /evaluate field constructor/],
      [
        { Mounts: [{ Type: 'volume', Source: '{{.X}}', Target: '/a' }] },
        /: expanding mounts failed: expanding mount source "\{\{\.X\}\}": .*<\.X>: can't evaluate field X in type \*template\.Context \(ContainerSpec\.Mounts\[0\]\.Source\)/,
      ],
      [
        { Mounts: [{ Type: 'volume', Source: 'a', Target: '/a', VolumeOptions: { Labels: { k: '{{end}}' } } }] },
        /expanding volume labels: expanding map entry "k": .* \(ContainerSpec\.Mounts\[0\]\.VolumeOptions\.Labels\)/,
      ],
    ];
    for (const [container, words] of broken) assert.throws(() => ofTask(container), words);
  });

  it('on the host’s network binds no ports', () => {
    const config = ofSpec({ Networks: [{ Target: 'host' }], EndpointPorts: [{ TargetPort: 80, Protocol: 'tcp' }] });
    assert.equal(config.HostConfig.NetworkMode, 'host');
    assert.deepEqual(config.HostConfig.PortBindings, {});
  });

  it('is refused, naming the field, if this node does not support it', () => {
    assert.throws(() => ofSpec({ Networks: [{ Target: 'backend' }] }), /TaskTemplate\.Networks.*backend/);
    assert.throws(
      () => ofTask({ Privileges: { CredentialSpec: { Config: 'x' } } }),
      /ContainerSpec\.Privileges\.CredentialSpec\.Config/,
    );
  });

  it('has the user’s labels, which cannot override reserved ones', () => {
    const task = assignedTask(3, node, { Labels: { mine: 'x', [labelNames.nodeID]: 'another' } });
    const labels = containerLabels(task);
    assert.equal(labels.mine, 'x');
    assert.equal(labels[labelNames.nodeID], node);
    assert.equal(labels[labelNames.taskName], `web.3.${taskID(3)}`);
    assert.equal(labels[labelNames.serviceName], 'web');
  });

  it('is named after its slot, or after its node without one', () => {
    assert.equal(containerName(assignedTask(3, node, {})), `web.3.${taskID(3)}`);
    assert.equal(containerName(assignedTask(3, node, {}, { Slot: 0 })), `web.${node}.${taskID(3)}`);
  });
});

describe('the hash of a spec', () => {
  const hash = (spec: TaskSpecInit) => specHash(assignedTask(1, node, {}, { Spec: spec }).Spec);

  it('is equal for specs of the same container', () => {
    const one = hash({ ContainerSpec: { Image: 'web', Labels: { a: '1', b: '2' } } });
    assert.equal(one, hash({ ContainerSpec: { Labels: { b: '2', a: '1' }, Image: 'web', Env: [], User: '' } }));
    assert.equal(
      one,
      hash({ ContainerSpec: { Image: 'web', Labels: { a: '1', b: '2' } }, ForceUpdate: 3, Placement: {} }),
    );
  });

  it('differs for any other container', () => {
    const specs: TaskSpecInit[] = [
      { ContainerSpec: { Image: 'web' } },
      { ContainerSpec: { Image: 'web', Env: ['A=1'] } },
      { ContainerSpec: { Image: 'web', Env: ['A=1', 'B=2'] } },
      { ContainerSpec: { Image: 'web', Env: ['B=2', 'A=1'] } },
      { ContainerSpec: { Image: 'web', Args: ['A=1'] } },
      { ContainerSpec: { Image: 'web' }, EndpointPorts: [{ TargetPort: 80 }] },
      { ContainerSpec: { Image: 'web', Privileges: { Seccomp: { Mode: 'custom', Profile: Buffer.from('a') } } } },
      { ContainerSpec: { Image: 'web', Privileges: { Seccomp: { Mode: 'custom', Profile: Buffer.from('b') } } } },
    ];
    assert.equal(new Set(specs.map(hash)).size, specs.length);
  });
});

describe('the reference for a pull', () => {
  for (const [image, fromImage, tag] of [
    ['web', 'web', 'latest'],
    ['web:2', 'web', '2'],
    ['registry:5000/team/web', 'registry:5000/team/web', 'latest'],
    ['registry:5000/team/web:2', 'registry:5000/team/web', '2'],
    ['web@sha256:ab', 'web', 'sha256:ab'],
    ['registry:5000/web:2@sha256:ab', 'registry:5000/web', 'sha256:ab'],
  ] as const) {
    it(`for ${image} is ${fromImage} at ${tag}`, () => assert.deepEqual(pullReference(image), { fromImage, tag }));
  }
});
