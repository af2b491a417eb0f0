import { hash } from 'node:crypto';
import { stackLabel } from '../../model/service/stack-label.js';

/**
 * What a service shares with earlier ones of its name in its stack, in a form that fits into a file name; '' outside stacks.
 * `serviceLabels` must not be those of a container, where a token may name any stack.
 */
export function stackKeyOf(serviceName: string, serviceLabels: Readonly<Record<string, string>>): string {
  const stack = serviceLabels[stackLabel];
  return stack ? hash('sha256', JSON.stringify([stack, serviceName])).slice(0, 32) : '';
}
