import { serviceRules } from '../../features/service-writes.js';
import { complete } from '../../model/encoding/codec.js';
import { ShoalError } from '../../model/errors.js';
import { specAfterRollback } from '../../model/labels/protections.js';
import { openCanariesOf } from '../../model/service/canary-status.js';
import { normaliseImageName } from '../../model/service/image-name.js';
import { nextJobStatus } from '../../model/service/job-iterations.js';
import { isSkippedJob } from '../../model/service/release-jobs.js';
import { isJob, serviceMode } from '../../model/service/service-mode.js';
import { withStoredDefaults } from '../../model/service/spec-defaults.js';
import type { Service, ServiceInit, ServiceSpec } from '../../model/types.js';
import { validateServiceSpec } from '../../model/validate/service.js';
import { validateTemplates } from '../../template/index.js';
import { replacesTasks } from '../reconcile/updates/replaces-tasks.js';
import { replacesFailedSpec } from './failed-update.js';
import { asSkippedJob, releaseAfter, releaseOfNewService, skipsLastRelease, withUnsetUpdateKeys } from './release.js';
import type { ServiceUpdate, ServiceWrite } from './service-rules.js';

/** A new service as it is to be stored. */
export function createdService(given: ServiceInit, write: ServiceWrite): Service {
  const created = complete('Service', { ...given, Release: undefined, OpenRelease: undefined });
  created.JobStatus = nextJobStatus(created.Spec, write.now);
  const released = { ...created, ...releaseOfNewService(created, write) };
  return serviceRules.reduce((service, one) => one.created?.(service, write) ?? service, released);
}

/** The service as it is to be stored after an update or a requested rollback. Throws if the spec is invalid, or a rule refuses it. */
export function updatedService(update: ServiceUpdate): Service {
  const { before, given, now, isAutomatic } = update;
  if (given === undefined) {
    const swapped = withFeatureRules(withSwappedSpecs(before, now), update);
    return { ...swapped, ...releaseAfter(swapped, update) };
  }
  // A stored spec may not pass today's validation, and the leader has nobody to report that to.
  const spec = isAutomatic ? complete('ServiceSpec', given) : validatedSpec(before.Spec, given);
  // Clients do not know the pin, so a spec that names the same image keeps it.
  if (spec.TaskTemplate && normaliseImageName(imageOf(before.Spec)) === normaliseImageName(imageOf(spec)))
    spec.TaskTemplate.ImagePin = before.Spec?.TaskTemplate?.ImagePin ?? null;
  const updated = complete('Service', {
    ...before,
    Spec: spec,
    UpdateStatus: null,
    JobStatus: nextJobStatus(spec, now, before),
    BackgroundWrites: null, // a client that has missed this update would undo it
  });
  const service = withUnsetUpdateKeys(withRollback(updated, update), given);
  // No update would begin again for the tasks that are already starting, and nothing would judge them.
  const goesOn = service.OpenRelease && before.UpdateStatus?.State === 'updating' && !replacesTasks(before, spec);
  return goesOn ? { ...service, UpdateStatus: before.UpdateStatus } : service;
}

/** Applies the rules of features, and decides where a rollback leads and whether it is automatic. */
function withRollback(updated: Service, update: ServiceUpdate): Service {
  const skipsLast = skipsLastRelease(update, updated.Spec!) || replacesFailedSpec(update);
  const PreviousSpec = rollbackTarget(update.before, updated.Spec!, skipsLast);
  const service = withFeatureRules({ ...updated, PreviousSpec }, update);
  const after = { ...service, ...rollbackFields(update.before, service.PreviousSpec) };
  const released = { ...after, ...releaseAfter(after, update) };
  return isSkippedJob(released) ? asSkippedJob(released, update.before) : released;
}

/**
 * Chooses the rollback of an updated service again, after its image name was pinned to another image. The pin cannot come first: it asks whether
 * the replicas change, which the rules decide, and has nodes keep an image, which a refused update must not.
 */
