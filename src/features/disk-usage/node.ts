import { readFile, statfs } from 'node:fs/promises';
import { serviceDefinition } from '../../model/encoding/rpc.js';
import { copyName } from '../../model/service/image-name.js';
import type { DiskReportInit, FinishedBuild, NodeDiskHandlers, PruneRequest } from '../../model/types.js';
import { unaryHandler } from '../../security/grpc-calls.js';
import type { ImageStore } from '../../worker/images/image-store.js';
import type { StartNodeFeature } from '../../worker/tasks/node-feature.js';
import { DataDiskWatch } from './data-disk-watch.js';
import { type MeasuredNode, measureNode } from './measure-node.js';
import { pruneNode } from './prune-node.js';
import { relieveDisk } from './relieve-disk.js';

export const startDiskService: StartNodeFeature = ({ nodeID, engine, host, images, clock, log, limitations }) => {
  if (!host?.engineAccess || !images?.unused) return undefined;
  const [node, store] = [{ nodeID, engine, unused: images.unused }, host.engineAccess.images];
  host.clusterPort.addService(serviceDefinition('NodeDisk'), nodeDiskHandlers(node, store));
  const dataDisks = new DataDiskWatch({
    clock,
    log,
    limitations,
    reserve: host.diskReserve,
    engineDirectory: async () => (await engine.info()).dataDirectory,
    readMountinfo: () => readFile('/proc/self/mountinfo', 'utf8'),
    statfs,
  });
  return {
    relieveDisk: () => relieveDisk({ ...node, disk: store.disk }),
    add: (task) => dataDisks.add(task),
    remove: (taskID) => dataDisks.remove(taskID),
    stop: () => dataDisks.stop(),
  };
};

export function nodeDiskHandlers(node: Omit<MeasuredNode, 'disk'>, store: ImageStore): NodeDiskHandlers {
  /** Callers share a measurement, so that viewers cannot pile up work for the engine. */
  let measuring: Promise<DiskReportInit> | undefined;
  return {
    Measure: unaryHandler(() => {
      measuring ??= measureNode({ ...node, disk: store.disk }).finally(() => (measuring = undefined));
      return measuring;
    }),
    Prune: unaryHandler((request: PruneRequest) => pruneNode(node.unused, store.disk, request)),
    RecordBuild: unaryHandler(async ({ Tag, StartedAt, EndedAt, UsesBuildKit }: FinishedBuild) => {
      const built = await store.find(Tag);
      const image = built ? copyName(`${Tag}@${built.id}`) : '';
      await node.unused.recordBuild({
        image,
        startedAt_ms: StartedAt,
        endedAt_ms: EndedAt,
        usesBuildKit: UsesBuildKit,
      });
      return {};
    }),
  };
}
