import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { DeployRequest, DeployResult, ServiceSpec } from '../../../../src/model/api-types.js';
import { packageRoot } from '../../../../src/model/package-root.js';
import { type Answer, ErrorResponse, type FakeDaemon, type Recorded } from '../../../helpers/fake-daemon.js';
import { bodyOf, routes } from './cluster.js';

export const stacksFolder = join(packageRoot(), 'test', 'unit', 'cli', 'golden', 'stacks');

const deployRoute = 'POST /shoal/stacks/s/deploy';

/** A cluster that has nothing of the stack `s` yet, and networks, secrets and configs that are not the stack's. */
export const stackRoutes: Record<string, Answer> = {
  ...routes,
  'GET /info': { Swarm: { LocalNodeState: 'active', ControlAvailable: true, NodeID: 'self' } },
  'GET /networks': [],
  'GET /services': [],
  'GET /networks/host': { Id: 'host', Name: 'host', Scope: 'swarm', Driver: 'host' },
  'GET /networks/local': { Id: 'local', Name: 'local', Scope: 'local', Driver: 'bridge' },
  'GET /shoal/stacks/s/history': { Deployments: [], ChangedServices: [] },
  'POST /shoal/stacks/s/project': {},
  [deployRoute]: ({ body }: Recorded): DeployResult => ({
    Steps: ((body as DeployRequest).Services ?? []).map(({ Spec }) => ({
      Kind: 'service',
      Name: Spec?.Name,
      Action: 'create',
      ID: Spec?.Name?.replace('s_', ''),
    })),
  }),
  'POST /networks/create': { Id: 'new' },
  'POST /secrets/create': { ID: 'new' },
  'POST /configs/create': { ID: 'new' },
  'GET /secrets': ['s1', 's_db-password', 's_key', 'cert-v2'].map((name) => ({
    ID: `${name}id`,
    Spec: { Name: name },
  })),
  'GET /configs': ['c1', 's_conf'].map((name) => ({ ID: `${name}id`, Spec: { Name: name } })),
  'GET /secrets/*': new ErrorResponse(404, 'secret nope not found'),
  'GET /configs/*': new ErrorResponse(404, 'config nope not found'),
};

/** Variables that the stacks read. */
export const stackEnvironment = { TAG: '7', OWN: 'own' };

/** Files that go over another one. */
const overrides = ['override.yml', 'later.yml'];

/** The command lines after `stack deploy`: each file by itself, and some together. Their last word is the stack. */
export function stackLines(): string[] {
  const files = readdirSync(stacksFolder).filter((name) => name.endsWith('.yml') && !overrides.includes(name));
  return [
    ...files.map((file) => `-c ${file} s`),
    ...overrides.map((file) => `-c web.yml -c ${file} --resolve-image never s`),
  ];
}

/** What a deployment sent that changes something, in an order of its own: Docker's is that of Go's maps. */
export function changesSent(daemon: FakeDaemon): unknown[] {
  return daemon.requests
    .filter(({ method, path }) => method !== 'GET' && method !== 'HEAD' && !path.endsWith('/project'))
    .map(({ method, path, query, body }) => ({ call: `${method} ${path}`, query, body }))
    .flatMap((change) => (change.call === deployRoute ? asDockerSends(change.body as DeployRequest) : [change]))
    .map((change) => ({ ...change, body: bodyOf(change.body) }))
    .sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
}

/** A request for each object, with the IDs that the secrets and configs have here. */
function asDockerSends({ Networks = [], Secrets = [], Configs = [], Services = [] }: DeployRequest) {
  const withIDs = (spec: ServiceSpec | undefined): unknown =>
    JSON.parse(JSON.stringify(spec), (key, value) => (/^(SecretID|ConfigID|Config)$/.test(key) ? `${value}id` : value));
  const services = Services.map(({ Spec }) => withIDs(Spec));
  return Object.entries({ networks: Networks, secrets: Secrets, configs: Configs, services }).flatMap(
    ([list, bodies]) => bodies.map((body: unknown) => ({ call: `POST /${list}/create`, query: {}, body })),
  );
}

/** The objects of a kind in the last deployment of the stack `s`; none if there was none. */
// biome-ignore lint/suspicious/noExplicitAny: bodies are looked into
export function deployed(daemon: FakeDaemon, list: 'Networks' | 'Secrets' | 'Configs' | 'Services'): any[] {
  const request = (daemon.sent(deployRoute) ?? {}) as DeployRequest;
  return (list === 'Services' ? request.Services?.map(({ Spec }) => Spec) : request[list]) ?? [];
}

function keyOf({ call, body }: { call: string; body: unknown }): string {
  return `${call} ${(body as { Name?: string } | undefined)?.Name ?? ''}`;
}
