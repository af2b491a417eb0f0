import type { Mount } from '../api-types.js';

/** Whether the mounts below the folder are there too, and read-only. */
export const bindRecursions: Readonly<Record<string, Mount['BindOptions']>> = {
  enabled: {},
  disabled: { NonRecursive: true },
  writable: { ReadOnlyNonRecursive: true },
  readonly: { ReadOnlyForceRecursive: true },
};
