import { serviceRules } from '../../features/service-writes.js';
import { imagePinChanges, specChanges } from '../../manager/dry-run/spec-changes.js';
import { updateInProgress } from '../../manager/reconcile/policy.js';
import { isOutOfSequence, updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { withUnsetUpdateKeys } from '../../manager/services/release.js';
import type { ServiceWrite } from '../../manager/services/service-rules.js';
import {
  createdService,
  rollbackAfterPinning,
  updatedService,
  validateSpecAndTemplates,
} from '../../manager/services/write-service.js';
import { giveUpVolumes } from '../../manager/volumes/give-up.js';
import { overlapWarnings } from '../../manager/volumes/overlap.js';
import { timestamp } from '../../model/async/clock.js';
import { fromJSON, toJSON } from '../../model/encoding/message-json.js';
import { codeOf, ShoalError } from '../../model/errors.js';
import { newID } from '../../model/ids.js';
import { serviceLabelWarnings } from '../../model/labels/label-warnings.js';
import { keptProtectionWarnings, withProtections } from '../../model/labels/protections.js';
import { isUpToDate } from '../../model/service/background-writes.js';
import { ignoredOptionWarnings } from '../../model/service/engine-requirements.js';
import { placementWarnings } from '../../model/service/placement-labels.js';
import { serviceMode } from '../../model/service/service-mode.js';
import { withEffectiveDefaults, withStoredDefaults } from '../../model/service/spec-defaults.js';
import type { OperationInit, Service, ServiceSpec } from '../../model/types.js';
import { removedNamesakeOf } from '../../store/trashed-objects.js';
import type { View } from '../../store/view.js';
import { authorizeImage } from '../access/image-rules.js';
import { withAllVolumes } from '../access/visible-view.js';
import { supportedMinor } from '../http/api-version.js';
import { parseFilters } from '../http/filters.js';
import { readRequiredJSON } from '../http/request-body.js';
import {
  type Api,
  booleanParameter,
  type RequestContext,
  requireManager,
  versionParameter,
} from '../http/request-context.js';
import { sendJSON, sendJSONList, sendWarnings } from '../http/response.js';
import type { Route } from '../http/router.js';
import { isDryRun, sendDryRun } from '../objects/dry-run.js';
import { outOfSequenceError, propose } from '../objects/propose.js';
import { resolveReference } from '../objects/resolve-reference.js';
import { dataLossChoice, reviewChange, reviewStackRemoval } from '../objects/review-change.js';
import { checkVolumes } from '../volumes/check-volumes.js';
import { copyWarningsOfGivingUp } from '../volumes/copy-warnings.js';
import { checkEmptyStart } from '../volumes/empty-start.js';
import { keepsMixedImages, pinServiceImage } from './image-pins.js';
import { generateServiceName } from './name-generator.js';
import { applyNetworkOptions } from './network-options.js';
import { receivedRegistryAuth, updatedRegistryAuth } from './registry-auth.js';
import { countServiceTasks, placementStatusOf } from './service-status.js';
import { specForVersion } from './spec-for-version.js';
import { rejectLocalNetworks, resolveSpecReferences, withNetworkIDs } from './spec-references.js';
import { withStackDefaults } from './stack-defaults.js';

/** Attempts when a referenced secret or config is removed concurrently, or a generated name is taken. */
const attemptsMax = 5;

export const serviceRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/services', access: 'viewers', handle: list },
  { method: 'POST', pattern: '/services/create', access: 'operators', handle: create, supportsDryRun: true },
  { method: 'GET', pattern: '/services/{id}', access: 'viewers', handle: inspect },
  {
    method: 'POST',
    pattern: '/services/{id}/update',
    access: 'operators',
    handle: update,
    supportsDryRun: true,
    freesDisk: true,
  },
  {
    method: 'DELETE',
    pattern: '/services/{id}',
    access: 'operators',
    handle: remove,
    supportsDryRun: true,
    freesDisk: true,
  },
];

async function list(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const filters = parseFilters(context, ['name', 'id', 'label', 'mode', 'runtime']);
  const withStatus = booleanParameter(context, 'status') && context.minor >= 41;
  const view = await manager.read();
  const found: Service[] = [];
  for (const service of view.list('Service')) {
    const name = service.Spec?.Name ?? '';
    if (!filters.matchesPrefix('name', name) || !filters.matchesPrefix('id', service.ID)) continue;
    if (!filters.matchesLabels('label', service.Spec?.Labels ?? {})) continue;
    if (!filters.matches('mode', serviceMode(service.Spec?.Mode))) continue;
    if (!filters.matches('runtime', service.Spec?.TaskTemplate?.Runtime || 'container')) continue;
    found.push(service);
  }
  await sendJSONList(context, found, (service) =>
    toJSON('Service', {
      ...shownService(api, view, service),
      ServiceStatus: withStatus ? countServiceTasks(view, service) : null,
    }),
  );
}

