import { randomBytes } from 'node:crypto';
import type { Client } from '../../../cli/base/client/client.js';
import { encodeFilters } from '../../../cli/base/client/filter.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { readLogFrames } from '../../../cli/service/output/log-frames.js';
import type { Secret, Service, Task } from '../../../model/api-types.js';
import { isOneOf } from '../../../model/collections.js';
import { stderrStream } from '../../../model/encoding/log-frames.js';
import { migrationLabels } from '../labels.js';
import type { DockerHost } from './docker-host.js';
import { loadHelperImage } from './helper-image.js';
import type { DockerSwarm, SwarmMember } from './read-swarm.js';

/** Marks the services that an interrupted command may have left behind. */
const helperLabel = migrationLabels.secretReader.name;
const namePrefix = 'shoal-import-';
/** Tasks with more secrets at once would be large messages between managers and nodes. */
const secretsPerService = 50;
const start_ms_max = 60_000;
const removal_ms_max = 30_000;
const pause_ms = 200;
/** The container ends by itself after this time, should nobody be left to remove it. */
const lifetime_s = 300;

export const isSecretReader = ({ Spec }: Service): boolean => Spec?.Labels?.[helperLabel] !== undefined;

interface SecretSource {
  /** The manager, which creates the service. */
  manager: DockerHost;
  swarm: DockerSwarm;
  /** The node whose container reads them: the manager itself, or another one. */
  node: DockerHost;
  member: SwarmMember;
  /** An image on that node with `cat` and `sleep`; undefined: one is made. */
  image: string | undefined;
}

/**
 * Reads the values of secrets, which Docker's API does not give out: a service on one node mounts them, and `cat` in its container passes each on
 * through the API's connection. They are in the memory of this process only. The service and its image are removed in any case. Values as base64, by id.
 */
export async function readSecretValues(
  context: CommandContext,
  source: SecretSource,
  secrets: readonly Secret[],
  signal: AbortSignal,
): Promise<Map<string, string>> {
  const values = new Map<string, string>();
  if (secrets.length === 0) return values;
  const { node, member } = source;
  checkNode(source);
  const helper = new Helper(context, source);
  await helper.removeServices(); // of a command that was killed
  const ownImage =
    source.image === undefined ? await loadHelperImage(node.client, member.apiVersion, member.architecture) : undefined;
  try {
    for (let at = 0; at < secrets.length; at += secretsPerService) {
      const some = secrets.slice(at, at + secretsPerService);
      const container = await helper.start(source.image ?? ownImage!, some, signal);
      for (const { ID = '', Spec } of some) {
        signal.throwIfAborted();
        const value = await helper.read(container, `/run/secrets/${ID}`).catch((thrown: Error) => {
          throw new CliError(`secret ${Spec?.Name}: ${thrown.message}`, { cause: thrown });
        });
        values.set(ID, value.toString('base64'));
      }
      await helper.removeServices();
    }
    return values;
  } finally {
    await helper.removeServices();
    if (ownImage !== undefined) await helper.removeImage(ownImage);
  }
}

/** Throws `CliError` if the node cannot read secrets, or not without others reading them too. */
function checkNode({ swarm, node, member }: SecretSource): void {
  if (!node.isPrivate) {
    throw new CliError(
      `secrets would cross the network unencrypted on the way from ${node.client.host}: use ssh://, or TLS with --from-cert-path`,
    );
  }
  const found = swarm.nodes.find(({ ID }) => ID === member.nodeID);
  if (found === undefined)
    throw new CliError(`the Docker Engine at ${node.client.host} is not in the same Swarm as the manager`);
  const { Spec, Description } = found;
  if ((Spec?.Availability ?? 'active') === 'active') return;
  throw new CliError(
    `secrets are read by a container on ${Description?.Hostname ?? member.nodeID}, which accepts no tasks (availability ${Spec?.Availability}). ` +
      'Specify an active node with --secrets-from',
  );
}

/** The services on the Docker Swarm that mount secrets. */
class Helper {
  readonly #context: CommandContext;
  readonly #manager: Engine;
  readonly #node: Engine;
  readonly #nodeID: string;

  constructor(context: CommandContext, { manager, swarm, node, member }: SecretSource) {
    this.#context = context;
    this.#manager = { client: manager.client, version: swarm.apiVersion };
    this.#node = { client: node.client, version: member.apiVersion };
    this.#nodeID = member.nodeID;
  }

