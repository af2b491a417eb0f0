import type { Service } from '../../model/types.js';
import type { FeatureClaims, HeldClaim } from '../../store/feature-claims.js';
import { reject } from '../../store/rejection.js';
import type { StagedChanges } from '../../store/staged-changes.js';
import { resolverSecrets } from './acme/resolver-secrets.js';
import { hostsOf, literalHttpAddressesOf, takenAddressText, takenHttpAddress } from './routes/claims.js';
import { declaredRoutes, namedSecrets } from './routes/declared-routes.js';
import { certificateOfRouters, httpSecretsOf, secretFor } from './routes/route-secrets.js';

export const httpClaims: FeatureClaims = {
  checkService: checkHttpAddressesFree,
  claimsOf(spec) {
    const routes = declaredRoutes(spec.Labels);
    const secrets = namedSecrets(routes).concat(certificateOfRouters(spec.Labels)?.secret ?? []);
    return [
      ...hostsOf(spec).map((Value): HeldClaim => ({ Kind: 'host', Value })),
      ...secrets.map((Value): HeldClaim => ({ Kind: 'Secret', Value })),
      ...(routes.length > 0 ? ['tcp/80', 'tcp/443'] : []).map((Value): HeldClaim => ({ Kind: 'port', Value })),
    ];
  },
  clusterCredentials: (view) => [
    ...resolverSecrets(view.cluster()?.Spec?.Labels ?? {}, (name) => view.byName('Secret', name)).keys(),
  ],
  checkSecretUnused(staged, { ID, Spec }) {
    const cluster = staged.cluster();
    if (cluster?.Traefik?.IsPinned && Object.values(cluster.Traefik.SecretIDs).includes(ID))
      reject('invalid-argument', `secret '${Spec?.Name}' is in use by the swarm; see "swarm update --http-labels"`);
    const labels = cluster?.Spec?.Labels ?? {};
    const secretByName = (name: string) => [...staged.list('Secret')].find((one) => one.Spec?.Name === name);
    const flag = resolverSecrets(labels, secretByName).get(Spec?.Name ?? '');
    if (flag) reject('invalid-argument', `secret '${Spec?.Name}' is in use by the swarm; see "swarm update ${flag}"`);
  },
  usesSecret(staged, { Spec }, secret) {
    const byName = (name: string) => [...staged.list('Secret')].find((one) => one.Spec?.Name === name);
    const ofRouters = certificateOfRouters(Spec?.Labels)?.secret;
    if (ofRouters) return secretFor(Spec!.Labels, ofRouters, byName)?.ID === secret.ID;
    return httpSecretsOf(Spec?.Labels ?? {}, byName).some(({ ID }) => ID === secret.ID);
  },
};

/** A host and path belong to one service. Other services are looked at only when this one gains such. */
function checkHttpAddressesFree(staged: StagedChanges, { ID, Spec }: Service): void {
  const taken = takenHttpAddress(staged.list('Service'), staged.get('Service', ID), Spec, literalHttpAddressesOf);
  if (taken === undefined) return;
  const { address, owner } = taken;
  const by = (whom: string) => takenAddressText(address, whom);
  reject('invalid-argument', by(`the service ${owner.Spec?.Name}`), {
    kind: 'Service',
    ids: [owner.ID],
    messageWithout: by('another stack'),
  });
}
