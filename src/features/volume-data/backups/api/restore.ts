import type { Caller } from '../../../../api/access/caller.js';
import { limitedError, whyNotOwnName } from '../../../../api/access/volume-rules.js';
import { JSONBody, readJSON } from '../../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../../api/http/request-context.js';
import { sendJSON } from '../../../../api/http/response.js';
import { isDryRun } from '../../../../api/objects/dry-run.js';
import { propose } from '../../../../api/objects/propose.js';
import { mountedNamesOf } from '../../../../api/volumes/mounted-names.js';
import { hasPrefixOf, longerStacks } from '../../../../api/volumes/volume-stacks.js';
import { retryOnConflict } from '../../../../manager/replicated-store/optimistic-updates.js';
import { nodeOrRemoved } from '../../../../manager/volumes/removed-nodes.js';
import { matchesStack } from '../../../../model/access/roles.js';
import { complete } from '../../../../model/encoding/codec.js';
import { toJSON } from '../../../../model/encoding/message-json.js';
import { ShoalError } from '../../../../model/errors.js';
import { stackLabel, stackOf } from '../../../../model/service/stack-label.js';
import { joinedNames } from '../../../../model/text.js';
import type { RestoreOrder, Service, Volume, VolumeChange } from '../../../../model/types.js';
import { quotedValue } from '../../../../model/validate/check.js';
import { volumeNameProblem } from '../../../../model/validate/mounts.js';
import { isDirectoryName } from '../../../../model/volume/aliases.js';
import { copyLabel } from '../../../../model/volume/copies.js';
import { isPathWithin } from '../../../../model/volume/directories.js';
import { nameOfVolume } from '../../../../model/volume/storage.js';
import { type View, wholeView } from '../../../../store/view.js';
import { describeMove } from '../../api/describe-move.js';
import { planReplacementWithinStacks } from '../../api/move-rights.js';
import { resolveSource, resolveTarget } from '../../api/resolve-nodes.js';
import { planRestore } from '../../changes/plan-replacement.js';
import { creationOfChange } from '../../changes/steps.js';
import { mountTargetsOf } from '../../mounts/mount-targets.js';
import { hasImplicitName, volumeNameFor } from '../../mounts/resolve-names.js';
import { contentWarnings } from '../content-warnings.js';
import { historiesOf, historiesOfSnapshot } from '../history.js';
import { isFolder, shortSnapshotID } from '../labels.js';
import { isReplacedData } from '../replaced-data.js';
import { isUnwritten } from '../runs.js';
import { Subjects } from '../subjects.js';
import { snapshotWarnings } from '../suspect-snapshots.js';
import { chooseSnapshot } from './choose-snapshot.js';
import {
  currentVolume,
  currentVolumes,
  givenRepository,
  isOwnVolume,
  isSharedRepository,
  labelledRepository,
  requireOwnVolumes,
} from './requests.js';
import {
  currentExclusions,
  type FoundRestore,
  requestedPath,
  requireSoundRepository,
  restoreMode,
} from './restore-mode.js';
import { orderListing, readerOf, readSnapshots } from './snapshots.js';

/** Waits for a node to list the repository, also in a dry run. Data is replaced only with `Replace`. */
export async function startRestore(api: Api, context: RequestContext, isInPlace = false): Promise<void> {
  const manager = requireManager(api);
  const body = new JSONBody((await readJSON(api, context)) ?? {});
  const path = isInPlace ? requestedPath(body) : undefined;
  const found = await findRestore(api, context, await manager.read(), body, body.string('As'));
  const restore = path && body.string('Path') ? { ...found, sources: [found.name] } : found;
  const plan = (view: View) =>
    planned(api, context.caller, view, restore, restoreMode(view, restore, body, path, context.params.id!));
  if (path && path !== '/') {
    plan(await manager.read()); // its refusals say more
    await requireSavedPath(api, context, restore, path);
  }
  await retryOnConflict(async () => {
    const view = await manager.read();
    const { change, replaced } = plan(view);
    const Replaces = replaced.filter((one) => !one.IsMissing && !isUnwritten(wholeView(view), one)).map(nameOfVolume);
    if (!isDryRun(context)) {
      if (Replaces.length > 0 && !body.boolean('Replace'))
        throw new ShoalError(
          'conflict',
          `this would replace the data of ${joinedNames(Replaces, 'and')}: add --force, or --as NAME`,
        );
      await propose(api, manager, creationOfChange(view, change));
    }
    const fate =
      !isInPlace && Replaces.length > 0 ? 'will be only in the previous data; --in-place leaves it where it is' : '';
    const answer = {
      Move: describeMove(view, change),
      Snapshot: restore.snapshot,
      Replaces,
      SnapshotWarnings: [...restore.warnings, ...contentWarnings(view, restore.snapshot, restore.sources, fate)],
    };
    sendJSON(context, isDryRun(context) ? 200 : 201, toJSON('VolumeRestore', answer));
  });
}

