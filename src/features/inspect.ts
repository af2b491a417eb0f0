// The lines of features in `service inspect --pretty`: `(service, now_ms) => string[]` each.
export { describeAutoscaling } from './autoscaling/inspect.js';
export { describeCanaries } from './canaries/inspect.js';
export { describeHttpRoutes } from './https/inspect.js';
export { describeImageUpdates } from './image-updates/inspect.js';
export { describeLease } from './leases/inspect.js';
export { describeNotifications } from './notifications/inspect.js';
export { describeReleaseWatch } from './releases/inspect.js';
export { describeSchedule } from './schedules/inspect.js';
