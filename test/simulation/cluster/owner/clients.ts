import type { Caller } from '../../../../src/api/access/caller.js';
import { encodeFilters } from '../../../../src/cli/base/client/filter.js';
import { stackFilter } from '../../../../src/compose/names.js';
import type { DeployResult, Secret, Service, ServiceSpec } from '../../../../src/model/api-types.js';
import { acceptedLossesHeader, dataLossHeader } from '../../../../src/model/volume/data-loss.js';
import { composeFile } from '../features/command-line.js';
import { composeTextOf, type Definition, dataPath, mountOf, specOf, stack } from './definitions.js';

/** A manager's API. Both methods throw `Refusal`. */
export interface Connection {
  request(method: string, path: string, body?: unknown, headers?: Record<string, string>): Promise<unknown>;
  /** Runs the real command, and resolves with its output. */
  shoal(line: string, fileText?: string, token?: Caller): Promise<string>;
}

export class Refusal extends Error {}

export type Edit = 'release' | 'replicas' | 'storage';

/** `accepted`: the IDs of losses, separated by commas, or ''. A client leaves out what it cannot do. */
export interface Client {
  readonly name: string;
  deploy?(definitions: readonly Definition[], accepted: string): Promise<unknown>;
  update(definition: Definition, edit: Edit, accepted: string): Promise<unknown>;
  rollBack?(service: string, accepted: string): Promise<unknown>;
  removeService(service: string, accepted: string): Promise<unknown>;
  removeStack?(accepted: string): Promise<unknown>;
  removeVolume?(volume: string): Promise<unknown>;
}

export const stackToken: Caller = { kind: 'token', name: 'ci', role: 'operate', stack, expires: '', tokenID: 'ci' };

export class ShoalClient implements Client {
  readonly name: string;
  readonly #connection: Connection;

  constructor(
    connection: Connection,
    readonly token?: Caller,
  ) {
    this.name = token ? 'token' : 'shoal';
    this.#connection = connection;
  }

  run(line: string, accepted = '', fileText = ''): Promise<string> {
    return this.#connection.shoal(accepted ? `${line} --accept-data-loss=${accepted}` : line, fileText, this.token);
  }

  deploy(definitions: readonly Definition[], accepted: string) {
    return this.run(`stack deploy --detach --prune -c ${composeFile} ${stack}`, accepted, composeTextOf(definitions));
  }

  update({ name, release, replicas, storage }: Definition, edit: Edit, accepted: string) {
    const mount = mountOf(name, storage);
    const flags = {
      release: `--env-add RELEASE=${release}`,
      replicas: `--replicas ${replicas}`,
      storage: mount
        ? `--mount-add type=${mount.Type},source=${mount.Source},target=${dataPath}`
        : `--mount-rm ${dataPath}`,
    };
    return this.run(`service update --detach ${flags[edit]} ${name}`, accepted);
  }

  rollBack(service: string, accepted: string) {
    return this.run(`service rollback --detach ${service}`, accepted);
  }

  removeService(service: string, accepted: string) {
    return this.run(`service rm ${service}`, accepted);
  }

  removeStack(accepted: string) {
    return this.run(`stack rm ${stack}`, accepted);
  }

  removeVolume(volume: string) {
    return this.run(`volume rm ${volume}`);
  }
}

/** A client that sends whole specifications. It accepts losses by a label, unless it overrides `send`. */
abstract class WholeSpecClient implements Client {
  abstract readonly name: string;

  constructor(protected readonly connection: Connection) {}

  /** Reads the specification, and sends it back with one change. */
  async update(definition: Definition, edit: Edit, accepted: string): Promise<unknown> {
    const service = await this.inspect(definition.name);
    const [spec, wanted] = [service.Spec!, specOf(definition)];
    const { Env, Mounts } = wanted.TaskTemplate!.ContainerSpec!;
    if (edit === 'replicas') spec.Mode = wanted.Mode;
    else Object.assign(spec.TaskTemplate!.ContainerSpec!, edit === 'release' ? { Env } : { Mounts });
    return this.send(updatePath(service), spec, accepted);
  }

  async rollBack(name: string, accepted: string): Promise<unknown> {
    const service = await this.inspect(name);
    return this.send(`${updatePath(service)}&rollback=previous`, service.Spec!, accepted);
  }

