import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import type { RouteRow } from '../../../src/features/https/api/answers.js';
import type { OperationInit } from '../../../src/model/types.js';
import type { ApiFixture } from '../api-fixture.js';
import { cli } from '../cli.js';

const stack = 'customer-portal-production';
export const longNames = {
  stack,
  service: `${stack}_storefront_renderer`,
  node: 'ip-10-120-143-217.eu-central-1.compute.internal',
  host: 'customer-portal.eu-central.internal.example.com',
  cause: `failed to resolve reference "registry.example.com/platform/storefront@sha256:${'4f9c'.repeat(16)}": pull access denied, repository does not exist or may require authorization`,
  message: 'Retry payments that <b>timed out</b>, and move the invoice export to the night',
};
const { service, node, host, cause } = longNames;

const composeFile = `
services:
  storefront_renderer:
    image: registry.example.com/platform/customer-portal/storefront-renderer:2026.12.31-4f9c2ab
    environment: { DATABASE_CONNECTION_STRING_READ_REPLICA: "postgresql://portal@postgres_primary:5432/customer_portal?sslmode=require" }
    deploy:
      labels:
        shoal.http.host: ${host}
        shoal.http.port: 3000
        shoal.http.path: /administration/reports
        shoal.http.forward-auth: https://authentication.internal.example.com/api/authz/forward-auth
        shoal.http.rate-limit: 100/m
  website:
    image: nginx:1.27
    deploy:
      labels: { shoal.http.host: "www.example.com,*.preview.example.com", shoal.http.port: 80 }
  postgres_primary:
    image: postgres:17
    volumes: [postgres_primary_data:/var/lib/postgresql/data]
volumes:
  postgres_primary_data:
`;

/** Gives each page of the sample cluster names and messages as long as those of a real company. */
export async function addLongNames(api: ApiFixture): Promise<void> {
  const { backend, socket } = api;
  const shoal = async (line: string, input = '') => {
    const { code, err } = await cli({ host: `unix://${socket}` }, line.split(' '), { input });
    assert.equal(code, 0, err);
  };
  const create = (object: OperationInit) =>
    backend.commit({ Time: now, Operations: [{ Action: 'create', ...object }] });
  const inDays = (days: number) => new Date(Date.now() + days * 86_400_000).toISOString();
  const now = inDays(0);
  await shoal('secret create cloudflare_dns_api_token_production_2026 -', 'CF_DNS_API_TOKEN=token');
  await shoal(
    'swarm update --acme-dns-provider cloudflare --acme-dns-credentials cloudflare_dns_api_token_production_2026',
  );
  await shoal(`stack deploy --detach --resolve-image=never -c - ${stack}`, composeFile);
  const Author = {
    Kind: 'token',
    Name: 'github-actions-production',
    User: 'alexandra',
    Message: longNames.message,
    Commit: `${'4f9c2ab1'.repeat(5)}-dirty`,
  };
  const [first] = backend.view.list('Deployment');
  const Deployment = { ...first, ID: 'second', Number: 2, Spec: { ...first!.Spec, Name: `${stack}/2` }, Author };
  backend.commit({ Time: inDays(0), Actor: Author, Operations: [{ Action: 'create', Deployment }] });
  const Name = 'platform_team_on_call_alerts';
  await api.call('POST', '/shoal/receivers/create', {
    Name,
    Format: 'slack',
    URL: 'https://chat.internal.example.test/hook',
  });
  create({ Delivery: { ID: backend.view.byName('Receiver', Name)!.ID, FailingSince: now, Err: cause } });

  const { ID: ServiceID, Spec, SpecVersion } = backend.view.byName('Service', service)!;
  const NodeID = 'long'.padEnd(25, '0');
  const Resources = { NanoCPUs: 8e9, MemoryBytes: 2 ** 35 };
  create({
    Node: {
      ID: NodeID,
      Spec: { Role: 'worker', Availability: 'active', Labels: { 'topology.example.com/zone': 'eu-central-1a' } },
      Description: { Hostname: node, Resources, Http: { Failing: { Hosts: [{ ServiceID, Host: host }] } } },
      Status: { State: 'ready', Addr: '10.120.143.217' },
    },
  });
  const task = { ServiceID, ServiceName: service, Slot: 1, NodeID, Spec: Spec!.TaskTemplate, SpecVersion };
  create({
    Task: {
      ...task,
      ID: 'rejected',
      DesiredState: 'shutdown',
      Status: { State: 'rejected', Timestamp: now, Err: cause },
    },
  });
  create({ Task: { ...task, ID: 'serving', DesiredState: 'running', Status: { State: 'running', Timestamp: now } } });

  const issued = { ChainPEM: 'chain', KeyPEM: 'key', NotBefore: now, RenewAt: inDays(60), NotAfter: inDays(90) };
  const failed = {
    Err: 'cloudflare: failed to find zone for _acme-challenge.preview.example.com',
    NextAttemptAt: inDays(1),
  };
  for (const [name, state] of Object.entries({
    [host]: issued,
    'www.example.com': issued,
    '*.preview.example.com': failed,
  }))
    create({ HttpCertificate: { ID: `acme/${name}`, Issuer: 'acme', Name: name, ...state } });

  const volume = `${stack}_postgres_primary_data`;
  create({ Volume: { ID: 'volume', NodeID, Description: { Name: volume, Driver: 'local' }, Owner: { Stack: stack } } });
  create({
    VolumeBackup: {
      ID: 'backup',
      Stack: stack,
      ServiceName: `${stack}_postgres_primary`,
      Volumes: [volume],
      NodeID,
      Location: 's3:https://s3.eu-central-1.example.com/customer-portal-backups',
      Last: {
        ID: 'bad',
        EndedAt: now,
        Error: 'Fatal: unable to open repository: the access key does not exist in our records',
      },
      LastGood: { ID: 'good', EndedAt: inDays(-1), SnapshotID: 'abc', Size: 2 ** 32 },
    },
  });
}

/** Adds a route to an external server to what the page gets: a cluster has those only after a migration from Traefik. */
export async function serveExternalRoute(page: Page, api: ApiFixture): Promise<void> {
  const routes: RouteRow[] = (await api.call('GET', '/shoal/http-routes')).body;
  const Servers = ['storage-appliance.office.example.com:5001'];
  routes.push({
    ...routes.at(-1)!,
    ID: 'nas',
    Source: 'traefik',
    Hosts: ['nas.example.com'],
    Protocol: 'https',
    Servers,
  });
  await page.route('**/shoal/http-routes', (route) => route.fulfill({ json: routes }));
}
