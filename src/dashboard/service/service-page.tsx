import { useEffect, useState } from 'preact/hooks';
import type { ServiceRow } from '../../api/dashboard/live-data.js';
import * as features from '../../features/panels.js';
import { ObjectPage } from '../components/object-page.js';
import { Facts, Page } from '../components/page.js';
import { Replicas } from '../components/status.js';
import { Ago } from '../components/time.js';
import { actorText } from '../data/format.js';
import { pageAddress } from '../data/route.js';
import type { FeaturePanels } from '../feature-panels.js';
import { loadService, type ServiceObject } from './api-objects.js';
import { ServiceActions } from './changes/service-actions.js';
import { LogPage } from './logs/log-page.js';
import { Configuration } from './overview/configuration.js';
import { Shortages } from './overview/shortages.js';
import { Slots } from './overview/slots.js';
import { describeSpecChange } from './overview/spec-change.js';
import { UpdateProgress } from './overview/update-progress.js';
import './service.css';
import './logs/logs.css';
import { ShellDialog } from './shell/shell-dialog.js';

const tabs = [
  ['', 'Overview'],
  ['logs', 'Logs'],
  ['configuration', 'Configuration'],
] as const;

const modes: Readonly<Record<ServiceRow['mode'], string>> = {
  replicated: 'replicas',
  global: 'one task on each node',
  'replicated-job': 'job',
  'global-job': 'job on each node',
};

/** `path`: the service's ID or name, and the part of its page. */
export function ServicePage({ path: [id = '', part = ''] }: { path: readonly string[] }) {
  return (
    <ObjectPage
      table="services"
      reference={id}
      render={(service) => <ServiceDetails service={service} id={id} part={part} />}
    />
  );
}

function ServiceDetails({ service, id, part }: { service: ServiceRow; id: string; part: string }) {
  const details = useDetails(service);
  const { stack } = service;
  return (
    <Page
      title={service.name}
      parents={[{ title: stack ?? 'Services', address: pageAddress('stacks', ...(stack ? [stack] : [])) }]}
      aside={<Replicas health={service.health} />}
    >
      <ServiceActions service={service} details={details} />
      <nav class="tabs" aria-label="Parts of this page">
        {tabs.map(([name, title]) => (
          <a
            key={name}
            href={pageAddress('services', id, ...(name ? [name] : []))}
            {...(name === part && { 'aria-current': 'page' as const })}
          >
            {title}
          </a>
        ))}
      </nav>
      {part === 'logs' ? (
        <LogPage service={service} />
      ) : part === 'configuration' ? (
        <Configuration service={service} details={details} />
      ) : (
        <Overview service={service} details={details} />
      )}
      <ShellDialog />
    </Page>
  );
}

function Overview({ service, details }: { service: ServiceRow; details: ServiceObject | undefined }) {
  const ports = service.ports?.map(({ published, target }) => `${published} → ${target}`).join(', ');
  return (
    <>
      <UpdateProgress service={service} change={describeSpecChange(details)} />
      <Shortages service={service} />
      <Facts
        facts={[
          ['Image', <code key="image">{service.image}</code>],
          ['Runs as', modes[service.mode]],
          ['Ports', ports],
          [
            'Changed',
            <>
              <Ago time={service.lastChange?.At || service.updatedAt} /> ago
              {service.lastChange && ` by ${actorText(service.lastChange)}`}
            </>,
          ],
        ]}
      />
      {Object.entries<FeaturePanels>(features).map(
        ([name, { Service }]) => Service && details && <Service key={name} service={service} details={details} />,
      )}
      <Slots service={service} />
    </>
  );
}

/** The whole object of a service, read anew whenever it changes. */
function useDetails(service: ServiceRow): ServiceObject | undefined {
  const [details, setDetails] = useState<ServiceObject>();
  useEffect(() => {
    let isOutdated = false;
    loadService(service.id).then(
      (loaded) => !isOutdated && setDetails(loaded),
      () => undefined, // the connection's state is shown by the frame of the page
    );
    return () => {
      isOutdated = true;
    };
  }, [service.id, service.version]);
  return details;
}