export function rollbackAfterPinning(service: Service, update: ServiceUpdate): Partial<Service> {
  const { PreviousSpec, PreviousRegistryAuth, Release, OpenRelease } = withRollback(service, update);
  // The status was kept while the image seemed the same.
  const hadGoneOn = service.UpdateStatus?.State === 'updating' && replacesTasks(update.before, service.Spec!);
  return { PreviousSpec, PreviousRegistryAuth, Release, OpenRelease, ...(hadGoneOn && { UpdateStatus: null }) };
}

function withFeatureRules(after: Service, update: ServiceUpdate): Service {
  return serviceRules.reduce((service, one) => one.updated?.(service, update) ?? service, after);
}

function validatedSpec(before: ServiceSpec | null, given: ServiceSpec): ServiceSpec {
  const spec = withStoredDefaults(given);
  validateSpecAndTemplates(spec);
  if (spec.Name !== before?.Name) {
    throw new ShoalError(
      'not-supported',
      `rpc error: code = Unimplemented desc = renaming services is not supported (Spec.Name: the service is named ${before?.Name})`,
    );
  }
  if (
    serviceMode(spec.Mode) !== serviceMode(before?.Mode) &&
    !serviceRules.some((one) => one.allowsOtherMode?.(before, spec))
  ) {
    throw new ShoalError(
      'not-supported',
      'rpc error: code = Unimplemented desc = service mode change is not allowed (Spec.Mode)',
    );
  }
  return spec;
}

export function validateSpecAndTemplates(spec: ServiceSpec): void {
  validateServiceSpec(spec);
  validateTemplates(spec);
}

/** What a rollback leads to after an update to `next`. Never a spec that `hasFailed`, or whose canaries were not promoted; scaling meanwhile stays. */
export function rollbackTarget(current: Service, next: ServiceSpec, hasFailed = false): ServiceSpec | null {
  const { Spec, PreviousSpec } = current;
  if ((!hasFailed && openCanariesOf(current) === undefined) || PreviousSpec === null) return Spec;
  const isScaled = next.Mode?.Replicated && next.Mode.Replicated.Replicas !== Spec?.Mode?.Replicated?.Replicas;
  return isScaled ? { ...PreviousSpec, Mode: next.Mode } : PreviousSpec;
}

/** With the credentials that belong to `PreviousSpec`. That is not always the spec of `current`: features may keep the one before. */
function rollbackFields(current: Service, PreviousSpec: ServiceSpec | null): Partial<Service> {
  const isKept = openCanariesOf(current) !== undefined || imageOf(PreviousSpec) !== imageOf(current.Spec);
  return { PreviousSpec, PreviousRegistryAuth: isKept ? current.PreviousRegistryAuth : current.RegistryAuth };
}

const imageOf = (spec: ServiceSpec | null) => spec?.TaskTemplate?.ContainerSpec?.Image ?? '';

/** Docker's `rollback=previous`. */
function withSwappedSpecs(current: Service, now: number): Service {
  if (!current.PreviousSpec) {
    throw new ShoalError(
      'failed-precondition',
      `rpc error: code = FailedPrecondition desc = service ${current.ID} does not have a previous spec`,
    );
  }
  const UpdateStatus = {
    State: 'rollback_started' as const,
    Message: 'manually requested rollback',
    StartedAt: new Date(now).toISOString(),
  };
  return complete('Service', {
    ...current,
    Spec: specAfterRollback(current),
    PreviousSpec: current.Spec,
    RegistryAuth: current.PreviousRegistryAuth,
    PreviousRegistryAuth: current.RegistryAuth,
    UpdateStatus: isJob(current.PreviousSpec.Mode) ? null : UpdateStatus, // a job runs again from the start: no rolling update
    JobStatus: nextJobStatus(current.PreviousSpec, now, current),
    BackgroundWrites: null,
  });
}
