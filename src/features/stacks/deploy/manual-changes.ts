import { isRouted } from '../../../manager/reconcile/routed-ports.js';
import { settingOf } from '../../../model/defaults/settings.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { imageLabel } from '../../../model/service/stack-label.js';
import type { DeployStep, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { userDeploymentsOf } from '../history/user-deployments.js';
import { shownSpec } from './object-changes.js';
import type { Rehearsal } from './rehearsal.js';

/** Deployments are expected to set these, or they follow from other fields. */
const ignoredFields = new Set(['Image', 'ImagePin', 'Platforms', 'ForceUpdate', 'Mode', 'OptionLabels']);

/** Without these labels, a route is open to everybody. */
const accessRules = /^shoal\.http\.(?:routes\.[^.]+\.)?(?:passwords|allow|forward-auth)$/;

/**
 * Warns if the step undoes what no deployment has set, as after `service update --env-add`, and throws if that opens a route. Values may be secret,
 * so only names are shown.
 */
export function checkManualChanges({ before, store }: Rehearsal, stack: string, step: DeployStep): DeployStep {
  const [present, next] = [before, store].map((view) => view.byName('Service', step.Name));
  if (step.Kind !== 'service' || step.Action === 'none' || !present || !next) return step;
  const deployed = deployedSpecsOf(before, stack, present);
  if (deployed.length === 0) return step;
  const known = new Set([next, ...deployed].flatMap((one) => settingsOf(store, one).map(({ key }) => key)));
  const names = new Set(settingsOf(store, present).flatMap(({ key, name }) => (known.has(key) ? [] : name)));
  if (names.size === 0) return step;
  const lostRules = Object.keys(present.Spec!.Labels).filter(
    (label) => accessRules.test(label) && names.has(`label ${label}`) && !(label in next.Spec!.Labels),
  );
  if (
    lostRules.length > 0 &&
    isRouted(store, next) &&
    settingOf('http-manual-access-rules', before.cluster()) === 'refuse'
  )
    throw openRouteError(present, lostRules);
  const warning = `service ${step.Name} loses settings that were made outside its deployments: ${[...names].join(', ')}. To keep them, add them to the Compose file`;
  return { ...step, Warnings: [...step.Warnings, warning] };
}

function openRouteError({ Spec }: Service, labels: readonly string[]): ShoalError {
  const settings = labels.map((label) => `${label}: ${JSON.stringify(Spec!.Labels[label])}`).join(', ');
  const removal = labels.map((label) => `--label-rm ${label}`).join(' ');
  return new ShoalError(
    'failed-precondition',
    `service ${Spec!.Name} would lose access rules that were added outside its deployments, and its route would be open.\nTo keep them, add to deploy.labels in the Compose file: ${settings}\nTo remove them: shoal service update ${removal} ${Spec!.Name}`,
  );
}

/** The specs of the deployments that the present one may come from: after a rollback of the service, that is not the last. */
function deployedSpecsOf(view: View, stack: string, { Spec, UpdateStatus }: Service): Pick<Service, 'Spec'>[] {
  const entries = userDeploymentsOf(view, stack).filter(({ Steps }) =>
    Steps.some(({ Kind, Name }) => Kind === 'service' && Name === Spec!.Name),
  );
  const isLast = entries.at(-1)?.Outcome?.State === 'succeeded' && !UpdateStatus?.State.startsWith('rollback');
  return entries
    .slice(isLast ? -1 : 0)
    .flatMap(({ Content }) => Content!.Services.filter((one) => one.Spec!.Name === Spec!.Name));
}

/** A field, a label, or an item of a list. `key` includes its value. */
interface Setting {
  key: string;
  name: string;
}

const settingsOf = (view: View, service: Pick<Service, 'Spec'>) =>
  settingsIn(toJSON('ServiceSpec', shownSpec(view, service)), []);

function settingsIn(value: unknown, path: readonly string[]): Setting[] {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    return Object.entries(value).flatMap(([field, part]) =>
      ignoredFields.has(field) || field === imageLabel ? [] : settingsIn(part, [...path, field]),
    );
  }
  return [value].flat().map((item) => ({ key: JSON.stringify([path, item]), name: nameOf(path, item) }));
}

function nameOf(path: readonly string[], item: unknown): string {
  const fields = path.filter((field) => !['TaskTemplate', 'ContainerSpec', 'EndpointSpec'].includes(field));
  const { Target, SecretName, ConfigName, TargetPort } = Object(item) as Record<string, unknown>;
  const names: Record<string, string> = {
    Env: `variable ${String(item).split('=')[0]}`,
    Labels: `${path.length > 2 ? 'container ' : ''}label ${fields[1]}`,
    Mounts: `mount ${Target}`,
    Networks: `network ${Target}`,
    Secrets: `secret ${SecretName}`,
    Configs: `config ${ConfigName}`,
    Ports: `port ${TargetPort}`,
  };
  return names[fields[0]!] ?? fields.join('.');
}