  /** Starts a container with the secrets, each in a file by its id. Returns the container's id. */
  async start(image: string, secrets: readonly Secret[], signal: AbortSignal): Promise<string> {
    const { client, version } = this.#manager;
    const spec: Service['Spec'] = {
      Name: `${namePrefix}${randomBytes(6).toString('hex')}`,
      Labels: { [helperLabel]: '' },
      TaskTemplate: {
        ContainerSpec: {
          Image: image,
          Command: ['sleep', String(lifetime_s)],
          User: '0',
          StopGracePeriod: 0,
          Secrets: secrets.map(({ ID = '', Spec }) => ({
            File: { Name: ID, UID: '0', GID: '0', Mode: 0o400 },
            SecretID: ID,
            SecretName: Spec?.Name ?? '',
          })),
        },
        RestartPolicy: { Condition: 'none' },
        Placement: { Constraints: [`node.id==${this.#nodeID}`] },
        LogDriver: { Name: 'none' },
      },
      Mode: { Replicated: { Replicas: 1 } },
    };
    const { ID = '' } = await client.post<{ ID?: string }>('/services/create', { version, body: spec });
    let lastState = 'new';
    for (let waited_ms = 0; waited_ms < start_ms_max; waited_ms += pause_ms) {
      signal.throwIfAborted();
      const [task] = await client.get<Task[]>('/tasks', {
        version,
        query: { filters: encodeFilters([['service', ID]]) },
      });
      const { State = 'new', Err = '', ContainerStatus } = task?.Status ?? {};
      if (State === 'running' && ContainerStatus?.ContainerID) return ContainerStatus.ContainerID;
      if (isOneOf(State, ['failed', 'rejected', 'complete', 'shutdown']))
        throw new CliError(`the container that reads secrets did not start: ${Err || State}`);
      lastState = `${State}${Err && `: ${Err}`}`;
      await this.#context.sleep(pause_ms, signal);
    }
    throw new CliError(`the container that reads secrets did not start within ${start_ms_max / 1000} s (${lastState})`);
  }

  async read(container: string, path: string): Promise<Buffer> {
    const { client, version } = this.#node;
    const { Id = '' } = await client.post<{ Id?: string }>(`/containers/${container}/exec`, {
      version,
      body: { AttachStdout: true, AttachStderr: true, Cmd: ['cat', path] },
    });
    const body = { Detach: false, Tty: false };
    const stream = await client.stream(`/exec/${Id}/start`, { method: 'POST', version, body });
    const parts: Buffer[] = [];
    const errors: Buffer[] = [];
    for await (const { stream: number, payload } of readLogFrames(stream))
      (number === stderrStream ? errors : parts).push(payload);
    const { ExitCode } = await client.get<{ ExitCode?: number }>(`/exec/${Id}/json`, { version });
    if (ExitCode !== 0)
      throw new CliError(Buffer.concat(errors).toString().trim() || `cat exited with code ${ExitCode}`);
    return Buffer.concat(parts);
  }

  /** Removes all services of this kind, and waits until their containers are gone. */
  async removeServices(): Promise<void> {
    const services = await this.#manager.client.get<Service[] | null>('/services', {
      version: this.#manager.version,
      query: { filters: encodeFilters([['label', helperLabel]]) },
    });
    for (const { ID = '' } of services ?? []) await remove(this.#manager, `/services/${ID}`);
    const { client, version } = this.#node;
    const query = { all: true, filters: encodeFilters([['name', `^/${namePrefix}`]]) };
    for (let waited_ms = 0; waited_ms < removal_ms_max; waited_ms += pause_ms) {
      if ((await client.get<unknown[]>('/containers/json', { version, query })).length === 0) return;
      await this.#context.sleep(pause_ms);
    }
    this.#context.err.write(
      `The container that read secrets is still being removed: look for ${namePrefix}… with \`docker ps\`.\n`,
    );
  }

  removeImage(id: string): Promise<void> {
    return remove(this.#node, `/images/${id}`);
  }
}

/** An engine and the API version to talk to it. */
interface Engine {
  client: Client;
  version: string;
}

/** Removes an object, unless it is gone already. */
async function remove({ client, version }: Engine, path: string): Promise<void> {
  try {
    await client.delete(path, { version });
  } catch (thrown) {
    if (!(thrown instanceof DaemonError && thrown.status === 404)) throw thrown;
  }
}
