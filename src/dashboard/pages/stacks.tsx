import type { ServiceRow } from '../../api/dashboard/live-data.js';
import * as features from '../../features/panels.js';
import { breakable } from '../components/breakable.js';
import { Links } from '../components/links.js';
import { Empty, Facts, Page, Section } from '../components/page.js';
import { SearchBox, useSearch } from '../components/search-box.js';
import { Replicas, UpdateStatus } from '../components/status.js';
import { Table } from '../components/table.js';
import { DayAndTime } from '../components/time.js';
import { compareTexts } from '../data/cluster-state.js';
import { useCluster } from '../data/live-connection.js';
import { pageAddress } from '../data/route.js';
import type { FeaturePanels } from '../feature-panels.js';

const panels = Object.entries<FeaturePanels>(features);

export function StacksPage({ path: [stack] }: { path: readonly string[] }) {
  return stack === undefined ? <StackList /> : <StackDetails name={stack} />;
}

function StackList() {
  const cluster = useCluster();
  const matches = useSearch();
  const services = cluster.list('services').filter(({ name, image, stack }) => matches(name, image, stack));
  const names = [...new Set(services.map(({ stack }) => stack ?? ''))].sort(
    (a, b) => Number(a === '') - Number(b === '') || compareTexts(a, b),
  );
  return (
    <Page
      title="Services"
      aside={
        <>
          <StackActions />
          <SearchBox label="Search services" />
        </>
      }
    >
      {names.length === 0 && (
        <Empty>{cluster.list('services').length === 0 ? <FirstService /> : 'No service matches.'}</Empty>
      )}
      {names.map((name) => (
        <Section
          key={name}
          title={name || 'Without a stack'}
          {...(name !== '' && { address: pageAddress('stacks', name) })}
        >
          <ServiceTable services={services.filter(({ stack }) => (stack ?? '') === name)} />
        </Section>
      ))}
    </Page>
  );
}

function StackActions({ stack }: { stack?: string }) {
  return <>{panels.map(([key, { StackAction }]) => StackAction && <StackAction key={key} stack={stack} />)}</>;
}

function FirstService() {
  return (
    <>
      No services yet. Deploy a compose file with <code>shoal stack deploy -c compose.yml NAME</code>
    </>
  );
}

function StackDetails({ name }: { name: string }) {
  const cluster = useCluster();
  const ofStack = (row: { stack?: string }) => row.stack === name;
  const services = cluster.list('services').filter(ofStack);
  const networks = cluster.list('networks').filter(ofStack);
  const files = [...cluster.list('secrets'), ...cluster.list('configs')].filter(ofStack);
  return (
    <Page
      title={name}
      parents={[{ title: 'Services', address: pageAddress('stacks') }]}
      aside={services.length > 0 && <StackActions stack={name} />}
    >
      <Facts
        facts={[
          ['Networks', networks.length > 0 && <Links page="networks" to={networks} />],
          ['Secrets and configs', files.map((file) => file.name).join(', ')],
        ]}
      />
      <Section title="Services">
        <ServiceTable services={services} />
      </Section>
      {panels.map(([key, { Stack }]) => Stack && <Stack key={key} stack={name} />)}
    </Page>
  );
}

function ServiceTable({ services }: { services: readonly ServiceRow[] }) {
  return (
    <Table<ServiceRow>
      label="Services"
      rows={services}
      keyOf={({ id }) => id}
      empty="No services."
      columns={[
        {
          title: 'Service',
          sortBy: ({ name }) => name,
          render: ({ id, name, health }) => (
            <span class="name-and-state">
              <a href={pageAddress('services', id)}>{breakable(name)}</a>
              <UpdateStatus health={health} />
            </span>
          ),
        },
        {
          title: 'Replicas',
          width: 110,
          sortBy: ({ health }) => (health.IsUp ? 2 : health.Ready / health.Desired),
          render: (service) => <Replicas health={service.health} />,
        },
        { title: 'Image', isSecondary: true, sortBy: ({ image }) => image, render: ({ image }) => image },
        {
          title: 'Ports',
          width: 100,
          isSecondary: true,
          render: ({ ports = [] }) => ports.map(({ published }) => published).join(', '),
        },
        {
          title: 'Runs',
          width: 200,
          isSecondary: true,
          sortBy: ({ mode }) => mode,
          render: ({ mode, health }) => (health.NextStart ? <NextRun time={health.NextStart} /> : mode),
        },
      ]}
    />
  );
}

function NextRun({ time }: { time: string }) {
  return (
    <>
      at <DayAndTime time={time} />
    </>
  );
}
