import { serviceDefinition } from '../../model/encoding/rpc.js';
import type { StartNodeFeature } from '../../worker/tasks/node-feature.js';
import { nodeLogHandlers } from './node-service.js';
import { TaskArchiver } from './task-archiver.js';

/** Keeps the logs of ended tasks, and searches this node's logs for managers. */
export const startNodeLogs: StartNodeFeature = ({ host, clock }) => {
  if (!host?.engineAccess || !host.logs) return undefined;
  const { logs, engineAccess: engine } = host;
  const archiver = new TaskArchiver(logs.archive, engine, clock);
  host.clusterPort.addService(serviceDefinition('NodeLogs'), nodeLogHandlers({ ...logs, archiver, engine, clock }));
  return {
    add: (task) => archiver.add(task),
    remove: (taskID) => archiver.remove(taskID),
    recordStatus: (taskID, status) => archiver.recordStatus(taskID, status),
    salvage: (container) => archiver.copyRest(container),
    beforeReuse: (container) => archiver.copyRest(container),
    receive({ Assignments }) {
      if (Assignments) archiver.isEnabled = Assignments.ArchivesLogs === true;
    },
    stop: () => archiver.stop(),
    async close() {
      await logs.access.flush();
      await logs.archive.close();
    },
  };
};
