import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ServiceRow } from '../../../api/dashboard/live-data.js';
import { concealValue } from '../../../model/access/secret-text.js';
import { splitPair } from '../../../model/text.js';
import { Facts, Section } from '../../components/page.js';
import { bytesText, commandLine, countOf, numberText } from '../../data/format.js';
import { useCluster } from '../../data/live-connection.js';
import { pageAddress } from '../../data/route.js';
import type { ServiceObject, SpecObject } from '../api-objects.js';
import { portReach } from './port-reach.js';

type TaskTemplate = NonNullable<SpecObject['TaskTemplate']>;
type Container = NonNullable<TaskTemplate['ContainerSpec']>;

/** What the service is made of, as its specification has it. */
export function Configuration({ service, details }: { service: ServiceRow; details: ServiceObject | undefined }) {
  if (details === undefined) return <p class="loading">Reading the specification …</p>;
  const { TaskTemplate: template = {}, Labels: labels = {} } = details.Spec ?? {};
  const container = template.ContainerSpec ?? {};
  return (
    <>
      <Ports service={service} details={details} />
      <Networks service={service} details={details} />
      <Environment variables={container.Env ?? []} />
      <Mounts container={container} />
      <Section title="Container">
        <Facts
          facts={[
            ['Image', <code key="image">{container.Image}</code>],
            ['Entrypoint', commandLine(container.Command)],
            ['Arguments', commandLine(container.Args)],
            ['User', container.User],
            ['Working directory', container.Dir],
            ['Health check', container.Healthcheck?.Test?.slice(1).join(' ')],
          ]}
        />
      </Section>
      <Section title="Limits and placement">
        <Facts facts={[...resourceFacts(template), ...placementFacts(template)]} />
      </Section>
      <Section title="Updates">
        <Facts facts={updateFacts(service, details.Spec?.UpdateConfig)} />
      </Section>
      {Object.keys(labels).length > 0 && <List title="Labels" items={Object.entries(labels)} />}
    </>
  );
}

