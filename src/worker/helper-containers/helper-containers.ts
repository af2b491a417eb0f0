import type { Socket } from 'node:net';
import type Docker from 'dockerode';
import { codeOf } from '../../model/errors.js';
import { copierLabel, copierNamePrefix } from '../../model/volume/copies.js';
import { type EngineAccess, ignoreStatuses, labelFilter } from '../engine/engine-requests.js';

/** The `HostConfig` of a helper that may use nothing but its mounts. */
export const confinement = {
  NetworkMode: 'none',
  ReadonlyRootfs: true,
  CapDrop: ['ALL'],
  SecurityOpt: ['no-new-privileges'],
  LogConfig: { Type: 'none' },
} as const;

/** The body of POST /containers/create. */
type HelperConfig = { Image: string; Labels?: Record<string, string> } & Record<string, unknown>;

/**
 * Containers that Shoal runs for its own work. Whatever they do, they have the copier's label and name prefix: other releases find them by those
 * after an upgrade or downgrade, and do not count them as users of volumes.
 */
export class HelperContainers {
  readonly #engine: EngineAccess;
  readonly labels: Readonly<Record<string, string>>;

  /** `owner`: tells these helpers from the others on the engine; usually the node's ID. */
  constructor(engine: EngineAccess, owner: string) {
    this.#engine = engine;
    this.labels = { [copierLabel]: owner };
  }

  /** Resolves with the ID. A helper of the same name is removed first. If the image is missing, calls `provideImage`, or else throws `not-found`. */
  async create(
    config: HelperConfig,
    options: { name?: string; provideImage?: () => Promise<void> } = {},
  ): Promise<string> {
    const name = options.name && `${copierNamePrefix}${options.name}`;
    const call = {
      query: name ? { name } : undefined,
      body: { ...config, Labels: { ...config.Labels, ...this.labels } },
    };
    const create = () => this.#engine.request<{ Id: string }>('a create', 'POST', '/containers/create', call);
    const { Id } = await create().catch(async (error) => {
      if (codeOf(error) === 'not-found' && options.provideImage) await options.provideImage();
      else if (codeOf(error) !== 'name-conflict') throw error;
      if (name) await this.remove(name);
      return create();
    });
    return Id;
  }

  /** Resolves with the container's standard input, from which its multiplexed output is read. */
  attach(id: string): Promise<Socket> {
    const query = { stream: true, stdin: true, stdout: true, stderr: true };
    return this.#engine.hijack('an attach', `/containers/${id}/attach`, { query });
  }

  async start(id: string): Promise<void> {
    await this.#engine.request('a start', 'POST', `/containers/${id}/start`);
  }

  /** Resolves with the exit code. */
  async wait(id: string): Promise<number> {
    return (await this.#engine.request<{ StatusCode: number }>('a wait', 'POST', `/containers/${id}/wait`)).StatusCode;
  }

  async kill(id: string): Promise<void> {
    await this.#engine.request('a kill', 'POST', `/containers/${id}/kill`).catch(ignoreStatuses(404, 409)); // 409: it does not run
  }

  /** The owner's helpers, unless `filters` names other labels. */
  list(filters: { label?: string[]; volume?: readonly string[] }): Promise<Docker.ContainerInfo[]> {
    const query = { all: true, filters: JSON.stringify({ label: labelFilter(this.labels), ...filters }) };
    return this.#engine.request('a list', 'GET', '/containers/json', { query });
  }

  /** Resolves once the container is gone, also if the engine was removing it already. Its anonymous volumes go with it, unless `keepsVolumes`. */
  async remove(id: string, { keepsVolumes = false } = {}): Promise<void> {
    const path = `/containers/${id}`;
    await this.#engine
      .request('a removal', 'DELETE', path, { query: { force: true, v: !keepsVolumes } })
      .catch((error) => {
        if (codeOf(error) !== 'name-conflict') throw error;
        return this.#engine.request('a removal', 'POST', `${path}/wait`, { query: { condition: 'removed' } });
      })
      .catch(ignoreStatuses(404));
  }
}
