import { overrideOf, settingOf, settingText } from '../../model/defaults/settings.js';
import { defaultOf, type SettingName, settingNames, settingTable } from '../../model/defaults/table.js';
import { type DefaultsVersion, defaultsVersionOf } from '../../model/defaults/versions.js';
import { ShoalError } from '../../model/errors.js';
import type { LabelMap } from '../../model/labels/label-row.js';
import { subjects_max } from '../../model/node/node-limitations.js';
import type { Cluster, DefaultsRestart } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { describeSetting } from './describe-settings.js';
import { ImpactContext, impacts } from './impacts.js';
import type { SettingsPlan } from './responses.js';
import { planRestarts } from './restarts.js';

export interface SettingsRequest {
  /** The cluster's labels after the change. */
  labels: LabelMap;
  /** Undefined: only flags change, and no task is replaced. */
  version: DefaultsVersion | undefined;
  /** Applied in full, although they need preparation or a service depends on their value. */
  confirmed: readonly SettingName[];
}

interface StoredPlan extends SettingsPlan {
  Restarts: DefaultsRestart[];
}

/** Decides which values change, and which stay because something depends on them. Throws if a flag's value cannot work. */
export function planSettings(view: View, request: SettingsRequest, now_ms: number): StoredPlan {
  const cluster = view.cluster()!;
  const From = defaultsVersionOf(cluster);
  const To = request.version ?? From;
  const wanted: Cluster = {
    ...cluster,
    Spec: { ...cluster.Spec!, Labels: request.labels },
    Defaults: { Version: To, Kept: [] },
  };
  const Overridden = settingNames
    .filter((name) => settingText(name, wanted) !== defaultOf(name, To))
    .map((name) => describeSetting(name, wanted));
  const plan: StoredPlan = {
    From,
    To,
    Changes: [],
    Kept: [],
    Unconfirmed: [],
    Overridden,
    Restarts: [],
    Warnings: [],
  };
  const context = new ImpactContext(view, wanted, now_ms);
  for (const name of settingNames) planSetting(plan, context, request, name);
  if (request.version)
    plan.Restarts = planRestarts(view, { ...wanted, Defaults: { Version: To, Kept: plan.Kept } }, now_ms);
  if (plan.Restarts.length >= subjects_max)
    plan.Warnings.push(
      `Each node names at most ${subjects_max} services to restart. Repeat this command for any others.`,
    );
  return plan;
}

function planSetting(plan: SettingsPlan, context: ImpactContext, request: SettingsRequest, Name: SettingName): void {
  const cluster = context.view.cluster()!;
  const kept = cluster.Defaults?.Kept.filter((one) => one.Name === Name) ?? [];
  const isByFlag = overrideOf(Name, request.labels) !== overrideOf(Name, cluster.Spec?.Labels);
  const isConfirmed = request.confirmed.includes(Name);
  if (!request.version && !isByFlag && !isConfirmed) return void plan.Kept.push(...kept);

  const [Value, wanted] = [settingText(Name, cluster), settingText(Name, context.wanted)];
  const impact = Value === wanted ? undefined : impacts[Name];
  const conflict = impact?.conflict?.(context, wanted);
  if (conflict && (isByFlag || isConfirmed))
    throw new ShoalError('invalid-argument', `${Name} was not changed: ${conflict}`);
  const Reason = conflict ?? (isConfirmed ? undefined : impact?.preparation?.(context, wanted));
  // With a version, the owner sees the plan first. An override may be missing only because a client sends no labels.
  const needsConfirmation = !isByFlag || (!request.version && settingOf('unprepared-settings', cluster) === 'refuse');
  if (Reason && needsConfirmation) {
    if (overrideOf(Name, request.labels) !== undefined) {
      throw new ShoalError(
        'failed-precondition',
        `${Name} was not changed. ${Reason} Then run: shoal swarm update --${Name} ${wanted} --confirm ${Name}`,
      );
    }
    plan.Kept.push({ Name, Value, Service: '', Reason }, ...kept.filter(({ Service }) => Service !== ''));
    if (!conflict) plan.Unconfirmed.push(Name);
    return;
  }
  if (Reason) plan.Warnings.push(`${Name}: ${Reason}`);
  // A removed stack may be deployed again, and cannot be examined meanwhile.
  const ofRemoved = kept.filter(({ Service }) => Service !== '' && !context.view.byName('Service', Service));
  if (!isConfirmed) plan.Kept.push(...ofRemoved.filter((one) => one.Value !== wanted));
  changeSetting(plan, context, Name, isConfirmed);
}

/** Gives the wanted value to the cluster, and to each service that does not depend on its present one. */
function changeSetting(plan: SettingsPlan, context: ImpactContext, Name: SettingName, isConfirmed: boolean): void {
  const cluster = context.view.cluster();
  const { concerns, dependency } = impacts[Name] ?? {};
  const [ofCluster, After] = [settingText(Name, cluster), settingText(Name, context.wanted)];
  const Services: string[] = [];
  let Before = ofCluster;
  for (const service of context.view.list('Service')) {
    const Service = service.Spec!.Name;
    const Value = settingText(Name, cluster, Service);
    if (Value === After) continue;
    const Reason = dependency?.(context, After, service);
    if (Reason && isConfirmed) plan.Warnings.push(`${Name} changes for ${Service} too. ${Reason}`);
    if (Reason && !isConfirmed) plan.Kept.push({ Name, Value, Service, Reason });
    else if (Value !== ofCluster || concerns?.(context, service)) {
      Services.push(Service);
      if (Before === After) Before = Value; // only services change, which had kept it
    }
  }
  const { effect } = settingTable[Name];
  const isUndone = Before === defaultOf(Name) && After === defaultOf(Name, defaultsVersionOf(context.wanted));
  const Effect = After === defaultOf(Name) ? effect : isUndone ? `No longer true: ${effect}` : '';
  if (Before !== After) plan.Changes.push({ Name, Before, After, Effect, Services: Services.sort() });
}
