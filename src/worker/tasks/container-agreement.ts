// Events, lists and inspects of a container come on different connections, in any order.

import type { Container, ContainerEvent, ContainerSummary } from '../engine/container.js';
import type { KnownContainer } from './task-step.js';

/** Whether an inspected container agrees with an event. Usually the event of our own start arrives during the inspect. */
export function isConsistentWith(found: Container | undefined, event: ContainerEvent): boolean {
  if (found === undefined) return event.kind === 'destroy';
  if (found.id !== event.id) return true;
  if (event.kind === 'start') return found.started;
  if (event.kind === 'die') return found.phase === 'exited';
  return event.kind === 'health' && found.health === event.health;
}

export function matchesSummary(known: KnownContainer, summary: ContainerSummary | undefined): boolean {
  if (known === 'unknown') return false;
  return (
    known?.id === summary?.id && known?.phase === summary?.phase && (known?.health ?? '') === (summary?.health ?? '')
  );
}
