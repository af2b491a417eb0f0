import { toJSON } from '../../../model/encoding/message-json.js';
import { imageLabel } from '../../../model/service/stack-label.js';
import type { DeployStep, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { userDeploymentsOf } from '../history/entries.js';
import { shownSpec } from './object-changes.js';
import type { Rehearsal } from './rehearsal.js';

/** Deployments are expected to set these, or they follow from other fields. */
const ignoredFields = new Set(['Image', 'ImagePin', 'Platforms', 'ForceUpdate', 'Mode', 'OptionLabels']);

/** Warns if the step undoes what no deployment has set, as after `service update --env-add`. Values may be secret, so only names are shown. */
export function warnOfManualChanges({ before, store }: Rehearsal, stack: string, step: DeployStep): DeployStep {
  const [present, next] = [before, store].map((view) => view.byName('Service', step.Name));
  if (step.Kind !== 'service' || step.Action === 'none' || !present || !next) return step;
  const deployed = deployedSpecsOf(before, stack, present);
  if (deployed.length === 0) return step;
  const known = new Set([next, ...deployed].flatMap((one) => settingsOf(store, one).map(({ key }) => key)));
  const names = new Set(settingsOf(store, present).flatMap(({ key, name }) => (known.has(key) ? [] : name)));
  if (names.size === 0) return step;
  const warning = `service ${step.Name} loses settings that were made outside its deployments: ${[...names].join(', ')}. To keep them, add them to the Compose file`;
  return { ...step, Warnings: [...step.Warnings, warning] };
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
