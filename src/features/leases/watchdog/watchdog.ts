import type { Container } from '../../../worker/engine/container.js';

/** A container, and when it is killed. */
export interface Guard {
  containerID: string;
  deadline_ms: number;
}

/** Kills containers at their deadlines, whatever becomes of daemon and engine. What it is told lasts until the machine stops. */
export interface Watchdog {
  /** The clock of deadlines: it counts stalls and suspension, and is the same for the next daemon. */
  now_ms(): number;
  /** Creates a file that is removed at the task's deadline, and returns its path. The path of `creatorID`'s leads to it too. Throws why this node cannot kill containers. */
  permit(taskID: string, creatorID?: string): string;
  /** Whether it would find the processes of this running container. */
  reaches(container: Pick<Container, 'id' | 'pid'>): boolean;
  /** Resolves once it is at work. */
  start(): Promise<void>;
  /** Starts it again if it has ended while there are guards. */
  keepRunning(): void;
  guard(taskID: string, guard: Guard): void;
  guardOf(taskID: string): Guard | undefined;
  /** Removes the permit and kills now. Returns whether no process was left; then the guard is gone too. */
  end(taskID: string, containerID: string): boolean;
}