/** A path that the snapshot lacks is a wrong request, and no failed restore. */
async function requireSavedPath(api: Api, context: RequestContext, restore: FoundRestore, Path: string): Promise<void> {
  const { snapshot, reader, name } = restore;
  if (snapshot.Excluded.some((one) => isPathWithin(`/${name}${Path}`, `/${one}`)))
    throw new ShoalError('failed-precondition', `${Path} is excluded from this backup of ${name}`);
  await orderListing(api, context, restore, reader, name, { IDPrefix: snapshot.ID, Path });
}

/** Throws unless the caller may read the volume's data in the snapshot. */
export async function findRestore(
  api: Api,
  context: RequestContext,
  view: View,
  body: JSONBody,
  as = '',
): Promise<FoundRestore> {
  const [name, id] = [volumeNameFor(view, context.params.id!, body.string('Repository')), body.string('Snapshot')];
  for (const one of [name, as || name]) checkVolumeName(one);
  if (!/^[0-9a-f]{0,64}$/.test(id))
    throw new ShoalError(
      'invalid-argument',
      `${quotedValue(id)} is not a snapshot ID; "shoal volume backups ${name}" lists them`,
    );
  const [from, to] = [resolveSource(view, context.query.get('node'), name), resolveTarget(view, body.string('Node'))];
  const sources = currentVolumes(view, name).filter(({ NodeID }) => from === undefined || NodeID === from.ID);
  const source = as === '' ? currentVolume(view, name, from, '--from') : sources.length === 1 ? sources[0] : undefined;
  const opened = givenRepository(context.caller, view, body) ?? labelledRepository(context.caller, view, name, source);
  const reader = to ?? readerOf(api, view, opened.repository, source);
  const listed = await readSnapshots(api, context, opened, reader, { name, id });
  const Snapshots = listed.Snapshots.filter((one) => id !== '' || !isReplacedData(one));
  const all = wholeView(view);
  const { subject, labelled } = source ? new Subjects(all).ofVolume(source) : {};
  const files = Snapshots.filter(({ IsDump }) => !IsDump); // nothing else can take a volume's place
  const candidates = as === '' && id === '' && files.length > 0 ? files : Snapshots;
  const snapshot = chooseSnapshot(all, candidates, { name, id, subject: labelled?.subject ?? subject });
  const { repository } = opened;
  const warnings = isReplacedData(snapshot) ? [] : snapshotWarnings(candidates, snapshot);
  const wanted = as === '' ? [...new Set(snapshot.Volumes)].sort() : [name];
  const allowed = isSharedRepository(context.caller, view, repository)
    ? restorableVolumes(context.caller, view, snapshot.Stack, wanted)
    : wanted;
  if (!allowed.includes(name))
    throw limitedError(
      context.caller,
      `${name} belongs to none of them, or is a host directory that they no longer mount; ask an admin`,
    );
  for (const one of wanted.filter((one) => !allowed.includes(one)))
    warnings.push(
      `${one} is not restored, because it does not belong to the stack; an admin can restore the whole snapshot`,
    );
  return {
    ...opened,
    reader,
    snapshot,
    sources: allowed,
    warnings,
    name,
    as,
    from,
    to: isFolder(repository.Location) ? reader : to,
  };
}

function checkVolumeName(name: string): void {
  const problem = volumeNameProblem(name, 200);
  if (problem) throw new ShoalError('invalid-argument', problem);
}

