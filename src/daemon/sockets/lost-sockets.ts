import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Logger } from 'winston';
import { type Connect, getJSON, openRequest, readResponse, waitForResponse } from '../../api/engine/engine-request.js';
import { messageOf } from '../../model/errors.js';
import { labelNames } from '../../worker/container/labels.js';
import { isSameFile } from './engine-path.js';
import { remountSocket, staleMountFinder } from './stale-mounts.js';

/** The parts of the engine's answers that matter here. */
interface ListedContainer {
  Id: string;
  Mounts?: { Type: string; Source: string }[] | null;
}
interface InspectedContainer extends ListedContainer {
  Name: string;
  State: { Running: boolean; Pid: number; StartedAt: string; Error: string };
  Config: { Labels: Record<string, string> | null };
  HostConfig: { RestartPolicy?: { Name: string } };
}

/** At boot an engine answers once it has started its containers, the daemon's own among them. */
const engineTimeout_ms = 120_000;

/**
 * Gives the API socket back to containers that mounted an earlier one, or that started before there was one. They get it while they run where this
 * process may mount. Otherwise a task is replaced, and another container is restarted.
 */
export class LostSockets {
  /** Containers of tasks that must be replaced. */
  readonly tasks = new Set<string>();

  constructor(
    private readonly connectEngine: Connect,
    private readonly log: Logger,
  ) {}

  /** Resolves once `tasks` is complete. Never rejects. */
  async recover(socket: string): Promise<void> {
    try {
      for (const { problem, ...mount } of await remountSocket(socket)) {
        if (problem === undefined) this.log.info('mounted the new API socket in a running container', mount);
        else this.log.warn('could not mount the new API socket in a running container', { ...mount, reason: problem });
      }
      for (const container of await this.containersThatMount(socket)) {
        if (!(await hasLost(container, socket))) continue;
        if (container.Config.Labels?.[labelNames.taskID] === undefined) void this.restart(container);
        else this.tasks.add(container.Id);
      }
    } catch (error) {
      // That the engine does not answer has a warning of its own.
      this.log.debug('could not look for containers that have lost the API socket', { reason: messageOf(error) });
    }
  }

  private async containersThatMount(socket: string): Promise<InspectedContainer[]> {
    const get = async <T>(path: string) => (await getJSON(this.connectEngine, path, engineTimeout_ms)).body as T;
    const mounting = (await get<ListedContainer[]>('/containers/json?all=1')).filter(
      ({ Mounts }) => mountsOf(socket, Mounts).length > 0,
    );
    const inspected = await Promise.all(mounting.map(({ Id }) => get<InspectedContainer>(`/containers/${Id}/json`)));
    return inspected.filter(({ State }) => State !== undefined); // else it was removed meanwhile
  }

  private async restart({ Id, Name: container }: InspectedContainer): Promise<void> {
    try {
      const request = await openRequest(this.connectEngine, { method: 'POST', path: `/containers/${Id}/restart` });
      const response = await waitForResponse(request.end());
      const answer = (await readResponse(response)).toString('utf8');
      if (response.statusCode !== 204) throw new Error(answer.trim());
      this.log.warn('restarted a container that had lost the API socket', { container });
    } catch (error) {
      this.log.warn('could not restart a container that has lost the API socket', {
        container,
        reason: messageOf(error),
      });
    }
  }
}

const mountsOf = (socket: string, mounts: ListedContainer['Mounts']) =>
  (mounts ?? []).filter(({ Type, Source }) => Type === 'bind' && isSameFile(Source, socket));

async function hasLost({ Id, State, HostConfig, Mounts }: InspectedContainer, socket: string): Promise<boolean> {
  if (!State.Running) {
    // The engine could not mount the missing path, or the folder that it made there, and does not try again.
    const startsAtBoot = ['always', 'unless-stopped'].includes(HostConfig.RestartPolicy?.Name ?? '');
    return startsAtBoot && mountsOf(socket, Mounts).some(({ Source }) => State.Error.includes(Source));
  }
  // The files that the engine mounts in every container are in a folder with its ID: without that, this process has other process IDs than the engine.
  const mountinfo = await readFile(`/proc/${State.Pid}/mountinfo`, 'utf8').catch(() => '');
  if (mountinfo.includes(Id)) return staleMountFinder(socket)(mountinfo).length > 0;
  return Date.parse(State.StartedAt) < statSync(socket).mtimeMs;
}
