import type { Logger } from 'winston';
import { codeOf, messageOf } from '../../model/errors.js';
import { stopGracePeriod_ms } from '../../model/task/stop-grace-period.js';
import { labelNames } from '../container/labels.js';
import type { ContainerEvent, ContainerSummary } from '../engine/container.js';
import type { Engine } from '../engine/engine.js';
import type { CleanupFailures } from './cleanup-failures.js';
import type { ContainerDisposal } from './container-disposal.js';

/**
 * Containers of tasks that are not assigned to this node. They are kept until the full assignments are known, then stopped. Each is removed
 * once no assigned task uses it.
 */
export class OrphanedContainers {
  private readonly found = new Map<string, ContainerSummary>();
  private readonly removing = new Map<string, Promise<void>>();
  private stopped = false;

  constructor(
    private readonly engine: Engine,
    private readonly log: Logger,
    private readonly failures: CleanupFailures,
    private readonly disposal: ContainerDisposal,
    private readonly isUsed: (containerID: string) => boolean,
  ) {}

  /** Replaces the set with the result of a full container list. */
  replace(containers: readonly ContainerSummary[]): void {
    const listed = new Set(containers.map(({ id }) => id));
    for (const id of this.found.keys()) if (!listed.has(id)) this.forget(id);
    for (const container of containers) this.found.set(container.id, container);
  }

  add(container: ContainerSummary): void {
    this.found.set(container.id, container);
  }

  handleEvent(event: ContainerEvent): void {
    if (event.kind === 'destroy') this.forget(event.id);
  }

  /** Returns the container of a task that turns out to be assigned, and takes it out of the set. */
  claim(taskID: string): ContainerSummary | undefined {
    for (const container of this.found.values()) {
      if (container.labels[labelNames.taskID] !== taskID) continue;
      this.forget(container.id);
      return container;
    }
    return undefined;
  }

  /** Stops and removes all of them in the background. Failures are retried after the next container list. */
  removeAll(): void {
    for (const container of this.found.values()) {
      if (this.removing.has(container.id) || (container.phase !== 'running' && this.isUsed(container.id))) continue;
      this.log.info('removing the container of a task that is not assigned to this node', {
        container: container.id,
        name: container.name,
      });
      const removal = this.remove(container)
        .catch((error) => {
          this.log.warn('could not remove a container', { container: container.id, error: messageOf(error) });
          if (this.found.has(container.id)) this.failures.set(container.name, messageOf(error));
        })
        .then(() => {
          this.removing.delete(container.id);
        });
      this.removing.set(container.id, removal);
    }
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await Promise.all(this.removing.values());
  }

  private forget(id: string): void {
    this.failures.set(this.found.get(id)?.name ?? '', undefined);
    this.found.delete(id);
  }

  private async remove(listed: ContainerSummary): Promise<void> {
    const { id, name } = listed;
    const container = await this.engine.inspect(id).catch((error) => {
      if (codeOf(error) === 'unavailable') throw error;
      return { ...listed, stopGrace_ms: stopGracePeriod_ms(null) }; // its files are damaged
    });
    if (container && container.name !== name && this.isUsed(id)) return this.forget(id); // reused since it was listed
    // Its files are saved only after the stop, because its successor may be running already.
    if (container?.phase === 'running' && !this.stopped) await this.engine.stop(id, container.stopGrace_ms);
    if (this.isUsed(id)) return this.add({ ...listed, phase: 'exited' });
    if (container !== undefined && !this.stopped) await this.disposal.remove(container);
    this.forget(id);
  }
}
