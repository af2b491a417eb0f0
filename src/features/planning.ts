// What features contribute to the planning of tasks: a `FeaturePlanning` each.
export { dataGuardPlanning } from './data-guard/opened-routes.js';
export { httpPlanning } from './https/planning.js';
export { imageUpdatePlanning } from './image-updates/planning.js';
export { probePlanning } from './releases/probe/planning.js';
export { schedulePlanning } from './schedules/planning.js';
export { lostVolumesPlanning } from './volume-data/lost/planning.js';