/** `replaced`: the volumes that have the names now. */
function planned(
  api: Api,
  caller: Caller,
  view: View,
  restore: FoundRestore,
  mode: Partial<RestoreOrder>,
): { change: VolumeChange; replaced: Volume[] } {
  const { snapshot, sources: Sources, name, as, to } = restore;
  const all = wholeView(view);
  const names = as === '' ? Sources : [as];
  for (const one of names) checkVolumeName(one);
  // A copy beside the volume replaces nothing: --from has only said whose snapshots are meant.
  const wanted = as !== '' && currentVolumes(view, as).length === 0 ? undefined : restore.from;
  const [first] = [as || name, ...names].flatMap((one) => currentVolume(view, one, wanted, '--from') ?? []).slice(0, 1);
  const from = nodeOrRemoved(all, first?.NodeID ?? '');
  const replaced = names.flatMap((one) => all.volumeOn(from?.ID ?? '', one) ?? []);
  if (snapshot.IsDump && (as === '' || first !== undefined))
    throw new ShoalError(
      'failed-precondition',
      `the snapshot ${shortSnapshotID(snapshot.ID)} has the output of a command, not the files of ${name}: restore it into a new volume with --as NAME, and load its file "dump" from there`,
    );
  if (replaced.some(({ Description }) => Description?.Labels[copyLabel] !== undefined))
    throw new ShoalError('failed-precondition', `${as || name} is part of a copy, which is not restored`);
  if (
    mode.InPlace &&
    (from?.Status?.State !== 'ready' || (to ?? from).ID !== from.ID || first?.IsMissing) &&
    (mode.InPlace.Path !== '/' || !names.some(isDirectoryName))
  )
    throw new ShoalError(
      'failed-precondition',
      `--path and --in-place need the current volume ${name}, on its own node; restore it without them`,
    );
  const stack = first ? (first.Owner?.Stack ?? '') : stackOfNew(caller, all, restore);
  requireOwnVolumes(caller, replaced);
  for (const one of names)
    if (!replaced.some((volume) => nameOfVolume(volume) === one)) requireFreeName(caller, view, stack, one);
  const Labels = stack === '' ? {} : { [stackLabel]: stack };
  const volumes = names.map(
    (Name) =>
      all.volumeOn(from?.ID ?? '', Name)?.Description ??
      complete('VolumeDescription', { Name, Driver: 'local', Labels }),
  );
  const Histories = isReplacedData(snapshot) ? historiesOf(all, from?.ID ?? '', names) : historiesOfSnapshot(snapshot);
  const order = { Repository: restore.repository, SnapshotID: snapshot.ID, Sources, Histories, ...mode };
  if (order.InPlace) {
    requireSoundRepository(all, restore);
    order.InPlace = { ...order.InPlace, Excluded: currentExclusions(all, replaced, order.InPlace.Path) };
  }
  const request = { volumes, stack, from, to, restore: order, stateAt: snapshot.Time };
  const plan = (whole: View) => planRestore(whole, request, api.clock.now(), api.random);
  return { change: planReplacementWithinStacks(caller, view, { Volumes: volumes }, plan, 'restore'), replaced };
}

/** The stack's label lets a token of that stack mount the volume, also on a cluster where the stack is deployed later. */
function stackOfNew(caller: Caller, view: View, { snapshot, name, as }: FoundRestore): string {
  const target = as || name;
  const mounting = stacksThatMount(view, target);
  if (mounting.length === 1) return mounting[0]!;
  if (as === '' || hasPrefixOf(snapshot.Stack, as)) return snapshot.Stack;
  return caller.stack === ''
    ? ''
    : (longerStacks('', as).find((stack) => matchesStack(caller.stack, stack)) ?? snapshot.Stack);
}

function stacksThatMount(view: View, name: string): string[] {
  const services = [...view.list('Service')].filter(({ Spec }) =>
    mountedNamesOf(view, Spec).some((names) => names.includes(name)),
  );
  return [...new Set(services.map(stackOf))];
}

/** A replica without data is drawn to a volume of its name on any node, so a name of others would give them the caller's data. */
function requireFreeName(caller: Caller, view: View, stack: string, name: string): void {
  if (caller.stack === '') return;
  const all = wholeView(view);
  const isOwn = (one: string) => matchesStack(caller.stack, one);
  const owners = [
    stack,
    ...stacksThatMount(all, name),
    ...[...all.volumesNamed(name)].map(({ Owner }) => Owner?.Stack ?? ''),
  ];
  if (owners.every(isOwn) && isDirectoryName(name)) return; // the plan checks its path
  const reason = owners.every(isOwn) ? whyNotOwnName(caller, all, stack, name) : 'others use its name';
  if (reason !== undefined) throw limitedError(caller, `the volume ${name} would be outside these stacks: ${reason}`);
}

/**
 * The names in a snapshot of the caller's stack whose data is the caller's. The cluster's backups also save what an admin has only lent to a stack,
 * perhaps in part, and may have taken back since. `view`: the caller's.
 */
function restorableVolumes(caller: Caller, view: View, stack: string, names: readonly string[]): string[] {
  const [all, services] = [wholeView(view), [...view.list('Service')]];
  return names.filter((name) => {
    if (isDirectoryName(name)) return services.some((service) => mountsAllOf(all, service, name));
    const volumes = [...all.volumesNamed(name)];
    if (volumes.length > 0) return volumes.every((volume) => isOwnVolume(caller, volume));
    return hasPrefixOf(stack, name) || services.some(({ Spec }) => hasImplicitName(all, Spec!, name));
  });
}

function mountsAllOf(view: View, service: Service, name: string): boolean {
  const targets = mountTargetsOf(view, service, name);
  const mounts = service.Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [];
  return mounts.some(({ Target, VolumeOptions }) => targets.includes(Target) && !VolumeOptions?.Subpath);
}
