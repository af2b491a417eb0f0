import { JSONBody, readJSON } from '../../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../../api/http/request-context.js';
import { sendJSON } from '../../../../api/http/response.js';
import { propose } from '../../../../api/objects/propose.js';
import { matchesStack } from '../../../../model/access/roles.js';
import { waitAtMost } from '../../../../model/async/pause.js';
import { toJSON } from '../../../../model/encoding/message-json.js';
import { ShoalError } from '../../../../model/errors.js';
import { newID } from '../../../../model/ids.js';
import { nodeDisplayName } from '../../../../model/node/node-names.js';
import type {
  BackupRepository,
  BackupSnapshotList,
  Node,
  SnapshotFilterInit,
  Volume,
  VolumeWorkStatus,
} from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { resolveTarget } from '../../api/resolve-nodes.js';
import { nodeObstacle } from '../../changes/obstacles.js';
import { projectHostPaths } from '../../mounts/project-directories.js';
import { volumeNameFor } from '../../mounts/resolve-names.js';
import { hasWorkEnded } from '../../work/states.js';
import { listing_ms_max } from '../controller.js';
import { isOfCluster } from '../series.js';
import { snapshotTitle } from '../suspect-snapshots.js';
import {
  currentVolumes,
  givenRepository,
  isSharedRepository,
  labelledRepository,
  type OpenedRepository,
} from './requests.js';

/** Of one stack on one node: each is a container. */
const listings_max = 4;

export async function listSnapshots(api: Api, context: RequestContext): Promise<void> {
  const body = new JSONBody((await readJSON(api, context)) ?? {});
  const view = await requireManager(api).read();
  const [name, wanted] = [
    volumeNameFor(view, body.string('Volume'), body.string('Repository')),
    resolveTarget(view, body.string('Node')),
  ];
  const volumes = currentVolumes(view, name);
  const volume = volumes.find(({ NodeID }) => NodeID === wanted?.ID) ?? volumes[0];
  const opened = givenRepository(context.caller, view, body) ?? labelledRepository(context.caller, view, name, volume);
  const node = wanted ?? readerOf(api, view, opened.repository, volume);
  const list = await readSnapshots(api, context, opened, node, { name, id: '' });
  for (const { ID, Volumes, LastGood: run } of view.list('VolumeBackup')) {
    if (run?.Repository?.Location !== opened.repository.Location || (name && !Volumes.includes(name))) continue;
    for (const one of run.Expired.filter(({ IsRemoved }) => IsRemoved))
      list.Warnings.push(`retention removed snapshot ${snapshotTitle(one)} after the last good backup of ${ID}`);
  }
  sendJSON(context, 200, toJSON('BackupSnapshotList', list));
}

/** A node that is up: that of the volume, or one that has written to the repository, as a folder is on one node only; else this one, else any. */
export function readerOf(api: Api, view: View, { Location }: BackupRepository, volume: Volume | undefined): Node {
  const runs = [...view.list('VolumeBackup')].flatMap(({ LastGood }) => LastGood ?? []);
  const writers = runs.filter(({ Repository }) => Repository?.Location === Location).map(({ NodeID }) => NodeID);
  const preferred = [volume?.NodeID, ...writers, api.backend.local().nodeID].flatMap(
    (id) => view.get('Node', id ?? '') ?? [],
  );
  const node = [...preferred, ...view.list('Node')].find((one) => nodeObstacle(one) === undefined);
  if (node === undefined) throw new ShoalError('failed-precondition', 'no node is up that could read the repository');
  return node;
}

/** Has the node list the repository, and returns the snapshots of the caller's stacks, the oldest first. `name`: of a volume in them; `id`: the beginning of their ID; each may be ''. */
export async function readSnapshots(
  api: Api,
  context: RequestContext,
  opened: OpenedRepository,
  node: Node,
  { name, id }: { name: string; id: string },
): Promise<BackupSnapshotList> {
  const manager = requireManager(api);
  const { stack } = context.caller;
  const filter = { IDPrefix: id, Stacks: stack === '' || /[*?]/.test(stack) ? [] : [stack] };
  const status = await orderListing(api, context, opened, node, name, filter);
  // Another cluster may use the repository too, and have a stack of the same name.
  const isShared = isSharedRepository(context.caller, manager.view, opened.repository);
  const Snapshots = status.Snapshots.filter(
    (one) =>
      (name === '' || one.Volumes.includes(name)) &&
      (stack === '' || matchesStack(stack, one.Stack)) &&
      (!isShared || isOfCluster(manager.view, one.Series)),
  ).sort((a, b) => Date.parse(a.Time) - Date.parse(b.Time));
  const Warnings =
    status.OlderSnapshots > 0
      ? ['older snapshots are left out; restic lists them all, and --snapshot accepts any of them']
      : [];
  return {
    Snapshots,
    Warnings,
    HostPaths: projectHostPaths(
      manager.view,
      Snapshots.flatMap((one) => one.Volumes),
    ),
  };
}

/** Resolves with what the node has found. */
export async function orderListing(
  api: Api,
  context: RequestContext,
  { repository: Repository, stack: Stack }: OpenedRepository,
  node: Node,
  name: string,
  SnapshotFilter: SnapshotFilterInit,
): Promise<VolumeWorkStatus> {
  const manager = requireManager(api);
  const refusal = (why: string) =>
    new ShoalError('failed-precondition', `cannot list ${Repository.Location} on ${nodeDisplayName(node)}: ${why}`);
  const obstacle = nodeObstacle(node);
  if (obstacle !== undefined) throw refusal(obstacle);
  const others = [...manager.view.list('VolumeWork')].filter(
    (work) =>
      work.Action === 'snapshots' && work.NodeID === node.ID && work.Stack === Stack && !hasWorkEnded(work.Status),
  );
  if (others.length >= listings_max)
    throw new ShoalError('too-many-requests', `${nodeDisplayName(node)} is busy with other listings; try again later`);
  const ID = newID(api.random);
  const Volumes = name === '' ? [] : [{ Name: name }];
  const VolumeWork = { ID, Action: 'snapshots', NodeID: node.ID, Stack, Volumes, Repository, SnapshotFilter };
  await propose(api, manager, [{ Action: 'create', VolumeWork }]);
  const status = await outcomeOf(api, context, ID, node);
  // If this fails, the leader removes it later.
  await propose(api, manager, [{ Action: 'remove', Kind: 'VolumeWork', ID }]).catch(() => {});
  if (typeof status === 'string') throw refusal(status);
  if (status.State === 'failed') throw refusal(status.Err);
  return status;
}

/** Or why there is none. */
async function outcomeOf(
  api: Api,
  { closed }: RequestContext,
  id: string,
  node: Node,
): Promise<VolumeWorkStatus | string> {
  const manager = requireManager(api);
  const end_ms = api.clock.monotonic() + listing_ms_max;
  let wake = () => {};
  const stop = manager.watch(({ changes }) => changes.some((one) => one.id === id || one.id === node.ID) && wake());
  closed.addEventListener('abort', () => wake());
  try {
    for (;;) {
      const status = manager.view.get('VolumeWork', id)?.Status;
      if (status && hasWorkEnded(status)) return status;
      if (manager.view.get('Node', node.ID)?.Status?.State !== 'ready') return 'the node is down';
      const left_ms = end_ms - api.clock.monotonic();
      if (left_ms <= 0 || closed.aborted) return `there was no response within ${listing_ms_max / 60_000} minutes`;
      await waitAtMost(api.clock, left_ms, (end) => (wake = end));
    }
  } finally {
    stop();
  }
}
