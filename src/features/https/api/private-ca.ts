import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendEmpty, sendJSON } from '../../../api/http/response.js';
import { propose } from '../../../api/objects/propose.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { newKey } from '../../../model/certificates/pem.js';
import { privateRoot } from '../../../model/certificates/private-authority.js';
import { ShoalError } from '../../../model/errors.js';
import type { HttpKeys } from '../../../model/types.js';
import { type View, wholeView } from '../../../store/view.js';
import { httpKeysOf } from '../certificates/served.js';
import type { PrivateRootAnswer } from './answers.js';

export async function showAuthority(api: Api, context: RequestContext): Promise<void> {
  const { AuthorityPEM, NextRoot } = keysWithRoot(await requireManager(api).read());
  sendJSON(context, 200, {
    CertificatePEM: AuthorityPEM,
    ...(NextRoot && { NextCertificatePEM: NextRoot.CertificatePEM }),
  } satisfies PrivateRootAnswer);
}

/** Replaces the root in two steps, so that clients can trust the new one before it signs. The leader then reissues all certificates. */
export async function rotateAuthority(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const step = context.query.get('step') ?? 'start';
  if (!['start', 'finish', 'abort'].includes(step))
    throw new ShoalError('invalid-argument', `step: ${JSON.stringify(step)} must be start, finish or abort`);
  await retryOnConflict(async () => {
    const view = await manager.read();
    await propose(api, manager, [updateIfUnchanged('HttpKeys', afterStep(api, keysWithRoot(view), step))]);
  });
  sendEmpty(context, 200);
}

function afterStep({ clock, random }: Api, { NextRoot, ...keys }: HttpKeys, step: string): HttpKeys {
  if (step === 'start') {
    const KeyPEM = newKey(random);
    return { ...keys, NextRoot: NextRoot ?? { KeyPEM, CertificatePEM: privateRoot(KeyPEM, clock.now(), random) } };
  }
  if (!NextRoot)
    throw new ShoalError(
      'failed-precondition',
      'no rotation is in progress; start one with "shoal certificate rotate-ca"',
    );
  if (step === 'abort') return keys;
  const RootNumber = (keys.RootNumber ?? 0) + 1;
  return { ...keys, AuthorityPEM: NextRoot.CertificatePEM, AuthorityKeyPEM: NextRoot.KeyPEM, RootNumber };
}

function keysWithRoot(view: View): HttpKeys {
  const keys = httpKeysOf(wholeView(view));
  if (keys?.AuthorityPEM) return keys;
  throw new ShoalError(
    'not-found',
    'the cluster has no private CA yet: it is created for the first route with an internal hostname, or with the label shoal.http.certificate=private',
  );
}