async function inspect(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read();
  const service = shownService(api, view, resolveReference(view, 'Service', context.params.id!));
  const shown =
    booleanParameter(context, 'insertDefaults') && service.Spec
      ? { ...service, Spec: withEffectiveDefaults(service.Spec) }
      : service;
  sendJSON(context, 200, toJSON('Service', { ...shown, PlacementStatus: placementStatusOf(view, service) }));
}

async function create(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = await readSpec(api, context);
  const id = newID(api.random);
  const isNamed = body.Name !== '';
  let Warnings: string[] | null = null;
  for (let attemptsLeft = attemptsMax; ; attemptsLeft--) {
    const view = await manager.read();
    const former = api.beforeDeployment?.byName('Service', body.Name) ?? removedNamesakeOf(view, body);
    const given = withProtections(former?.Spec, body);
    const spec = withStoredDefaults(isNamed ? given : { ...given, Name: generateServiceName(api.random) });
    validateSpecAndTemplates(spec);
    await rejectLocalNetworks(api, view, spec);
    const warnings = [...keptProtectionWarnings(body, spec), ...warningsOf(view, spec)];
    const checks = resolveSpecReferences(view, spec);
    applyNetworkOptions(view, spec, id);
    const fields = { Spec: spec, RegistryAuth: receivedRegistryAuth(context) };
    if (booleanParameter(context, 'pinImage', true))
      warnings.push(...(await pinServiceImage(api, context, view, fields)));
    const service = withUnsetUpdateKeys(
      createdService({ ID: id, Endpoint: {}, ...fields }, serviceWrite(api, view)),
      given,
    );
    warnings.push(...serviceRules.flatMap((one) => one.creationWarnings?.(service, spec) ?? []));
    const operation: OperationInit = { Action: 'create', ID: id, Service: service };
    warnings.push(...checkVolumes(context.caller, view, service));
    await authorizeImage(api, context, view, fields);
    const { operations, ...review } = reviewChange(api, context, view, [operation]);
    warnings.push(...review.warnings);
    if (isDryRun(context)) return sendDryRun(api, context, manager, operations, [], warnings);
    Warnings = nullIfEmpty(warnings);
    try {
      await propose(api, manager, [...operations, ...checks]);
      break;
    } catch (thrown) {
      const isGeneratedNameTaken = codeOf(thrown) === 'name-conflict' && !isNamed;
      if (attemptsLeft <= 1 || !(isGeneratedNameTaken || isReferenceRemoved(thrown, checks))) throw thrown;
    }
  }
  sendJSON(context, 201, context.minor >= 44 || Warnings !== null ? { ID: id, Warnings } : { ID: id });
}

async function update(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const rollback = context.query.get('rollback') ?? '';
  if (rollback !== '' && rollback !== 'previous') {
    throw new ShoalError('invalid-argument', `unrecognized rollback option ${rollback}, expected previous`);
  }
  const startsEmpty = booleanParameter(context, 'startEmpty');
  const body = await readSpec(api, context);
  const version = versionParameter(context, 'service');
  let Warnings: string[] | null = null;
  for (let attemptsLeft = attemptsMax; ; attemptsLeft--) {
    const view = await manager.read();
    const current = resolveReference(view, 'Service', context.params.id!);
    if (!isUpToDate(current, version)) throw outOfSequenceError();
    const asked = withProtections(booleanParameter(context, 'removeLabels') ? undefined : current.Spec, body);
    const given = current.Release ? withNetworkIDs(view, asked) : asked; // a name would pass for a new release
    const change = {
      ...serviceWrite(api, view),
      before: current,
      given: rollback === '' ? given : undefined,
      isShoalClient: dataLossChoice(context) !== undefined,
      restoresImage: api.stackRollback?.restoredImages.includes(body.Name),
    };
    const service = updatedService(change);
    if (rollback === '') service.RegistryAuth = updatedRegistryAuth(context, current, body);
    await rejectLocalNetworks(api, view, service.Spec!);
    const warnings = [
      ...keptProtectionWarnings(rollback === '' ? body : current.PreviousSpec!, service.Spec!),
      ...warningsOf(view, service.Spec!),
    ];
    if (rollback === '')
      warnings.push(...serviceRules.flatMap((one) => one.warnings?.(service, current, body, change.isRestored) ?? []));
    const checks = resolveSpecReferences(view, service.Spec!);
    if (rollback === '') {
      applyNetworkOptions(view, service.Spec!, current.ID);
      warnings.push(...(await pinServiceImage(api, context, view, service, current)));
      if (imagePinChanges(current.Spec, service.Spec).length > 0)
        Object.assign(service, rollbackAfterPinning(service, change));
      if (keepsMixedImages(current, service.Spec!)) service.UpdateStatus = updateInProgress(timestamp(api.clock));
    }
    const givingUp = startsEmpty ? giveUpVolumes(withAllVolumes(view), current, api.clock.now()) : [];
    if (startsEmpty) warnings.push(...checkEmptyStart(view, service, dataLossChoice(context) === 'accept'));
    warnings.push(...copyWarningsOfGivingUp(view, givingUp));
    warnings.push(...checkVolumes(context.caller, view, service, rollback !== ''));
    await authorizeImage(api, context, view, service);
    const writes = [updateIfUnchanged('Service', service), ...givingUp];
    const { operations, ...review } = reviewChange(api, context, view, writes, { isRollback: rollback !== '' });
    warnings.push(...review.warnings);
    if (isDryRun(context)) {
      return sendDryRun(api, context, manager, operations, specDiff(current.Spec, service.Spec), warnings);
    }
    Warnings = nullIfEmpty(warnings);
    try {
      await propose(api, manager, [...operations, ...checks]);
      break;
    } catch (thrown) {
      if (attemptsLeft <= 1 || !(isOutOfSequence(thrown) || isReferenceRemoved(thrown, checks))) throw thrown;
    }
  }
  sendJSON(context, 200, { Warnings });
}

