import type { DaemonFeature } from '../../daemon/daemon-feature.js';
import { askWeb } from '../../security/ask-web.js';
import { FullDiskAlert } from './delivery/full-disk-alert.js';
import { reportOwnProblems } from './delivery/manager-reports.js';

export const notificationDaemon: DaemonFeature = {
  start({ clock, random, backend }) {
    const node = { nodeID: () => backend().local().nodeID, manager: () => backend().manager() };
    new FullDiskAlert({ clock, random, askWeb, ...node }).start();
    return {};
  },
  recordManagerFacts: reportOwnProblems,
};
