// The flags that features add to `swarm update`: `ClusterFlags` each.

export { defaultsFlags } from './defaults/cli/flags.js';
export { traefikFlags } from './https/traefik/files-flag.js';
export { nodeEncryptionFlags } from './node-encryption/await-switch.js';
