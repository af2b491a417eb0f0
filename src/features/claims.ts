// What only one service may have, and which secrets are in use: `FeatureClaims` each.
export { httpClaims } from './https/claims.js';
export { backupClaims } from './volume-data/backups/claims.js';
