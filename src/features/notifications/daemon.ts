import type { DaemonFeature } from '../../daemon/daemon-feature.js';
import { reportOwnProblems } from './delivery/manager-reports.js';

export const notificationDaemon: DaemonFeature = { recordManagerFacts: reportOwnProblems };
