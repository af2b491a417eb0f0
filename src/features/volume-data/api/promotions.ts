import { JSONBody, readJSON } from '../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendJSON } from '../../../api/http/response.js';
import { isDryRun } from '../../../api/objects/dry-run.js';
import { propose } from '../../../api/objects/propose.js';
import { hasLostSource } from '../../../api/volumes/volume-copies.js';
import { retryOnConflict } from '../../../manager/replicated-store/optimistic-updates.js';
import { changesUnderWay } from '../../../manager/volumes/changes.js';
import { nodeOrRemoved } from '../../../manager/volumes/removed-nodes.js';
import { powerOffCommand } from '../../../manager/volumes/sole-writer.js';
import { copiesToContinueFrom, isPromotable } from '../../../manager/volumes/standby.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { nodeDisplayName, nodeNameByID } from '../../../model/node/node-names.js';
import { joinedNames } from '../../../model/text.js';
import type { VolumeChange, VolumeCopy } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { shortTime } from '../../../model/wording.js';
import { type View, wholeView } from '../../../store/view.js';
import { planPromotion } from '../changes/plan-replacement.js';
import { creationOfChange } from '../changes/steps.js';
import { unconfirmedWriters } from '../lost/lost-source.js';
import { volumeNameFor } from '../mounts/resolve-names.js';
import { describeMove } from './describe-move.js';
import { planReplacementWithinStacks } from './move-rights.js';
import { resolveSource } from './resolve-nodes.js';

interface Wanted {
  name: string;
  /** The node that had the volume; undefined for any. */
  fromID: string | undefined;
  /** '': the newest standby. */
  copyID: string;
}

/** Answers 201 with a new promotion, and 200 with one that is under way already: so a request whose answer was lost can be sent again. */
export async function startPromotion(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const copyID = new JSONBody((await readJSON(api, context)) ?? {}).string('Copy');
  await retryOnConflict(async () => {
    const view = await manager.read();
    const wanted = { name: volumeNameFor(view, context.params.id!), fromID: sourceOfRequest(view, context), copyID };
    const running = promotionUnderWay(view, wanted);
    if (running !== undefined) return sendJSON(context, 200, toJSON('VolumeMove', describeMove(view, running)));
    const copy = copyID === '' ? newestStandby(view, wanted) : namedCopy(view, wanted);
    const stored = wholeView(view).get('VolumeCopy', copy.ID)!;
    const from = copyID === '' ? undefined : nodeOrRemoved(view, wanted.fromID ?? '');
    const change = planReplacementWithinStacks(context.caller, view, copy, (all) =>
      planPromotion(all, { copy: stored, from }, api.clock.now(), api.random),
    );
    if (copyID === '') requireNoCurrentData(view, change);
    if (!isDryRun(context)) {
      requireNoOldWriter(view, change);
      await propose(api, manager, creationOfChange(view, change));
    }
    sendJSON(context, isDryRun(context) ? 200 : 201, toJSON('VolumeMove', describeMove(view, change)));
  });
}

/** Tasks may have gone on with empty volumes since the copy's source was lost. */
function requireNoCurrentData(view: View, change: VolumeChange): void {
  const { FromNodeID, CopyID } = change;
  const isAtHand = (name: string) => view.volumeOn(FromNodeID, name)?.IsMissing === false;
  const names = volumeNamesOf(change);
  if (view.get('Node', FromNodeID)?.Status?.State !== 'ready' || !names.every(isAtHand)) return;
  throw new ShoalError(
    'failed-precondition',
    `${nodeNameByID(view, FromNodeID)} is up and has ${names.join(', ')}. To replace that with the standby copy, add --copy ${CopyID}`,
  );
}

/** Managers cannot tell a dead node from a network partition, behind which the old task would go on accepting writes. */
export function requireNoOldWriter(view: View, { FromNodeID, Uses }: VolumeChange): void {
  const services = unconfirmedWriters(view, FromNodeID, Uses);
  if (services.length === 0) return;
  const node = view.get('Node', FromNodeID)!;
  const name = nodeDisplayName(node);
  throw new ShoalError(
    'failed-precondition',
    `${joinedNames(services, 'and')} may still run on ${name} and accept writes. Power off ${name}, confirm that with "${powerOffCommand(view, node)}", and try again`,
  );
}

