import { writeFileSync } from 'node:fs';
import type { Logger } from 'winston';
import { messageOf } from '../../model/errors.js';
import type { NodeLimitations } from '../../model/node/node-limitations.js';

/**
 * Protects this process's memory, which contains keys and the secrets of tasks. Core dumps do not include it (core(5), coredump_filter; children
 * inherit the setting). SIGUSR1 is ignored: Node would open a debugger to every user of the machine. Operators may send it, since dockerd dumps its
 * stacks then.
 */
export function hardenProcess(log: Logger, limitations?: NodeLimitations): void {
  try {
    writeFileSync('/proc/self/coredump_filter', '0');
  } catch (error) {
    log.warn('could not exclude memory from core dumps, which would contain secrets', { reason: messageOf(error) });
    limitations?.set('secrets-in-core-dumps', messageOf(error));
  }
  process.on('SIGUSR1', () => log.info('SIGUSR1 ignored'));
}
