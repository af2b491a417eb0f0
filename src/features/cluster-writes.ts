// What features say about a change of the cluster's settings: a function each, from the view and the new specification to `ClusterEffects`.

export { acmeEffects } from './https/acme/cluster-writes.js';
export { traefikEffects } from './https/traefik/cluster-writes.js';
export { nodeEncryptionEffects } from './node-encryption/cluster-writes.js';
export { settingsEffects } from './settings/cluster-writes.js';
export { backupEffects } from './volume-data/backups/cluster-writes.js';
