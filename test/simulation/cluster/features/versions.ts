import type { Service, ServiceSpec, TaskSpec } from '../../../../src/model/types.js';

/** What a version does is the name of its image: it works, cannot be pulled, exits a second after its start, answers with errors, or does not listen. */
export type Quality = 'good' | 'missing' | 'crashing' | 'erring' | 'deaf';

/** Such as `good:3.0`; after an update by the leader also `good:3.2@sha256:…`. */
export const imageOf = (spec: TaskSpec | null | undefined) => spec?.ContainerSpec?.Image ?? '';
export const versionOf = (spec: ServiceSpec | null) => imageOf(spec?.TaskTemplate);
/** What a file or a user has named, if the leader has come to this image from there. */
export const namedVersionOf = (image: string) => image.replace(/\.\d+(?:@.*)?$/, '.0');

const qualities: readonly Quality[] = ['good', 'missing', 'crashing', 'erring', 'deaf'];
/** Its first digit tells the quality, and its last ones the number. */
export const digestOf = (quality: Quality, number: number) =>
  `sha256:${qualities.indexOf(quality)}${String(number).padStart(63, '0')}`;

/** It is the command that crashes, whatever the digest is. */
export function qualityOf(image: string): Quality {
  const [named, , digest] = image.split(':') as [Quality, string, string?];
  return digest === undefined || named === 'crashing' ? named : qualities[Number(digest[0])]!;
}
export const cannotRun = (image: string) => qualityOf(image) === 'missing' || qualityOf(image) === 'crashing';

/** The command of a container, as the simulated engine understands it. `ends`: it is a job's. */
export function commandOf(image: string, ends: boolean): string {
  if (qualityOf(image) === 'crashing') return 'sleep 1 exit 1';
  return ends ? 'trap sleep 4' : 'trap';
}

export const labelOf = ({ Spec }: Service, name: string) => Spec?.Labels[name];
/** The name of the service that it depends on. */
export const dependencyOf = (service: Service) => labelOf(service, 'shoal.depends-on')?.split(':')[0];
export const isCronjob = (service: Service) => labelOf(service, 'swarm.cronjob.enable') === 'true';
export const isScheduled = (service: Service) => labelOf(service, 'shoal.schedule') !== undefined || isCronjob(service);
export const isAutoscaled = (service: Service) => labelOf(service, 'shoal.scale.max') !== undefined;
export const isJob = ({ Spec }: Service) => Boolean(Spec?.Mode?.ReplicatedJob || Spec?.Mode?.GlobalJob);
export const replicasOf = ({ Spec }: Service) => Spec?.Mode?.Replicated?.Replicas;
export const failureActionOf = ({ Spec }: Service) => Spec?.UpdateConfig?.FailureAction || 'pause';
export const stateOf = ({ UpdateStatus }: Service) => UpdateStatus?.State ?? '';
export const isPaused = (service: Service) => stateOf(service).endsWith('paused');
export const isUpdating = (service: Service) => ['updating', 'rollback_started'].includes(stateOf(service));
/** Of a write by the cluster itself. */
export const isImageUpdate = (service: Service, before: Service) =>
  versionOf(service.Spec) !== versionOf(before.Spec) && stateOf(service) !== 'rollback_started';
