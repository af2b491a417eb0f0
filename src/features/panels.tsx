// The parts of features in the dashboard: `FeaturePanels` each.
export { autoscalingPanels } from './autoscaling/panel.js';
export { upgradePanels } from './cluster-upgrade/panel.js';
export { downtimePanels } from './downtime/panel.js';
export { gitPanels } from './git-deploy/panel.js';
export { httpsPanels } from './https/panel.js';
export { imageUpdatePanels } from './image-updates/panel.js';
export { notificationPanels } from './notifications/panel.js';
export { schedulePanels } from './schedules/panel.js';
export { stackPanels } from './stacks/panel.js';
export { usagePanels } from './usage/panel.js';
export { volumeDataPanels } from './volume-data/panel.js';
