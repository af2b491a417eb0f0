// What the planning of tasks (manager/reconcile/) reads of features, and what a manager tells them.
export { type CanaryPolicy, canaryPolicyOf } from './canaries/canary-policy.js';
export { labelledHttpPorts } from './https/publishing/labelled-ports.js';
export { hasLostHttpHosts } from './https/routes/claims.js';
export { reportOwnProblems } from './notifications/delivery/manager-reports.js';
export { scheduleOf } from './schedules/schedule.js';
export { backupsBeforeChange } from './volume-data/backups/before-change.js';
