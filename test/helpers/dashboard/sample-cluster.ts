import type { IncomingMessage, ServerResponse } from 'node:http';
import { encodeLogFrame, stderrStream, stdoutStream } from '../../../src/model/encoding/log-frames.js';
import type { NodeInit, OperationInit, ServiceSpecInit, TaskInit } from '../../../src/model/types.js';
import { localNodeID, type MemoryBackend } from '../memory-backend.js';

const minute_ms = 60_000;
const stackLabel = 'com.docker.stack.namespace';

/** Fills a cluster in memory with what a small company runs, and some of its problems. */
export function addSampleCluster(backend: MemoryBackend): void {
  const ago = (minutes: number) => new Date(Date.now() - minutes * minute_ms).toISOString();
  const history: { minutes: number; operation: OperationInit }[] = [];
  /** `minutes`: how long ago it happened. */
  const add = (minutes: number, ...operations: readonly OperationInit[]) =>
    history.push(...operations.map((operation) => ({ minutes, operation })));
  const nodeIDs = ['node1', 'node2', 'node3', 'node4', 'node5'].map((name, at) =>
    at === 0 ? localNodeID : `${name}00000000000000000000`,
  );
  for (const [at, ID] of nodeIDs.entries()) {
    const Node: NodeInit = {
      ID,
      CreatedAt: ago(40_000),
      Spec: {
        Role: at < 3 ? 'manager' : 'worker',
        Availability: at === 3 ? 'drain' : 'active',
        Labels: at > 2 ? { disk: 'ssd' } : {},
      },
      Description: {
        Hostname: `node-${at + 1}`,
        Platform: { OS: 'linux', Architecture: 'x86_64' },
        Resources: { NanoCPUs: 8e9, MemoryBytes: 32 * 2 ** 30 },
        Engine: { EngineVersion: '28.5.1', Labels: { 'shoal.version': '0.2.0' } },
      },
      Status: {
        State: 'ready',
        Addr: `10.0.0.${at + 1}`,
      },
      CertificateExpiry: new Date(Date.now() + (at === 1 ? 5 : 80) * 24 * 60 * minute_ms).toISOString(),
    };
    if (at === 0) add(40_000, { Action: 'update', Node }, { Action: 'observe', Node });
    else add(40_000, { Action: 'create', Node });
    if (at === 4)
      add(12, {
        Action: 'observe',
        Node: { ID, Status: { ...Node.Status, State: 'down', Message: 'heartbeat failure' } },
      });
  }
  const id = (name: string) => name.replace(/\W/g, '').padEnd(25, '0');
  const network = (name: string, subnet: string, stack: string, options: Record<string, string> = {}) =>
    add(30_000, {
      Action: 'create',
      Network: {
        ID: id(`net${name}`),
        CreatedAt: ago(30_000),
        Spec: {
          Name: name,
          Labels: { [stackLabel]: stack },
          DriverConfiguration: { Name: 'overlay', Options: options },
          Attachable: true,
        },
        IPAMOptions: { Configs: [{ Subnet: subnet }] },
      },
    });
  network('shop_front', '10.1.1.0/24', 'shop');
  network('shop_data', '10.1.2.0/24', 'shop', { encrypted: '' });
  network('monitoring_default', '10.1.3.0/24', 'monitoring');
  for (const [kind, name, stack] of [
    ['Secret', 'shop_db_password', 'shop'],
    ['Secret', 'shop_payment_key', 'shop'],
    ['Config', 'shop_nginx', 'shop'],
    ['Config', 'monitoring_rules', 'monitoring'],
  ] as const) {
    const object = {
      ID: id(name),
      CreatedAt: ago(20_000),
      Spec: { Name: name, Labels: { [stackLabel]: stack }, Data: Buffer.from('hidden') },
    };
    add(20_000, kind === 'Secret' ? { Action: 'create', Secret: object } : { Action: 'create', Config: object });
  }

  interface Sample {
    name: string;
    image: string;
    replicas: number;
    networks?: readonly string[];
    published?: number;
    secrets?: readonly string[];
    configs?: readonly string[];
    isGlobal?: boolean;
    tasks: readonly Partial<TaskInit>[];
  }
  const service = ({
    name,
    image,
    replicas,
    networks = [],
    published,
    secrets = [],
    configs = [],
    isGlobal,
    tasks,
  }: Sample) => {
    const [stack = ''] = name.split('_');
    const ContainerSpec = {
      Image: image,
      Secrets: secrets.map((secret) => ({ SecretID: id(secret), SecretName: secret })),
      Configs: configs.map((config) => ({ ConfigID: id(config), ConfigName: config })),
    };
    const ports =
      published === undefined
        ? []
        : [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: published, PublishMode: 'ingress' }];
    const Spec: ServiceSpecInit = {
      Name: name,
      Labels: name.includes('_') ? { [stackLabel]: stack } : {},
      TaskTemplate: { ContainerSpec, Networks: networks.map((network) => ({ Target: id(`net${network}`) })) },
      Mode: isGlobal ? { Global: {} } : { Replicated: { Replicas: replicas } },
      EndpointSpec: { Ports: ports },
    };
    add(20_000, {
      Action: 'create',
      Service: { ID: id(name), CreatedAt: ago(20_000), UpdatedAt: ago(90), Spec, Endpoint: { Ports: ports } },
    });
    for (const [at, task] of tasks.entries()) {
      const minutes = (Date.now() - Date.parse(task.Status?.Timestamp ?? ago(90 + at))) / minute_ms;
      add(minutes, {
        Action: 'create',
        Task: {
          ID: id(`${name}t${at}`),
          ServiceID: id(name),
          ServiceName: name,
          Slot: isGlobal ? 0 : at + 1,
          DesiredState: 'running',
          CreatedAt: ago(90),
          Spec: { ContainerSpec },
          Status: {
            State: 'running',
            Timestamp: ago(90 + at),
            ContainerStatus: { ContainerID: `container-${name}-${at}`, PID: 1000 + at },
          },
          ...task,
          ...(task.Status?.ContainerStatus && {
            Status: {
              ...task.Status,
              ContainerStatus: { ...task.Status.ContainerStatus, ContainerID: `container-${name}-${at}` },
            },
          }),
        },
      });
    }
  };
  const on = (...nodes: readonly number[]): Partial<TaskInit>[] =>
    nodes.map((node) => ({ NodeID: nodeIDs[node - 1]! }));
  const lacking: Partial<TaskInit> = {
    Status: {
      State: 'pending',
      Timestamp: ago(6),
      Err: 'no suitable node (insufficient resources on 3 nodes; 2 nodes not available for new tasks)',
      Reasons: [{ Code: 'resources' }],
    },
  };
  service({
    name: 'shop_web',
    image: 'nginx:1.27-alpine',
    replicas: 4,
    networks: ['shop_front'],
    published: 8443,
    configs: ['shop_nginx'],
    tasks: on(1, 2, 3, 2),
  });
  service({
    name: 'shop_api',
    image: 'registry.example/shop/api:4.12.0',
    replicas: 6,
    networks: ['shop_front', 'shop_data'],
    secrets: ['shop_db_password', 'shop_payment_key'],
    tasks: [...on(1, 2, 3, 3), lacking, lacking],
  });
  const failed = (slot: number, minutes: number): Partial<TaskInit> => ({
    Slot: slot,
    NodeID: nodeIDs[1]!,
    DesiredState: 'shutdown',
    Status: {
      State: 'failed',
      Timestamp: ago(minutes),
      Err: 'task: non-zero exit (1)',
      ContainerStatus: { ExitCode: 1 },
    },
  });
  service({
    name: 'shop_mail',
    image: 'registry.example/shop/mail:2.3.1',
    replicas: 1,
    networks: ['shop_data'],
    secrets: ['shop_db_password'],
    tasks: [
      failed(1, 9),
      failed(1, 6),
      failed(1, 3),
      { Slot: 1, NodeID: nodeIDs[1]!, Status: { State: 'starting', Timestamp: ago(0) } },
    ],
  });
  service({
    name: 'shop_db',
    image: 'postgres:17',
    replicas: 1,
    networks: ['shop_data'],
    secrets: ['shop_db_password'],
    tasks: on(3),
  });
  service({
    name: 'monitoring_prometheus',
    image: 'prom/prometheus:v3.1.0',
    replicas: 1,
    networks: ['monitoring_default'],
    published: 9090,
    configs: ['monitoring_rules'],
    tasks: on(1),
  });
  service({
    name: 'monitoring_agent',
    image: 'prom/node-exporter:v1.8.2',
    replicas: 0,
    isGlobal: true,
    networks: ['monitoring_default'],
    tasks: on(1, 2, 3, 5),
  });
  add(20_000, {
    Action: 'create',
    Service: {
      ID: id('shop_report'),
      CreatedAt: ago(20_000),
      UpdatedAt: ago(20_000),
      Spec: {
        Name: 'shop_report',
        Labels: { [stackLabel]: 'shop', 'shoal.schedule': '0 3 * * *' },
        TaskTemplate: { ContainerSpec: { Image: 'registry.example/shop/api:4.12.0' } },
        Mode: { ReplicatedJob: { TotalCompletions: 1 } },
      },
      JobStatus: { JobIteration: { Index: 1 } },
      ScheduleStatus: { DecidedUntil: ago(0) },
    },
  });
  service({ name: 'whoami', image: 'traefik/whoami', replicas: 2, published: 8080, tasks: on(2, 3) });
  for (const { minutes, operation } of history.sort((a, b) => b.minutes - a.minutes)) {
    backend.commit({ Time: ago(minutes), Operations: [operation] });
  }
  const { ID, Spec, Endpoint } = backend.view.byName('Service', 'shop_web')!;
  const withImage = (Image: string) => ({
    ...Spec!,
    TaskTemplate: { ...Spec!.TaskTemplate!, ContainerSpec: { ...Spec!.TaskTemplate!.ContainerSpec!, Image } },
  });
  backend.commit({
    Time: ago(2),
    Operations: [{ Action: 'update', Service: { ID, Endpoint, Spec: withImage('nginx:1.27.3-alpine') } }],
  });
  backend.raftMembers.clear();
  for (const [at, ID] of nodeIDs.slice(0, 3).entries()) {
    backend.raftMembers.set(ID, { leader: at === 0, reachable: at !== 2, address: `10.0.0.${at + 1}:2377` });
  }
}

