import type { ServiceRules } from '../manager/services/service-rules.js';
import { autoscalingRules } from './autoscaling/service-writes.js';
import { downtimeRules } from './downtime/service-writes.js';
import { httpRules } from './https/service-writes.js';
import { urlAuthorRules } from './https/upstreams/authors.js';
import { imageUpdateRules } from './image-updates/service-writes.js';
import { leaseRules } from './leases/service-writes.js';
import { takeoverRules } from './migration/service-writes.js';
import { nodeEncryptionRules } from './node-encryption/service-writes.js';
import { projectRules } from './project-files/service-writes.js';
import { releaseWatchRules } from './releases/status.js';
import { scheduleRules } from './schedules/service-writes.js';
import { stackRules } from './stacks/service-writes.js';
import { recoveryRules } from './volume-data/recovery/service-writes.js';
import { volumeDataRules } from './volume-data/service-writes.js';
import { standbyRules } from './volume-data/standby/service-writes.js';

/** Applied in this order, which is also that of warnings. Each gets the service as the rules before it have left it. */
export const serviceRules: readonly ServiceRules[] = [
  autoscalingRules, // first: it decides the replicas, which later rules copy into the spec for a rollback
  urlAuthorRules, // before routes are checked: authors decide what URLs mean
  downtimeRules,
  httpRules,
  imageUpdateRules, // may keep the present image
  leaseRules,
  nodeEncryptionRules,
  projectRules, // before the rules that read mounts
  recoveryRules,
  releaseWatchRules,
  scheduleRules, // after replicas and image are final: it asks whether an update changes anything, or only starts a run
  stackRules,
  standbyRules,
  takeoverRules,
  volumeDataRules,
];