/** Names with something to each. */
function List({ title, items }: { title: string; items: readonly (readonly [string, ComponentChildren])[] }) {
  return (
    <Section title={title}>
      <dl class="pairs">
        {items.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
    </Section>
  );
}

/** Where requests to each port go now. */
function Ports({ service, details }: { service: ServiceRow; details: ServiceObject }) {
  const cluster = useCluster();
  const ports = details.Endpoint?.Ports ?? [];
  if (ports.length === 0) return null;
  const tasks = cluster.servingTasks(service.id);
  const names = tasks.map(
    (task) => `${cluster.taskName(task)} (${cluster.get('nodes', task.node)?.name ?? 'unknown node'})`,
  );
  const targets = names.length > 6 ? countOf(names.length, 'running task') : names.join(', ') || 'no running task';
  return (
    <List
      title="Ports"
      items={ports.map((port) => {
        const protocol = port.Protocol === 'tcp' ? '' : `/${port.Protocol}`;
        return [`${port.PublishedPort}${protocol} ${portReach(port)}`, `port ${port.TargetPort} of ${targets}`];
      })}
    />
  );
}

function Networks({ service, details }: { service: ServiceRow; details: ServiceObject }) {
  const cluster = useCluster();
  const attachments = [...(details.Spec?.TaskTemplate?.Networks ?? []), ...(details.Spec?.Networks ?? [])];
  if (attachments.length === 0) return null;
  const addressOf = (id: string) => details.Endpoint?.VirtualIPs?.find(({ NetworkID }) => NetworkID === id)?.Addr;
  return (
    <List
      title="Networks"
      items={attachments.map(({ Target: id = '', Aliases: aliases = [] }) => {
        const address = addressOf(id)?.replace(/\/.*/, '');
        const names = [service.name, ...aliases].join(', ');
        return [cluster.get('networks', id)?.name ?? id, `reached as ${names}${address ? ` at ${address}` : ''}`];
      })}
    />
  );
}

function Environment({ variables }: { variables: readonly string[] }) {
  if (variables.length === 0) return null;
  return (
    <List
      title="Environment"
      items={variables.map((variable) => {
        const [name, value] = splitPair(variable);
        const isSecret = concealValue(name, value) !== value;
        return [
          name,
          isSecret ? <CoveredValue key={name} name={name} value={value} /> : <code key={name}>{value}</code>,
        ];
      })}
    />
  );
}

function CoveredValue({ name, value }: { name: string; value: string }) {
  const [isShown, setShown] = useState(false);
  return (
    <>
      <code>{isShown ? value : '••••••'}</code>{' '}
      <button
        type="button"
        class="link"
        aria-label={`${isShown ? 'Cover' : 'Show'} ${name}`}
        onClick={() => setShown(!isShown)}
      >
        {isShown ? 'Cover' : 'Show'}
      </button>
    </>
  );
}

function Mounts({ container }: { container: Container }) {
  const mounts = (container.Mounts ?? []).map(({ Type, Source, Target = '', ReadOnly }) => {
    const source =
      Type === 'volume' ? `volume ${Source || 'without a name'}` : Type === 'bind' ? `${Source} on the node` : Type;
    return [Target, `${source}${ReadOnly ? ', read-only' : ''}`] as const;
  });
  const files = [
    ...(container.Secrets ?? []).map(({ File, SecretName = '' }) => [
      fileTarget(File?.Name, '/run/secrets/'),
      'secret',
      SecretName,
    ]),
    ...(container.Configs ?? []).map(({ File, ConfigName = '' }) => [
      fileTarget(File?.Name, '/'),
      'config',
      ConfigName,
    ]),
  ].map(
    ([target = '', kind, name = '']) =>
      [target, <a key={name} href={pageAddress('files')}>{`${kind} ${name}`}</a>] as const,
  );
  if (mounts.length + files.length === 0) return null;
  return <List title="Mounts" items={[...mounts, ...files]} />;
}

function fileTarget(name = '', folder: string): string {
  return name.startsWith('/') ? name : `${folder}${name}`;
}

type Fact = readonly [string, ComponentChildren];

function resourceFacts({ Resources }: TaskTemplate): Fact[] {
  const amount = (cpus = 0, bytes = 0) =>
    [cpus > 0 && `${numberText(Number(cpus) / 1e9)} CPUs`, bytes > 0 && bytesText(Number(bytes))]
      .filter(Boolean)
      .join(', ');
  const { Limits: limits = {}, Reservations: reserved = {} } = Resources ?? {};
  return [
    ['Limit of each task', amount(limits.NanoCPUs, limits.MemoryBytes) || 'none'],
    ['Reserved for each task', amount(reserved.NanoCPUs, reserved.MemoryBytes) || 'nothing'],
    ['Processes', limits.Pids ? `at most ${limits.Pids}` : ''],
  ];
}

function placementFacts({ Placement, RestartPolicy }: TaskTemplate): Fact[] {
  const { Condition: condition = 'any', MaxAttempts: attempts = 0 } = RestartPolicy ?? {};
  const restarts = { none: 'never', 'on-failure': 'after a failure', any: 'always' }[condition] ?? condition;
  return [
    ['Constraints', Placement?.Constraints?.join(', ')],
    ['Tasks per node', Placement?.MaxReplicas ? `at most ${Placement.MaxReplicas}` : ''],
    ['Restarts', `${restarts}${attempts ? `, ${attempts} times` : ''}`],
  ];
}

function updateFacts(service: ServiceRow, config: SpecObject['UpdateConfig'] = {}): Fact[] {
  const { Parallelism: together = 1, Order, FailureAction = 'pause' } = config;
  const order = service.startsFirst ? 'start-first' : Order;
  const onFailure = service.rollsBack ? 'rollback' : FailureAction;
  return [
    ['Tasks at a time', together === 0 ? 'all' : String(together)],
    ['Order', order === 'start-first' ? 'the new task starts first' : 'the old task stops first'],
    [
      'When tasks fail',
      { pause: 'pause the update', continue: 'continue the update', rollback: 'roll back' }[onFailure] ?? onFailure,
    ],
    ['Pause between tasks', config.Delay ? `${numberText(Number(config.Delay) / 1e9)} s` : ''],
  ];
}
