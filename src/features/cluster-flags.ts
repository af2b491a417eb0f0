// The flags that features add to `swarm update`: `ClusterFlags` each.

export { defaultsFlags } from './defaults/cli/flags.js';
export { traefikFlags } from './https/traefik/files-flag.js';