/** Nodes that are busy to a different degree, and so are their tasks. */
export function sampleUsage(backend: MemoryBackend): MemoryBackend['usage'] {
  const opened = Date.now();
  return (id) => {
    const at = [...backend.view.list('Node')].findIndex(({ ID }) => ID === id);
    return {
      read: async ({ Containers = [] }) => {
        const Time = (Date.now() - opened) / 1000;
        const usage = (share: number) => ({
          CPUSeconds: Time * share,
          MemoryBytes: Math.round((0.2 + share) * 2 ** 30),
        });
        return {
          Time,
          ...usage([1.4, 3.7, 7.4, 0.1][at] ?? 1),
          CPUs: 8,
          MemoryBytes: ([6, 15, 29, 2][at] ?? 4) * 2 ** 30,
          MemoryTotal: 32 * 2 ** 30,
          Containers: (Containers ?? []).map(({ ID = '' }, nth) => ({ ID, ...usage(0.1 + nth * 0.2) })),
        };
      },
      close: () => {},
    };
  };
}

/** What an engine answers, whose containers all cannot reach the same server. */
export function sampleEngine(request: IncomingMessage, response: ServerResponse): void {
  if (!/\/logs\?/.test(request.url ?? '')) {
    response.writeHead(404, { 'Content-Type': 'application/json' }).end('{"message":"page not found"}');
    return;
  }
  response.writeHead(200, { 'Content-Type': 'application/vnd.docker.multiplexed-stream' });
  const lines = [
    'mail 2.3.1 starts',
    'connecting to smtp.example:587 as shop',
    '\x1b[31merror\x1b[0m: 535 authentication failed: password expired',
    'giving up',
  ];
  for (const [at, text] of lines.entries()) {
    const time = new Date(Date.now() - 180_000 + at * 400).toISOString().replace('Z', '000000Z');
    response.write(encodeLogFrame(at < 2 ? stdoutStream : stderrStream, Buffer.from(`${time}  ${text}\n`)));
  }
  response.end();
}
