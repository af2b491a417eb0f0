// What features do when the API stores or shows a service: `ServiceRules` each.
export { autoscalingRules } from './autoscaling/service-writes.js';
export { httpRules } from './https/service-writes.js';
export { imageUpdateRules } from './image-updates/service-writes.js';
export { leaseRules } from './leases/service-writes.js';
export { takeoverRules } from './migration/takeover-rules.js';
export { scheduleRules } from './schedules/service-writes.js';
export { volumeDataRules } from './volume-data/service-writes.js';
export { standbyRules } from './volume-data/standby/service-writes.js';
