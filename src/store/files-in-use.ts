import { rulesOf } from '../migrations/store-rules.js';
import type { Secret, Service } from '../model/types.js';
import type { ObjectTypes } from './kinds.js';
import { reject } from './rejection.js';
import type { StagedChanges } from './staged-changes.js';

/** Checked as the entry is applied, because a service that uses the secret or config may have been created since the removal was proposed. */
export function checkFileUnused(
  staged: StagedChanges,
  kind: 'Secret' | 'Config',
  file: ObjectTypes['Secret' | 'Config'],
): void {
  const claims = kind === 'Secret' ? rulesOf(staged.cluster()).claims : [];
  for (const one of claims) one.checkSecretUnused?.(staged, file as Secret);
  const users = [...staged.list('Service')].filter(
    (service) =>
      fileIDs(service, kind).includes(file.ID) ||
      claims.some((one) => one.usesSecret?.(staged, service, file as Secret)),
  );
  if (users.length === 0) return;
  const names = users.map((service) => service.Spec?.Name ?? service.ID).join(', ');
  const word = users.length > 1 ? 'services' : 'service';
  const inUse = `rpc error: code = InvalidArgument desc = ${kind.toLowerCase()} '${file.Spec?.Name}' is in use by`;
  reject('invalid-argument', `${inUse} the following ${word}: ${names}`, {
    kind: 'Service',
    ids: users.map(({ ID }) => ID),
    messageWithout: `${inUse} services of other stacks`,
  });
}

export function fileIDs(service: Service, kind: 'Secret' | 'Config'): string[] {
  const containers = [service.Spec?.TaskTemplate, service.CanaryStatus?.StableSpec].flatMap(
    (spec) => spec?.ContainerSpec ?? [],
  );
  if (kind === 'Secret') return containers.flatMap(({ Secrets }) => Secrets.map((one) => one.SecretID));
  return containers.flatMap(({ Configs }) => Configs.map((one) => one.ConfigID));
}
