import { complete } from '../../model/encoding/codec.js';
import { fromJSON, toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { newID } from '../../model/ids.js';
import { hasVersions } from '../../model/service/stack-label.js';
import type { Config, ConfigSpec, OperationInit, Secret, SecretSpec } from '../../model/types.js';
import { checkObjectLabels } from '../../model/validate/names.js';
import { validateConfigSpec, validateSecretSpec } from '../../model/validate/secrets-and-configs.js';
import { parseFilters } from '../http/filters.js';
import { readRequiredJSON } from '../http/request-body.js';
import { type Api, type RequestContext, requireManager, versionParameter } from '../http/request-context.js';
import { sendEmpty, sendJSON } from '../http/response.js';
import type { Route } from '../http/router.js';
import { isDryRun, sendDryRun } from './dry-run.js';
import { newVersion, removeUnusedVersions } from './file-versions.js';
import { outOfSequenceError, propose } from './propose.js';
import { resolveReference } from './resolve-reference.js';

type Kind = 'Secret' | 'Config';

/** Secrets and configs are the same thing but for what is shown of them: the endpoints of one kind. */
export function secretOrConfigRoutes(kind: Kind): readonly Route[] {
  const base = `/${kind.toLowerCase()}s`;
  const ofKind = (handle: typeof list) => (api: Api, context: RequestContext) => handle(kind, api, context);
  return [
    { method: 'GET', pattern: base, access: 'viewers', handle: ofKind(list) },
    { method: 'POST', pattern: `${base}/create`, access: 'operators', handle: ofKind(create) },
    { method: 'GET', pattern: `${base}/{id}`, access: 'viewers', handle: ofKind(inspect) },
    {
      method: 'POST',
      pattern: `${base}/{id}/update`,
      access: 'operators',
      handle: ofKind(update),
      supportsDryRun: true,
    },
    { method: 'DELETE', pattern: `${base}/{id}`, access: 'operators', handle: ofKind(remove), freesDisk: true },
  ];
}

/** The REST body. What a secret holds is never shown to anybody. */
function toShownJSON(kind: Kind, file: Secret | Config): Record<string, unknown> {
  if (kind === 'Config') return toJSON('Config', file as Config);
  const secret = file as Secret;
  return toJSON('Secret', { ...secret, Spec: secret.Spec && { ...secret.Spec, Data: Buffer.alloc(0) } });
}

async function list(kind: Kind, api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const filters = parseFilters(context, ['name', 'names', 'id', 'label']);
  const view = await manager.read();
  const found: Record<string, unknown>[] = [];
  for (const file of view.list(kind)) {
    const name = file.Spec?.Name ?? '';
    if (!filters.matchesPrefix('name', name) || !filters.matches('names', name)) continue;
    if (!filters.matchesPrefix('id', file.ID) || !filters.matchesLabels('label', file.Spec?.Labels ?? {})) continue;
    found.push(toShownJSON(kind, file));
  }
  sendJSON(context, 200, found);
}

async function inspect(kind: Kind, api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  sendJSON(context, 200, toShownJSON(kind, resolveReference(await manager.read(), kind, context.params.id!)));
}

function validateSpec(kind: Kind, spec: SecretSpec | ConfigSpec): void {
  if (kind === 'Secret') validateSecretSpec(spec as SecretSpec);
  else validateConfigSpec(spec as ConfigSpec);
}

async function create(kind: Kind, api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = await readRequiredJSON(api, context);
  const ID = newID(api.random);
  const spec = fromJSON(`${kind}Spec`, body, 'Spec');
  validateSpec(kind, spec);
  await propose(api, manager, [{ Action: 'create', ID, [kind]: { ID, Spec: spec } }]);
  sendJSON(context, 201, { ID });
}

async function update(kind: Kind, api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = await readRequiredJSON(api, context);
  const version = versionParameter(context, kind.toLowerCase());
  const spec = fromJSON(`${kind}Spec`, body, 'Spec');
  checkObjectLabels('Spec', spec.Labels);
  const file = resolveReference(await manager.read(), kind, context.params.id!);
  if (file.Version?.Index !== version) throw outOfSequenceError();
  // The content of a template is another than that of a plain file with the same bytes.
  const isSameKind = !hasVersions(file) || (spec.Templating?.Name ?? '') === (file.Spec?.Templating?.Name ?? '');
  const isSameData =
    spec.Data.length === 0 ||
    (isSameKind && Buffer.from(spec.Data as Uint8Array).equals(Buffer.from(file.Spec!.Data as Uint8Array)));
  const isNewVersion = !isSameData && spec.Name === file.Spec?.Name && hasVersions(file);
  if (spec.Name !== file.Spec?.Name || (!isSameData && !isNewVersion)) {
    throw new ShoalError(
      'invalid-argument',
      'rpc error: code = InvalidArgument desc = only updates to Labels are allowed',
    );
  }
  const changed = complete(kind, { ...file, Spec: { ...file.Spec, Labels: spec.Labels } });
  const operations: OperationInit[] = isNewVersion
    ? newVersion(await manager.read(), api.random, kind, file, spec)
    : [{ Action: 'update', ID: file.ID, ExpectedVersion: version, [kind]: changed }];
  if (isNewVersion) validateSpec(kind, spec);
  if (isDryRun(context)) {
    const changes = isNewVersion ? [{ Field: 'Data', Before: '"earlier content"', After: '"new content"' }] : [];
    return sendDryRun(api, context, manager, operations, changes);
  }
  await propose(api, manager, operations);
  if (isNewVersion) await removeUnusedVersions(api, manager, kind, spec.Name);
  sendEmpty(context, 200);
}

/** A file that a service uses is refused by the store, as the removal is applied. */
async function remove(kind: Kind, api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const file = resolveReference(await manager.read(), kind, context.params.id!);
  await propose(api, manager, [{ Action: 'remove', Kind: kind, ID: file.ID }]);
  sendEmpty(context, 204);
}
