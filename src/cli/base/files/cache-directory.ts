import { join } from 'node:path';
import type { CommandContext } from '../context.js';

/** Where commands keep what only saves time; undefined for a user without a home directory. */
export function userCacheDirectory({ XDG_CACHE_HOME, LOCALAPPDATA, HOME }: CommandContext['env']): string | undefined {
  const all = XDG_CACHE_HOME || LOCALAPPDATA || (HOME && join(HOME, '.cache'));
  return all ? join(all, 'shoal') : undefined;
}
