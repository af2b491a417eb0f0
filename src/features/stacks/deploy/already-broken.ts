import { buildOf } from '../../../manager/services/release.js';
import { judgeService } from '../../../manager/status/judge-service.js';
import type { JudgedService } from '../../../manager/status/judgement.js';
import { judgeSpec } from '../../../manager/status/spec-outcome.js';
import { factsOf } from '../../../model/reasons/reasons.js';
import { dependenciesOf } from '../../../model/service/depends-on.js';
import { isUnscheduledJob } from '../../../model/service/release-jobs.js';
import { scheduleOf } from '../../../model/service/schedule.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { DeployStep, Service } from '../../../model/types.js';
import type { Rehearsal } from './rehearsal.js';

/** Marks the services that a deployment of others leaves unchanged, that did not work before it, and that it does not need. */
export function markAlreadyBroken({ before: view, store, api }: Rehearsal, steps: DeployStep[]): DeployStep[] {
  const changed = steps.filter(changesSpec);
  if (!changed.some(({ Kind }) => Kind === 'service')) return steps;
  const released = changed.flatMap(({ ID }) => store.get('Service', ID) ?? []);
  const awaited = new Set(released.flatMap((one) => awaitedBy(one, !view.get('Service', one.ID))));
  for (const name of awaited) {
    const service = store.byName('Service', name);
    for (const next of service ? awaitedBy(service, false) : []) awaited.add(next);
  }
  const builds = new Set(released.map(({ Spec }) => buildOf(Spec!)));
  const broken = new Set<string>();
  // Each step follows those of its dependencies.
  return steps.map((step) => {
    const service = view.get('Service', step.ID);
    if (service === undefined || changesSpec(step) || step.IsSkippedJob || awaited.has(step.Name)) return step;
    if (isUnscheduledJob(service.Spec!) && builds.has(buildOf(service.Spec!))) return step; // it is part of the release
    const waitsFor = [...view.tasksOfService(step.ID)]
      .filter(isDesiredUp)
      .flatMap(({ Status }) => factsOf(Status, 'dependency')?.service ?? []);
    const of = { view, service, now_ms: api.clock.now() };
    if (!(waitsFor.length > 0 ? waitsFor.some((name) => broken.has(name)) : isBroken(of))) return step;
    broken.add(step.Name);
    const warning = `service ${step.Name} is unchanged and already was not working, so the deployment does not wait for it. To see why: shoal service ps ${step.Name}`;
    return { ...step, IsAlreadyBroken: true, Warnings: [...step.Warnings, warning] };
  });
}

/** Not if it only runs a job again, or resumes a paused update. */
const changesSpec = ({ Action, Changes }: DeployStep): boolean =>
  Action === 'update' ? Changes.some(({ Field }) => Field !== 'UpdateStatus.State') : Action !== 'none';

function awaitedBy({ Spec }: Service, isNew: boolean): string[] {
  return dependenciesOf(Spec!.Labels)
    .filter(({ condition }) => isNew || isUnscheduledJob(Spec!) || condition === 'completed')
    .map(({ service }) => service);
}

function isBroken(of: JudgedService): boolean {
  const { IsUp, State } = judgeService(of).health;
  return (!IsUp && State !== 'starting') || (!scheduleOf(of.service) && judgeSpec(of).state === 'failed');
}