/** A node that was removed is known by its ID alone. */
function sourceOfRequest(view: View, { query, params }: RequestContext): string | undefined {
  const reference = query.get('node');
  if (!reference) return undefined;
  const isSource = [...view.list('VolumeCopy')].some(({ SourceNodeID }) => SourceNodeID === reference);
  return isSource ? reference : resolveSource(view, reference, params.id!)?.ID;
}

function promotionUnderWay(view: View, { name, fromID, copyID }: Wanted): VolumeChange | undefined {
  return changesUnderWay(view).find(
    (one) =>
      one.Kind === 'promotion' &&
      !one.IsCancelled &&
      volumeNamesOf(one).includes(name) &&
      one.FromNodeID === (fromID ?? one.FromNodeID) &&
      one.CopyID === (copyID || one.CopyID),
  );
}

const copiesOf = (view: View, name: string) =>
  [...view.list('VolumeCopy')].filter((copy) => volumeNamesOf(copy).includes(name));

function choicesOf(view: View, copies: readonly VolumeCopy[]): string {
  const lineOf = ({ ID, Purpose, NodeID, StateAt }: VolumeCopy) =>
    `\n  ${ID}: ${Purpose}, on ${nodeNameByID(view, NodeID)}, of ${StateAt ? shortTime(StateAt) : 'an unknown time'}`;
  return copies.filter(isPromotable).map(lineOf).join('');
}

/** Only by its whole ID: those of the copies that one change has left begin alike. */
function namedCopy(view: View, { name, copyID }: Wanted): VolumeCopy {
  const copies = copiesOf(view, name);
  const copy = copies.find(({ ID }) => ID === copyID);
  if (copy !== undefined) return copy;
  const choices = choicesOf(view, copies);
  throw new ShoalError('not-found', `${name} has no copy ${copyID}${choices && `. It has these:${choices}`}`);
}

function newestStandby(view: View, { name, fromID }: Wanted): VolumeCopy {
  const copies = copiesOf(view, name);
  const refusal = (text: string) => {
    const choices = choicesOf(view, copies);
    const other = `. To roll back to one of these copies, and lose what was written since, add --copy ID:${choices}`;
    return new ShoalError('failed-precondition', `${text}${choices && other}`);
  };
  const sources = fromID ? [fromID] : [...new Set(copies.flatMap(({ SourceNodeID }) => SourceNodeID || []))];
  const standbys = sources.flatMap((id) => copiesToContinueFrom(view, id, name));
  if (standbys.length === 0) {
    if (copies.length === 0 && [...view.volumesNamed(name)].length === 0)
      throw new ShoalError('not-found', `volume ${name} not found`);
    throw refusal(`${name}${fromID ? ` of ${nodeNameByID(view, fromID)}` : ''} has no complete standby copy`);
  }
  const namesOf = (ids: readonly string[]) => [...new Set(ids)].map((id) => nodeNameByID(view, id)).join(', ');
  const lost = [...new Set(standbys.filter((copy) => hasLostSource(view, copy)).map((copy) => copy.SourceNodeID))];
  if (lost.length === 0) {
    const nodes = namesOf(standbys.map(({ SourceNodeID }) => SourceNodeID));
    throw refusal(`${name} is on ${nodes}, which is up: "shoal volume move ${name}" moves it without data loss`);
  }
  if (lost.length > 1)
    throw new ShoalError(
      'invalid-argument',
      `${name} is lost on several nodes (${namesOf(lost)}): choose one with --from`,
    );
  const ofLost = copiesToContinueFrom(view, lost[0]!, name);
  const newest = ofLost.find(({ NodeID }) => view.get('Node', NodeID)?.Status?.State === 'ready');
  if (newest !== undefined) return newest;
  throw refusal(
    `the standby copies of ${name} are on nodes that are down: ${namesOf(ofLost.map((one) => one.NodeID))}`,
  );
}
