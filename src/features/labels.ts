// The rows that features add to the table of labels (model/labels/): one line a feature, which exports an object or a list of rows.
// Rows that the core reads too are declared in model/.

export { recoveryLabels } from '../model/recovery.js';
export { canaryLabels } from '../model/service/canary-labels.js';
export { leaseLabels } from '../model/service/lease-labels.js';
export { listenLabels } from '../model/service/listen-labels.js';
export { scheduleLabels } from '../model/service/schedule-labels.js';
export { scaleLabels } from './autoscaling/labels.js';
export { acmeLabels } from './https/acme/labels.js';
export { httpClusterLabels, httpLabels, httpNodeLabels } from './https/labels.js';
export { imageLabels as serviceImageLabels } from './image-updates/labels.js';
export { migrationLabels } from './migration/labels.js';
export { notifyLabels } from './notifications/labels.js';
export { rebalancingLabels } from './rebalancing/labels.js';
export { deploymentLabels } from './stacks/labels.js';
export { usageLabels } from './usage/labels.js';
export { clusterBackupLabels } from './volume-data/backups/cluster-labels.js';
export { backupLabels as volumeBackupLabels } from './volume-data/backups/labels.js';
export { verificationLabels as volumeVerificationLabels } from './volume-data/backups/verification/labels.js';
export { failoverLabels } from './volume-data/failover/labels.js';
export { volumeDataLabels } from './volume-data/labels.js';