function serviceWrite(
  { clock, deploymentID, beforeDeployment, hasProjectPlan, stackRollback }: Api,
  view: View,
): ServiceWrite {
  return {
    view,
    now: clock.now(),
    deploymentID,
    beforeDeployment,
    hasProjectPlan,
    isRestored: stackRollback !== undefined,
    runsJobs: stackRollback?.runsJobs,
  };
}

function warningsOf(view: View, spec: ServiceSpec): string[] {
  const { TaskTemplate } = spec;
  return [
    ...(TaskTemplate === null ? [] : ignoredOptionWarnings(TaskTemplate, view.list('Node'))),
    ...serviceLabelWarnings(spec),
    ...placementWarnings(spec),
    ...overlapWarnings(view, spec),
    ...serviceRules.flatMap((one) => one.specWarnings?.(spec, view) ?? []),
  ];
}

/** As Docker answers. */
function nullIfEmpty(warnings: string[]): string[] | null {
  return warnings.length === 0 ? null : warnings;
}

function shownService(api: Api, view: View, stored: Service): Service {
  return serviceRules.reduce((service, one) => one.shown?.(service, view, api.clock.now()) ?? service, stored);
}

async function remove(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read();
  const service = resolveReference(view, 'Service', context.params.id!);
  const version = context.query.has('version') ? versionParameter(context, 'service') : undefined;
  if (version !== undefined && service.Version?.Index !== version) throw outOfSequenceError();
  const operation: OperationInit = {
    Action: 'remove',
    Kind: 'Service',
    ID: service.ID,
    ...(version !== undefined && { ExpectedVersion: version }),
  };
  reviewStackRemoval(api, context, view, service);
  const warnings = serviceRules.flatMap((one) => one.removalWarnings?.(service, view) ?? []);
  warnings.push(...reviewChange(api, context, view, [operation]).warnings);
  if (isDryRun(context)) return sendDryRun(api, context, manager, [operation], [], warnings);
  await propose(api, manager, [operation]);
  sendWarnings(context, warnings);
}

/** Compares with defaults filled in on both sides, so that an explicit default is not shown as a change. */
function specDiff(before: ServiceSpec | null, after: ServiceSpec | null) {
  const withDefaults = (spec: ServiceSpec | null) => spec && withEffectiveDefaults(spec);
  return [...specChanges('ServiceSpec', withDefaults(before), withDefaults(after)), ...imagePinChanges(before, after)];
}

/** The request's spec, without fields that the client's API version does not have. */
async function readSpec(api: Api, context: RequestContext): Promise<ServiceSpec> {
  const body = await readRequiredJSON(api, context);
  const given = fromJSON('ServiceSpec', body, 'Spec');
  // The offered version is capped by this node's engine; a client that uses the highest one offered may know newer fields.
  const usesHighestVersion = context.minor >= supportedMinor(api.engines.local.version.lastPing?.minor);
  return withStackDefaults(usesHighestVersion ? given : specForVersion(given, context.minor));
}

/** Whether a write may have failed because a secret or config was removed concurrently; the retry reports it by name. */
function isReferenceRemoved(thrown: unknown, checks: readonly unknown[]): boolean {
  return checks.length > 0 && codeOf(thrown) === 'not-found';
}
