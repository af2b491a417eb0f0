import { requireManager } from '../../../api/http/request-context.js';
import { propose } from '../../../api/objects/propose.js';
import { complete } from '../../../model/encoding/codec.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { isScheduledJob } from '../../../model/service/schedule-labels.js';
import { isJob } from '../../../model/service/service-mode.js';
import type { DeployStep, OperationInit, Service, ServiceSpec, StackService } from '../../../model/types.js';
import { referencedNetworkIDs } from '../../../store/networks.js';
import type { View } from '../../../store/view.js';
import { answerInner } from './inner-request.js';
import { onlyEndsCronjobRun } from './jobs.js';
import { serviceChanges } from './object-changes.js';
import type { Rehearsal } from './rehearsal.js';

export interface WantedService extends StackService {
  warnings: string[];
}

/** A client cannot know the IDs of secrets and configs that the deployment creates, and gives names in their place. */
export function withFileIDs(view: View, service: StackService): WantedService {
  const Spec = complete('ServiceSpec', service.Spec!);
  const warnings: string[] = [];
  const idOf = (kind: 'Secret' | 'Config', id: string, name: string) => {
    if (view.get(kind, id) !== undefined) return id;
    const present = view.byName(kind, name);
    if (present !== undefined && ![name, ''].includes(id)) {
      const what = `${kind.toLowerCase()} ${name}`;
      warnings.push(`service ${Spec.Name} gets the current ${what}: the version that it used before has been removed`);
    }
    return present?.ID ?? (id || name);
  };
  const { Secrets = [], Configs = [], Privileges } = Spec.TaskTemplate?.ContainerSpec ?? {};
  const credentials = Privileges?.CredentialSpec;
  for (const secret of Secrets) secret.SecretID = idOf('Secret', secret.SecretID, secret.SecretName);
  for (const config of Configs) {
    const id = idOf('Config', config.ConfigID, config.ConfigName);
    if (credentials?.Config && credentials.Config === config.ConfigID) credentials.Config = id;
    config.ConfigID = id;
  }
  return { ...service, Spec, warnings };
}

export async function removalStep(rehearsal: Rehearsal, { ID, Spec, Version }: Service): Promise<DeployStep> {
  const query = { version: String(Version?.Index) };
  const Warnings = await answerInner(rehearsal, 'DELETE', `/services/${ID}`, { query });
  return complete('DeployStep', { Kind: 'service', Name: Spec?.Name, Action: 'remove', ID, Warnings });
}

export async function serviceStep(
  rehearsal: Rehearsal,
  { Spec, RegistryAuth: registryAuth, warnings }: WantedService,
  existing: Service | undefined,
  resolvesImage: boolean,
  startsAnew = false,
): Promise<DeployStep> {
  const spec = complete('ServiceSpec', Spec!);
  const isReplaced = existing !== undefined && (startsAnew || needsReplacement(existing.Spec!, spec));
  if (isReplaced) await removalStep(rehearsal, existing);
  const before = isReplaced ? undefined : existing;
  // Changing the counter would force an update.
  if (before && spec.TaskTemplate) spec.TaskTemplate.ForceUpdate = before.Spec?.TaskTemplate?.ForceUpdate ?? 0;
  const path = before ? `/services/${before.ID}/update` : '/services/create';
  const query = { version: String(before?.Version?.Index), resolveImage: String(resolvesImage) };
  const body = toJSON('ServiceSpec', spec);
  const Warnings = [...warnings, ...(await answerInner(rehearsal, 'POST', path, { query, body, registryAuth }))];
  const after = rehearsal.view.byName('Service', spec.Name)!;
  await requireNetworks(rehearsal, after);
  const Image = imageOf(after) === imageOf(existing) ? '' : imageOf(after);
  const step = { Kind: 'service', Name: spec.Name, ID: after.ID, Image, Warnings };
  if (before === undefined) return complete('DeployStep', { ...step, Action: isReplaced ? 'replace' : 'create' });
  const Changes = serviceChanges(rehearsal.view, before, after);
  const ofSpec = Changes.filter(({ Field }) => Field !== 'UpdateStatus.State');
  const hasSameSpec = ofSpec.length === 0 || onlyEndsCronjobRun(spec, ofSpec);
  const isSame = hasSameSpec && ofSpec.length === Changes.length;
  if (hasSameSpec && !isSame) await keepRollback(rehearsal, before, after);
  return complete('DeployStep', isSame ? { ...step, Action: 'none' } : { ...step, Action: 'update', Changes });
}

/** A paused update goes on, and is no further one: a rollback still leads to what was there before it. */
function keepRollback({ api }: Rehearsal, before: Service, after: Service): Promise<void> {
  const { Spec, PreviousSpec, PreviousRegistryAuth } = before;
  return propose(api, requireManager(api), [
    { Action: 'update', ID: after.ID, Service: { ...after, Spec, PreviousSpec, PreviousRegistryAuth } },
  ]);
}

const imageOf = (service: Service | undefined) => service?.Spec?.TaskTemplate?.ContainerSpec?.Image ?? '';

/**
 * A service that others wait for to complete is a job, and an update cannot make one of a service. With a schedule it does so itself, whatever mode
 * the file asks for.
 */
function needsReplacement(before: ServiceSpec, after: ServiceSpec): boolean {
  if ([before, after].some(({ Labels }) => isScheduledJob(Labels))) return false;
  return isJob(before.Mode) !== isJob(after.Mode);
}

/** A network that nothing uses yet may be removed, or replaced by another of its name, before the transaction is applied. */
async function requireNetworks({ api, view }: Rehearsal, service: Service): Promise<void> {
  const ids = referencedNetworkIDs(service).filter((id) => view.get('Network', id) !== undefined);
  const checks = ids.map((ID): OperationInit => ({ Action: 'check', Kind: 'Network', ID }));
  await propose(api, requireManager(api), checks);
}
