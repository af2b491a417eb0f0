/** The leader removes a one-off task whose version has not changed for this long. Longer than a daemon takes to restart. */
export const expiry_ms = 60_000;
/** A manager rewrites the task this often while a client is attached to it. */
export const renewal_ms = 10_000;

export const volumeModes = ['read-only', 'share', 'none'] as const;
export type VolumeMode = (typeof volumeModes)[number];
