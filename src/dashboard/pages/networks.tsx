import type { NetworkRow, ServiceRow } from '../../api/dashboard/live-data.js';
import { Links } from '../components/links.js';
import { ObjectPage } from '../components/object-page.js';
import { Facts, Page, Section } from '../components/page.js';
import { SearchBox, useSearch } from '../components/search-box.js';
import { Replicas } from '../components/status.js';
import { Table } from '../components/table.js';
import type { ClusterState } from '../data/cluster-state.js';
import { useCluster } from '../data/live-connection.js';
import { pageAddress } from '../data/route.js';
import { portReach } from '../service/overview/port-reach.js';

export function NetworksPage({ path: [id] }: { path: readonly string[] }) {
  return id === undefined ? (
    <NetworkList />
  ) : (
    <ObjectPage table="networks" reference={id} render={(network) => <NetworkDetails network={network} />} />
  );
}

const servicesOn = (cluster: ClusterState, network: string) =>
  cluster.list('services').filter(({ networks }) => networks?.includes(network));

const featuresOf = ({ isEncrypted, isInternal, isAttachable }: NetworkRow) =>
  [isEncrypted && 'encrypted', isInternal && 'internal', isAttachable && 'attachable'].filter(Boolean).join(', ');

function NetworkList() {
  const cluster = useCluster();
  const matches = useSearch();
  const published = cluster
    .list('services')
    .flatMap((service) => (service.ports ?? []).map((port) => ({ ...port, service })));
  return (
    <Page title="Networks" aside={<SearchBox label="Search networks" />}>
      <Section title="Overlay networks" note="Services on the same network reach each other by name.">
        <Table<NetworkRow>
          label="Networks"
          rows={cluster.list('networks').filter(({ name, subnets }) => matches(name, ...subnets))}
          keyOf={({ id }) => id}
          empty="No overlay networks."
          columns={[
            {
              title: 'Network',
              sortBy: ({ name }) => name,
              render: ({ id, name }) => <a href={pageAddress('networks', id)}>{name}</a>,
            },
            {
              title: 'Services',
              isWide: true,
              render: ({ id }) => <Links page="services" to={servicesOn(cluster, id)} none="no service" />,
            },
            { title: 'Subnet', isSecondary: true, render: ({ subnets }) => subnets.join(', ') },
            { title: 'Features', isSecondary: true, render: featuresOf },
          ]}
        />
      </Section>
      <Section title="Published ports" note="Each node forwards these ports to the service's tasks.">
        <Table
          label="Published ports"
          rows={published.filter(({ service, published }) => matches(service.name, String(published)))}
          keyOf={({ service, published, protocol }) => `${service.id}/${published}/${protocol}`}
          empty="No service publishes a port."
          columns={[
            {
              title: 'Port',
              sortBy: ({ published }) => published,
              render: ({ published, protocol, addresses }) => {
                const port = protocol === 'tcp' ? published : `${published}/${protocol}`;
                return addresses ? `${port} ${portReach({ HostIPs: addresses })}` : port;
              },
            },
            {
              title: 'Service',
              sortBy: ({ service }) => service.name,
              render: ({ service }) => <a href={pageAddress('services', service.id)}>{service.name}</a>,
            },
            { title: 'Container port', isSecondary: true, render: ({ target }) => target },
            {
              title: 'Served by',
              isWide: true,
              render: ({ service, isHostMode }) => <Endpoints service={service} isHostMode={isHostMode} />,
            },
          ]}
        />
      </Section>
    </Page>
  );
}

/** The nodes whose tasks get the requests. */
function Endpoints({ service, isHostMode }: { service: ServiceRow; isHostMode: boolean }) {
  const cluster = useCluster();
  const running = cluster.servingTasks(service.id);
  const nodes = [...new Set(running.map(({ node }) => cluster.get('nodes', node)?.name ?? ''))].sort();
  if (nodes.length === 0)
    return <span class="muted">no task runs: {service.health.Message ?? 'requests are refused'}</span>;
  return (
    <>
      {running.length === 1 ? '1 task' : `${running.length} tasks`} on {nodes.join(', ')}
      {isHostMode && <span class="muted"> (each on its own node only)</span>}
    </>
  );
}

function NetworkDetails({ network }: { network: NetworkRow }) {
  const { id } = network;
  const cluster = useCluster();
  const parents = [{ title: 'Networks', address: pageAddress('networks') }];
  return (
    <Page title={network.name} parents={parents}>
      <Facts
        facts={[
          ['Subnet', network.subnets.join(', ')],
          ['Stack', network.stack && <a href={pageAddress('stacks', network.stack)}>{network.stack}</a>],
          ['Features', featuresOf(network)],
        ]}
      />
      <Section title="Services" note="These services reach each other by name, on every port.">
        <Table<ServiceRow>
          label="Services"
          rows={servicesOn(cluster, id)}
          keyOf={(service) => service.id}
          empty="No service uses this network."
          columns={[
            {
              title: 'Service',
              sortBy: ({ name }) => name,
              render: (service) => <a href={pageAddress('services', service.id)}>{service.name}</a>,
            },
            { title: 'Replicas', render: (service) => <Replicas health={service.health} /> },
            {
              title: 'Also reaches',
              isWide: true,
              render: (service) => <OtherNetworks service={service} except={id} />,
            },
          ]}
        />
      </Section>
    </Page>
  );
}

function OtherNetworks({ service, except }: { service: ServiceRow; except: string }) {
  const cluster = useCluster();
  const others = (service.networks ?? []).filter((id) => id !== except);
  const networks = others.map((id) => ({ id, name: cluster.get('networks', id)?.name ?? id }));
  return <Links page="networks" to={networks} />;
}
