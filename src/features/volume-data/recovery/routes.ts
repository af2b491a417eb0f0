import { JSONBody, readJSON } from '../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendJSON } from '../../../api/http/response.js';
import type { Route } from '../../../api/http/router.js';
import { isDryRun } from '../../../api/objects/dry-run.js';
import { propose } from '../../../api/objects/propose.js';
import { readNodeAddresses } from '../../../api/objects/swarm.js';
import { createBackup } from '../../../manager/backup/create-backup.js';
import { nodeImagesInUse } from '../../../manager/images/needed-images.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../model/encoding/codec.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { isRehearsal } from '../../../model/recovery.js';
import type { Recovery, RecoveryInfo } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { accessTo } from '../backups/access.js';
import { fieldLike } from '../backups/api/requests.js';
import { backupLabels, isFolder } from '../backups/labels.js';
import { clusterRepository } from '../backups/settings.js';
import { describeRecovery } from './describe-recovery.js';
import { loadImages } from './load-images.js';
import { resumedRecovery } from './plan-recovery.js';
import { prepareRecovery, type RecoveryRequest } from './prepare-recovery.js';
import { recoveryID } from './progress.js';
import { RepositoryReader } from './repository-reader.js';

export const recoveryRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/recovery', access: 'admins', handle: inspect },
  { method: 'POST', pattern: '/shoal/recovery', access: 'admins', handle: startOrResume, supportsDryRun: true },
];

async function inspect(api: Api, context: RequestContext): Promise<void> {
  sendJSON(context, 200, toJSON('RecoveryInfo', describe(api, await requireManager(api).read())));
}

/** Resumes without a repository, or with the one that this cluster was restored from. */
async function startOrResume(api: Api, context: RequestContext): Promise<void> {
  const body = new JSONBody((await readJSON(api, context)) ?? {});
  const location = fieldLike(backupLabels.repository, body, 'Repository');
  const view = await api.backend.manager()?.read();
  const stored = view?.get('Recovery', recoveryID);
  if (location === undefined && stored === undefined)
    throw new ShoalError('not-found', 'this node has no restore to resume; start one with --repository');
  const isRepeated =
    stored?.Location === location &&
    stored?.State?.ID.startsWith(body.string('Snapshot')) &&
    (stored.Nodes.length === 0) === body.boolean('StateOnly') &&
    isRehearsal(view?.cluster()) === body.boolean('Rehearse');
  const info = location === undefined || isRepeated ? resume(api, context, body) : start(api, context, body, location);
  sendJSON(context, 200, toJSON('RecoveryInfo', await info));
}

async function start(api: Api, context: RequestContext, body: JSONBody, location: string): Promise<RecoveryInfo> {
  if (api.backend.local().state !== 'inactive')
    throw new ShoalError(
      'already-in-swarm',
      'this node is part of a swarm, and a restore creates its own. Use another machine; or, if that swarm is new or a rehearsal, discard it first: shoal swarm leave --force',
    );
  const request = readRequest(body, location, api.backend.machine?.hostname ?? '');
  const { localRestic, findMissingImages, findExistingVolumes } = await import('./local-engine.js');
  const reader = new RepositoryReader(localRestic(api), { workID: newID(api.random), signal: context.closed });
  const state = await prepareRecovery(reader, request, api.clock.now(), api.random);
  const plan = describe(api, state);
  if (isDryRun(context)) {
    const found = request.isStateOnly
      ? []
      : await Promise.all([findMissingImages(api, state, plan), findExistingVolumes(api, plan)]);
    return { ...plan, Warnings: [...plan.Warnings, ...found.flat()], IsStarted: false };
  }
  // First, so that no task fails for lack of its image.
  const loaded = await withLoadedImages(api, context, state, plan);
  const passphrase = newID(api.random);
  await api.backend.restore({
    ...readNodeAddresses(body),
    backup: createBackup(state, passphrase, api.clock),
    passphrase,
  });
  return loaded;
}

async function withLoadedImages(
  api: Api,
  context: RequestContext,
  view: View,
  info: RecoveryInfo,
): Promise<RecoveryInfo> {
  const needed = nodeImagesInUse(view).map(({ Reference }) => Reference);
  const Images = info.Images.filter(({ Reference }) => needed.includes(Reference));
  if (Images.length === 0 || isDryRun(context)) return { ...info, Images };
  const restic = (await import('./local-engine.js')).localRestic(api);
  const repository = clusterRepository(view);
  const reader = new RepositoryReader(restic, { workID: newID(api.random), signal: context.closed });
  const use = reader.use(repository.Location, accessTo(view, repository)!);
  return { ...info, Images: await loadImages(api.backend.machine!.engine.images, restic, use, { ...info, Images }) };
}

function readRequest(body: JSONBody, location: string, hostname: string): RecoveryRequest {
  const bytesOf = (name: string) => Buffer.from(body.string(name), 'base64');
  const [isRehearsal, isStateOnly, replacements] = [
    body.boolean('Rehearse'),
    body.boolean('StateOnly'),
    body.strings('Nodes'),
  ];
  if (body.string('Password') === '') throw new ShoalError('invalid-argument', 'the repository password is empty');
  if (body.string('Credentials') === '' && !isFolder(location))
    throw new ShoalError('invalid-argument', 'a repository on S3 or SFTP needs --credentials-file');
  if (isStateOnly && (isRehearsal || replacements.length > 0))
    throw new ShoalError(
      'invalid-argument',
      '--state-only takes over the real nodes, and cannot be combined with --rehearse or --node',
    );
  const access = complete('BackupAccess', {
    Password: bytesOf('Password'),
    Credentials: bytesOf('Credentials'),
    Passphrase: bytesOf('Passphrase'),
    Image: fieldLike(backupLabels.image, body, 'Image') ?? backupLabels.image.read({}),
    UsesHostNetwork: fieldLike(backupLabels.network, body, 'Network') === 'host',
    UsesProxy: true,
  });
  return { location, access, isRehearsal, isStateOnly, hostname, replacements, snapshotID: body.string('Snapshot') };
}

async function resume(api: Api, context: RequestContext, body: JSONBody): Promise<RecoveryInfo> {
  const manager = requireManager(api);
  const info = await retryOnConflict(async () => {
    const view = await manager.read();
    const stored = recoveryOf(view);
    if (stored.IsFinished) return describe(api, view);
    const resumed = resumedRecovery(view, stored, body.strings('Nodes'));
    if (!isDryRun(context)) await propose(api, manager, [updateIfUnchanged('Recovery', resumed)]);
    return describe(api, view, resumed);
  });
  return withLoadedImages(api, context, await manager.read(), info);
}

const describe = ({ clock, random }: Api, view: View, recovery = recoveryOf(view)) =>
  describeRecovery(view, recovery, clock.now(), random);

function recoveryOf(view: View): Recovery {
  const recovery = view.get('Recovery', recoveryID);
  if (recovery === undefined) throw new ShoalError('not-found', 'this cluster was not restored from a repository');
  return recovery;
}
