import { acmeSecretNameOf, httpSecretsOf } from '../features/claims.js';
import { backupSecretNames } from '../features/settings.js';
import { isEnabled } from '../model/feature-level.js';
import type { Service } from '../model/types.js';
import type { ObjectTypes } from './kinds.js';
import { clusterOf } from './networks.js';
import { reject } from './rejection.js';
import type { StagedChanges } from './staged-changes.js';

/** Checked as the entry is applied, because a service that uses the secret or config may have been created since the removal was proposed. */
export function checkFileUnused(
  staged: StagedChanges,
  kind: 'Secret' | 'Config',
  file: ObjectTypes['Secret' | 'Config'],
): void {
  const opensBackups = ({ Spec }: Service) => {
    const exists = (name: string) => [...staged.list('Secret')].some((secret) => secret.Spec?.Name === name);
    const names = kind === 'Secret' ? backupSecretNames(Spec?.Labels ?? {}, exists) : [];
    return names.includes(file.Spec?.Name ?? '') && isEnabled('volume-data', clusterOf(staged));
  };
  const hasRoutes = kind === 'Secret' && isEnabled('http-routes', clusterOf(staged));
  const byName = (name: string) => [...staged.list('Secret')].find((secret) => secret.Spec?.Name === name);
  const servesRoutes = ({ Spec }: Service) =>
    hasRoutes && httpSecretsOf(Spec?.Labels ?? {}, byName).some(({ ID }) => ID === file.ID);
  if (hasRoutes && acmeSecretNameOf(clusterOf(staged)) === file.Spec?.Name)
    reject('invalid-argument', `secret '${file.Spec?.Name}' is in use by the swarm; see "swarm update --acme-secret"`);
  const users = [...staged.list('Service')].filter(
    (service) => fileIDs(service, kind).includes(file.ID) || opensBackups(service) || servesRoutes(service),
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

function fileIDs(service: Service, kind: 'Secret' | 'Config'): string[] {
  const containers = [service.Spec?.TaskTemplate, service.CanaryStatus?.StableSpec].flatMap(
    (spec) => spec?.ContainerSpec ?? [],
  );
  if (kind === 'Secret') return containers.flatMap(({ Secrets }) => Secrets.map((one) => one.SecretID));
  return containers.flatMap(({ Configs }) => Configs.map((one) => one.ConfigID));
}
