export const receiverFormats = ['webhook', 'slack', 'ntfy', 'heartbeat'] as const;
/** The first is the default. */
export const receiverSeverities = ['warning', 'error'] as const;
export const heartbeatInterval_ms_default = 60_000;
