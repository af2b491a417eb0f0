import { ShoalError } from '../../model/errors.js';
import { expectedPortsOf } from '../../model/task/readiness.js';
import type { Task, TaskStatus } from '../../model/types.js';
import type { TaskContext } from './task-context.js';
import { initialStatus } from './task-status.js';

/** An image may expose a range of thousands. Routes choose the lowest, or 80. */
const ports_max = 80;

/** What the image of one task exposes. It is looked up only for routes: by it, managers know whether one needs its port label. */
export class ImagePorts {
  #known: TaskStatus['ImagePorts'];

  constructor(
    task: Task,
    private readonly context: Pick<TaskContext, 'images'>,
  ) {
    this.#known = task.Status?.ImagePorts;
  }

  get isKnown(): boolean {
    return Boolean(this.#known);
  }

  /** The task as the managers will see it after the next report. */
  addTo(task: Task): Task {
    return this.#known ? { ...task, Status: { ...(task.Status ?? initialStatus), ImagePorts: this.#known } } : task;
  }

  /** `image`: its name or id on this node. */
  async lookUp(image: string): Promise<void> {
    const ports = (await this.context.images.identify(image))?.exposedPorts;
    this.#known = ports && { Ports: ports.slice(0, ports_max) };
  }
}

export const needsImagePorts = ({ Http }: Task) => (Http?.Ports.length ?? 0) > 0;

/** Fails an update whose image would leave a working route without a port. */
export function requireRoutedPort(task: Task): void {
  if (!task.Readiness?.IsRequired || !task.Status?.ImagePorts || !expectedPortsOf(task).includes(0)) return;
  throw new ShoalError(
    'failed-precondition',
    'the image exposes no TCP port for the HTTP route: add EXPOSE to it, or set the label traefik.http.services.NAME.loadbalancer.server.port',
  );
}
