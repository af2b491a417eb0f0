import { literalHttpAddressesOf, takenAddressText, takenHttpAddress } from '../features/claims.js';
import { isEnabled } from '../model/feature-level.js';
import type { Service } from '../model/types.js';
import { clusterOf } from './networks.js';
import { reject } from './rejection.js';
import type { StagedChanges } from './staged-changes.js';

/** A host and path belong to one service. Other services are looked at only when this one gains such. */
export function checkHttpAddressesFree(staged: StagedChanges, { ID, Spec }: Service): void {
  const taken = takenHttpAddress(staged.list('Service'), staged.get('Service', ID), Spec, literalHttpAddressesOf);
  if (taken === undefined || !isEnabled('http-routes', clusterOf(staged))) return;
  const { address, owner } = taken;
  const by = (whom: string) => takenAddressText(address, whom);
  reject('invalid-argument', by(`the service ${owner.Spec?.Name}`), {
    kind: 'Service',
    ids: [owner.ID],
    messageWithout: by('another stack'),
  });
}
