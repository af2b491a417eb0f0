import { useState } from 'preact/hooks';
import type { ServiceRow } from '../../../api/dashboard/live-data.js';
import { Section } from '../../../dashboard/components/page.js';
import type { ServiceObject } from '../../../dashboard/service/api-objects.js';
import { CertificateTable } from './certificate-table.js';
import { useRoutes } from './route-state.js';
import { HttpRouteTable } from './route-table.js';

/** The page of a service without such labels asks nothing. */
export function ServiceRoutes({ service, details: { Spec } }: { service: ServiceRow; details: ServiceObject }) {
  const labels = Object.keys({ ...Spec?.Labels, ...Spec?.TaskTemplate?.ContainerSpec?.Labels });
  if (!labels.some((name) => /^(shoal\.http|traefik)\./i.test(name))) return null;
  return <Routes key={service.id} serviceID={service.id} />;
}

function Routes({ serviceID }: { serviceID: string }) {
  const [revision, setRevision] = useState(0);
  const { routes = [], certificates } = useRoutes(revision, serviceID); // the frame of the page shows a lost connection
  return (
    <>
      {routes.length > 0 && (
        <Section title="Routes">
          <HttpRouteTable routes={routes} hidesService />
        </Section>
      )}
      {certificates.length > 0 && (
        <Section title="Certificates">
          <CertificateTable
            certificates={certificates}
            hidesServices
            onRetried={() => setRevision((last) => last + 1)}
          />
        </Section>
      )}
    </>
  );
}
