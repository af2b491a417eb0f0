export const receiverFormats = ['webhook', 'slack', 'ntfy', 'heartbeat'] as const;
/** The first is the default. */
export const receiverSeverities = ['warning', 'error'] as const;
