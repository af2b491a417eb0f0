import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { newID } from '../../../model/ids.js';
import type { Node, OperationInit, VolumeCopy, VolumeWork } from '../../../model/types.js';
import { historiesOf } from '../backups/history.js';
import { removeWork, workIDOf } from '../changes/progress.js';
import { baseCopyID } from './base-copy.js';
import { misfitOf, nodeForCopy, outage_ms } from './copy-nodes.js';
import type { KeptGroup, Planning } from './planning.js';
import { backoffAfter_ms, settingsOfWork } from './rounds.js';
import { hasFailed, hasOneOf, isComplete } from './standby-objects.js';

/** After so many failures in a row another node is tried: the first may lack room. */
const failuresOnNode_max = 2;
/** The same for a node with a base. Any other needs a full transfer, and an upgrade of both nodes alone causes two to four failures. */
const failuresWithBase_max = 5;

/** One that has lasted for some rounds begins the count anew. */
const failuresOf = ({ Round, Failures }: VolumeWork): number => (Round > 2 ? 1 : Failures + 1);

/** Orders one of the copies that the group lacks, when that is due. `fed`: those that count. */
export function orderLackingCopy(planning: Planning, group: KeptGroup, fed: readonly VolumeCopy[]): OperationInit[] {
  const lacking = group.copies - fed.length;
  const awaited = lacking === 0 ? [] : awaitedNodeIDs(planning, group);
  const open = Math.max(0, lacking - awaited.length);
  const failed = group.keeps.filter((work) => hasFailed(work) && !awaited.includes(work.PeerNodeID));
  const broken = failed.filter(({ PeerNodeID }) => PeerNodeID !== '');
  const [refusal, ...doubles] = failed.filter(({ PeerNodeID }) => PeerNodeID === '');
  const needless = [...broken.slice(open), ...doubles, ...(refusal && broken.length >= open ? [refusal] : [])];
  if (needless.length > 0) return needless.map(removeWork);

  const due = broken.find((work) => planning.hasPassed(backoffAfter_ms(failuresOf(work)), work.UpdatedAt));
  if (due === undefined && broken.length === open) return [];
  const { changes } = planning;
  const key = `${group.source.ID} ${group.names[0]}`;
  const isReplaced = changes.some(
    (change) => change.Kind === 'promotion' && change.FromNodeID === group.source.ID && hasOneOf(group.names, change),
  );
  if (isReplaced || !planning.maySearch(key)) return [];

  const Failures = due ? failuresOf(due) : 0;
  const taken = group.keeps.filter((work) => work !== due && work !== refusal).map(({ PeerNodeID }) => PeerNodeID);
  const failures_max = due?.BaseCopyID ? failuresWithBase_max : failuresOnNode_max;
  const node = nodeForCopy(planning, group, taken, Failures >= failures_max ? due?.PeerNodeID : undefined);
  if (node === undefined) return [];
  planning.searched(key, typeof node === 'string' ? 'none' : 'found');
  if (typeof node === 'string') return [...(due ? [removeWork(due)] : []), ...refuse(planning, group, refusal, node)];
  const former = due ?? refusal;
  return [...(former ? [removeWork(former)] : []), ...order(planning, group, node, Failures)];
}

/** The nodes with a complete copy that have not been away for long. */
function awaitedNodeIDs(planning: Planning, group: KeptGroup): string[] {
  const fed = group.keeps.filter((work) => !hasFailed(work)).map(({ PeerNodeID }) => PeerNodeID);
  return [...new Set(group.standbys.filter(isComplete).map(({ NodeID }) => NodeID))].filter((id) => {
    const node = planning.view.get('Node', id);
    if (node === undefined || node.Status?.State === 'ready' || fed.includes(id)) return false;
    return misfitOf(planning, group, node) === undefined && !planning.hasLasted(outage_ms, `${id} is away`);
  });
}

function describe({ view }: Planning, { source, names }: KeptGroup) {
  const volumes = names.map((name) => view.volumeOn(source.ID, name)!);
  const stacks = new Set(volumes.map(({ Owner }) => Owner?.Stack ?? ''));
  return {
    Stack: stacks.size === 1 ? [...stacks][0] : '',
    Volumes: volumes.map(({ Description }) => ({ ...Description, Mountpoint: '' })),
    Origin: { NodeID: source.ID, VolumeIDs: volumes.map(({ ID }) => ID) },
  };
}

/** Always a new copy: one that was complete is only read, as the base of the new one. */
function order(planning: Planning, group: KeptGroup, node: Node, Failures: number): OperationInit[] {
  const { Stack, Volumes, Origin } = describe(planning, group);
  const [ID, SourceNodeID] = [newID(planning.random), group.source.ID];
  const VolumeWork = {
    ID: workIDOf({ ID }, 'keep'),
    Action: 'keep',
    NodeID: SourceNodeID,
    PeerNodeID: node.ID,
    Stack,
    Volumes,
    CopyID: ID,
    BaseCopyID: baseCopyID(planning.view, group.names, SourceNodeID, node.ID),
    ...settingsOfWork(planning, group),
    Round: 1,
    RoundAt: new Date(planning.now).toISOString(),
    Failures,
  };
  const source = { SourceNodeID, Origin, Histories: historiesOf(planning.view, SourceNodeID, group.names) };
  return [
    { Action: 'create', VolumeCopy: { ID, Purpose: 'standby', Stack, Volumes, NodeID: node.ID, ...source } },
    { Action: 'create', VolumeWork },
  ];
}

function refuse(planning: Planning, group: KeptGroup, known: VolumeWork | undefined, Err: string): OperationInit[] {
  const Status = { State: 'failed' as const, Err };
  if (known !== undefined)
    return known.Status?.Err === Err ? [] : [updateIfUnchanged('VolumeWork', { ...known, Status })];
  const { Stack, Volumes } = describe(planning, group);
  const ID = workIDOf({ ID: newID(planning.random) }, 'keep');
  return [{ Action: 'create', VolumeWork: { ID, Action: 'keep', NodeID: group.source.ID, Stack, Volumes, Status } }];
}
