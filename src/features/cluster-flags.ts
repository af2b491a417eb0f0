// The flags that features add to `swarm update`: `ClusterFlags` each.

export { traefikFlags } from './https/traefik/files-flag.js';
export { nodeEncryptionFlags } from './node-encryption/await-switch.js';
export { settingsFlags } from './settings/cluster-flags.js';
