import type { Client } from '../../../cli/base/client/client.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import type { Config, Node, Secret, Service, Task } from '../../../model/api-types.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type * as model from '../../../model/types.js';

/** A network as Docker's API shows it. */
export type DockerNetwork = ApiType<model.NetworkAnswer>;

/** A Docker Engine that is a node of a Swarm. */
export interface SwarmMember {
  /** `v1.41`: the API version to talk to it. */
  apiVersion: string;
  nodeID: string;
  architecture: string;
}

/** All that a Docker Swarm declares, as one of its managers tells it, but for the values of secrets. The member is that manager. */
export interface DockerSwarm extends SwarmMember {
  nodes: readonly Node[];
  networks: readonly DockerNetwork[];
  secrets: readonly Secret[];
  configs: readonly Config[];
  services: readonly Service[];
  tasks: readonly Task[];
}

/** The first API version with configs, of Docker 17.06. */
const apiMinor_min = 30;
/** What this program knows of the API. */
const apiMinor_max = 47;

/** A manager without a leader takes 20 s to say so. */
const timeout_ms = 60_000;

interface Version {
  ApiVersion?: string;
  Components?: { Name?: string }[] | null;
}

interface Info {
  Architecture?: string;
  Swarm?: {
    LocalNodeState?: string;
    ControlAvailable?: boolean;
    NodeID?: string;
    Error?: string;
    RemoteManagers?: { Addr?: string }[] | null;
  };
}

/** Reads the Swarm whose manager `client` is connected to. Changes nothing there. Throws `CliError` with what to do. */
export async function readSwarm(client: Client): Promise<DockerSwarm> {
  const member = await readSwarmMember(client, { mustManage: true });
  const list = <T>(path: string) => listFrom<T>(client, path, member);
  const services = await list<Service>('/services');
  const networks = await list<DockerNetwork>('/networks');
  const secrets = await list<Secret>('/secrets');
  const configs = await list<Config>('/configs');
  const nodes = await list<Node>('/nodes');
  const tasks = await list<Task>('/tasks');
  // The list leaves out the Swarm's entries for `host` and `bridge`, which services refer to.
  const listed = new Set(networks.map(({ Id }) => Id));
  const targets = services.flatMap(({ Spec }) => [...(Spec?.TaskTemplate?.Networks ?? []), ...(Spec?.Networks ?? [])]);
  for (const target of new Set(targets.map(({ Target = '' }) => Target))) {
    if (!listed.has(target))
      networks.push(await getFrom(client, `/networks/${encodeURIComponent(target)}`, member.apiVersion));
  }
  return { ...member, nodes, networks, secrets, configs, services, tasks };
}

/**
 * For those who wait for tasks and nodes: reads the rest again only once a service has changed. Until then, the networks, secrets and configs that
 * services use can neither be removed nor get another content.
 */
export async function refreshSwarm(client: Client, known: DockerSwarm): Promise<DockerSwarm> {
  const list = <T>(path: string) => listFrom<T>(client, path, known);
  if (versionsOf(await list<Service>('/services')) !== versionsOf(known.services)) return readSwarm(client);
  return { ...known, nodes: await list<Node>('/nodes'), tasks: await list<Task>('/tasks') };
}

function versionsOf(services: readonly Service[]): string {
  return services
    .map(({ ID, Version }) => `${ID}@${Version?.Index}`)
    .sort()
    .join();
}

/** Asks an engine for its part in a Swarm. Throws `CliError` if it has none, or is no manager where it must be. */
export async function readSwarmMember(client: Client, { mustManage }: { mustManage: boolean }): Promise<SwarmMember> {
  const apiVersion = await negotiateVersion(client);
  const info = await getFrom<Info>(client, '/info', apiVersion);
  checkMember(client.host, info, mustManage);
  return { apiVersion, nodeID: info.Swarm?.NodeID ?? '', architecture: info.Architecture ?? '' };
}

async function getFrom<T>(client: Client, path: string, version: string): Promise<T> {
  try {
    return await client.get<T>(path, { version, timeout_ms });
  } catch (thrown) {
    throw explainError(client.host, thrown);
  }
}

async function listFrom<T>(client: Client, path: string, { apiVersion }: SwarmMember): Promise<T[]> {
  return (await getFrom<T[] | null>(client, path, apiVersion)) ?? [];
}

async function negotiateVersion(client: Client): Promise<string> {
  const { ApiVersion = '', Components } = await getFrom<Version>(client, '/version', '');
  if (Components?.some(({ Name }) => Name === 'Shoal')) {
    throw new CliError(
      `${client.host} is the API of a Shoal cluster; specify a manager of a Docker Swarm with --from. ` +
        'After `shoal socket take` the engine is at unix:///var/run/docker-engine.sock. ' +
        'Shoal clusters are moved with `shoal swarm backup` and `shoal swarm restore`.',
    );
  }
  const minor = Number(/^1\.(\d+)$/.exec(ApiVersion)?.[1] ?? 0);
  if (minor < apiMinor_min) {
    throw new CliError(
      `${client.host} serves version ${ApiVersion || 'unknown'} of Docker's API; 1.${apiMinor_min} is required: update its Docker Engine to 17.06 or newer`,
    );
  }
  return `v1.${Math.min(minor, apiMinor_max)}`;
}

function checkMember(host: string, { Swarm = {} }: Info, mustManage: boolean): void {
  const { LocalNodeState: state = 'inactive', ControlAvailable, Error: error, RemoteManagers } = Swarm;
  if (state === 'locked') {
    throw new CliError(`the Swarm manager at ${host} is locked; unlock it first: docker -H ${host} swarm unlock`);
  }
  if (state === 'inactive') throw new CliError(`the Docker Engine at ${host} is not part of a Swarm`);
  if (state !== 'active') {
    throw new CliError(`the Docker Engine at ${host} cannot use its Swarm (${state}${error ? `: ${error}` : ''})`);
  }
  if (ControlAvailable || !mustManage) return;
  const managers = (RemoteManagers ?? []).map(({ Addr }) => Addr?.replace(/:\d+$/, '')).join(', ');
  throw new CliError(
    `the Docker Engine at ${host} is a worker of its Swarm; specify a manager with --from${managers && ` (${managers})`}`,
  );
}

/** Errors of the client speak of the Shoal daemon. */
function explainError(host: string, thrown: unknown): unknown {
  if (thrown instanceof DaemonError) {
    const hint = /does not have a leader/.test(thrown.message)
      ? '\nThe Swarm cannot be read without a quorum. Start its managers, and unlock them if they use autolock. Only if they are lost, run on this manager: docker swarm init --force-new-cluster'
      : '';
    return new CliError(`the Docker Engine at ${host} responded: ${thrown.answer}${hint}`, { cause: thrown });
  }
  const { cause } = thrown as { cause?: NodeJS.ErrnoException };
  if (cause?.code === 'EACCES' || cause?.code === 'EPERM') {
    return new CliError(`permission denied at ${host}: run the command as root, or as a member of the group docker`, {
      cause,
    });
  }
  if (thrown instanceof CliError && cause !== undefined) {
    return new CliError(`cannot connect to the Docker Engine at ${host}: ${cause.message}`, { cause });
  }
  return thrown;
}