  removeService(service: string, _accepted: string) {
    return this.connection.request('DELETE', `/services/${service}`);
  }

  protected inspect(name: string) {
    return this.connection.request('GET', `/services/${name}`) as Promise<Service>;
  }

  protected send(path: string, spec: ServiceSpec, accepted: string) {
    return this.connection.request('POST', path, { ...spec, Labels: withAcceptance(spec.Labels, accepted) });
  }
}

const updatePath = ({ ID, Version }: Service) => `/services/${ID}/update?version=${Version!.Index}`;

const withAcceptance = (labels: ServiceSpec['Labels'], accepted: string) =>
  accepted ? { ...labels, 'shoal.accept-data-loss': accepted } : labels;

/** It never tells the daemon that it deploys or removes a stack. */
export class DockerClient extends WholeSpecClient {
  readonly name: string = 'docker';

  async deploy(definitions: readonly Definition[], accepted: string): Promise<void> {
    const existing = await this.#ofStack<Service>('services');
    for (const { ID, Spec } of existing)
      if (!definitions.some(({ name }) => name === Spec!.Name)) await this.removeService(ID!, accepted);
    for (const definition of definitions) {
      const service = existing.find(({ Spec }) => Spec!.Name === definition.name);
      await this.send(service ? updatePath(service) : '/services/create', specOf(definition), accepted);
    }
  }

  async removeStack(): Promise<void> {
    for (const kind of ['services', 'secrets'])
      for (const { ID } of await this.#ofStack<Service | Secret>(kind))
        await this.connection.request('DELETE', `/${kind}/${ID}`);
  }

  removeVolume(volume: string) {
    return this.connection.request('DELETE', `/volumes/${volume}`);
  }

  #ofStack<T>(kind: string) {
    const filters = encodeURIComponent(encodeFilters([stackFilter(stack)])!);
    return this.connection.request('GET', `/${kind}?filters=${filters}`) as Promise<T[]>;
  }
}

/** It leaves stacks to Docker's client, and forces each update of a single service. */
export class Portainer extends DockerClient {
  override readonly name = 'portainer';

  protected override send(path: string, spec: ServiceSpec, accepted: string) {
    const ForceUpdate = (spec.TaskTemplate!.ForceUpdate ?? 0) + 1;
    return super.send(path, { ...spec, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate } }, accepted);
  }
}

/** It writes each specification anew from its own database, with labels only for containers. */
export class Dokploy extends WholeSpecClient {
  readonly name = 'dokploy';

  override async update(definition: Definition, _edit: Edit, accepted: string): Promise<unknown> {
    const [spec, service] = [specOf(definition), await this.inspect(definition.name).catch(() => undefined)];
    const template = spec.TaskTemplate!;
    template.ContainerSpec!.Labels = withAcceptance({}, accepted);
    template.ForceUpdate = (service?.Spec?.TaskTemplate?.ForceUpdate ?? 0) + 1;
    return this.connection.request('POST', service ? updatePath(service) : '/services/create', spec);
  }
}

export class Dashboard extends WholeSpecClient {
  readonly name = 'dashboard';

  /** As the daemon does with pasted text, once a process of its own has read that. */
  async deploy(definitions: readonly Definition[], accepted: string): Promise<unknown> {
    const Services = definitions.map((definition) => ({ Spec: specOf(definition) }));
    const send = (query: string, more = {}) => {
      const body = { Services, Prune: true, ...more };
      return this.connection.request('POST', `/shoal/stacks/${stack}/deploy${query}`, body, headersOf(accepted));
    };
    const { Fingerprint } = (await send('?dryRun=true')) as DeployResult;
    return send('', { Fingerprint });
  }

  override removeService(service: string, accepted: string) {
    return this.connection.request('DELETE', `/services/${service}`, undefined, headersOf(accepted));
  }

  protected override send(path: string, spec: ServiceSpec, accepted: string) {
    return this.connection.request('POST', path, spec, headersOf(accepted));
  }
}

const headersOf = (accepted: string) => ({
  [dataLossHeader.toLowerCase()]: 'refuse',
  [acceptedLossesHeader.toLowerCase()]: accepted,
});
