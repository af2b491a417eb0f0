import { readdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../model/errors.js';
import type { DiskReportInit } from '../../model/types.js';
import { labelNames } from '../../worker/container/labels.js';
import type { Engine } from '../../worker/engine/engine.js';
import { type EngineDisk, totalSize } from '../../worker/images/engine-disk.js';
import type { UnusedImages } from '../../worker/images/expiry/unused-images.js';
import { pruneNode } from './prune-node.js';

export interface MeasuredNode {
  nodeID: string;
  engine: Pick<Engine, 'info' | 'list'>;
  disk: EngineDisk;
  unused: UnusedImages;
}

/** By what a warning calls them. */
type ReportParts = Record<string, Promise<DiskReportInit>>;

/** What cannot be measured is left out, with a warning. Throws if the engine does not respond. */
export async function measureNode(node: MeasuredNode): Promise<DiskReportInit> {
  return collectParts({
    ...(await startMeasuringUse(node)),
    'reclaimable space': pruneNode(node.unused, node.disk, { DryRun: true, Untagged: false }).then(
      ({ Reclaimed, IsEstimate, UntaggedImages }) => ({ Reclaimable: Reclaimed, IsEstimate, UntaggedImages }),
    ),
  });
}

/** Like `measureNode`, without the reclaimable space, which takes a survey of the images and a request to a manager. */
export async function measureUse(node: MeasuredNode): Promise<DiskReportInit> {
  return collectParts(await startMeasuringUse(node));
}

async function startMeasuringUse(node: MeasuredNode): Promise<ReportParts> {
  const { dataDirectory = '' } = await node.engine.info();
  return {
    "the size of the engine's data": node.disk.measure().then(async (sizes) => ({
      Images: sizes.images_bytes + (await node.unused.spares.size_bytes()),
      Containers: sizes.containers_bytes,
      Volumes: sizes.volumes_bytes,
      BuildCache: totalSize(sizes.buildCache),
    })),
    'the size of task logs': measureTaskLogs(node, join(dataDirectory, 'containers')),
    'free space': statfs(dataDirectory).then(({ bsize, bavail, blocks }) => ({
      Free: bavail * bsize,
      Size: blocks * bsize,
    })),
  };
}

async function collectParts(parts: ReportParts): Promise<DiskReportInit> {
  const Warnings: string[] = [];
  const known = Object.entries(parts).map(([what, part]) =>
    part.catch((error) => void Warnings.push(`${what} is unknown: ${messageOf(error)}`)),
  );
  return Object.assign({ Warnings }, ...(await Promise.all(known)));
}

async function measureTaskLogs({ engine, nodeID }: MeasuredNode, directory: string): Promise<DiskReportInit> {
  await stat(directory); // a daemon in a container may not see it
  const sizes = new Map<string, number>();
  for (const { id, labels } of await engine.list({ [labelNames.nodeID]: nodeID })) {
    const service = labels[labelNames.serviceName] ?? '';
    const bytes = (await sizeOfLogs(join(directory, id))) + (await sizeOfLogs(join(directory, id, 'local-logs')));
    sizes.set(service, (sizes.get(service) ?? 0) + bytes);
  }
  return {
    TaskLogs: [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0),
    Services: Array.from(sizes, ([Name, TaskLogs]) => ({ Name, TaskLogs })),
  };
}

/** The files of the drivers json-file and local, and the engine's cache of other drivers' logs, with their rotated parts. */
async function sizeOfLogs(directory: string): Promise<number> {
  const names = ((await readdir(directory).catch(unlessGone)) ?? []).filter((name) => name.includes('.log'));
  const files = await Promise.all(names.map((name) => stat(join(directory, name)).catch(unlessGone)));
  return files.reduce((sum, file) => sum + (file?.size ?? 0), 0);
}

function unlessGone(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
