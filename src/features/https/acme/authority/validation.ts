// The challenge of an order: how it is offered, checked by the leader itself, and explained when the CA refuses it.
import type { AcmeChallenge, AcmeOutcome, OrderStepInput } from '../../../../model/certificates/acme-steps.js';
import type { AcmeOrder, HttpCertificate } from '../../../../model/types.js';
import { attemptDelay_ms, challengeRecordName, minute_ms, stored_ms, storedTime } from '../attempts.js';
import type { AcmeAccess } from './access.js';
import { type AcmeProblem, type ChallengeObject, problemKind } from './client.js';
import { base64Digest, keyAuthorization } from './signatures.js';

/** The order cannot succeed any more. */
export class LostOrder extends Error {}

/** The CA could not reach the cluster, and neither could the self-check. */
export class UnreachableName extends LostOrder {}

export function offerChallenge(
  Name: string,
  order: AcmeOrder,
  challenges: readonly ChallengeObject[],
  { account, settings: { challenge: Type } }: OrderStepInput,
): AcmeOutcome {
  const { url, token: Token } = challenges.find(({ type }) => type === Type) ?? {};
  if (typeof url !== 'string' || typeof Token !== 'string' || !/^[\w-]{1,256}$/.test(Token))
    throw new LostOrder(`the CA offers no ${Type} challenge for ${Name}`);
  const KeyAuthorization = keyAuthorization(Token, account.KeyPEM);
  const Order = { ...order, Stage: 'offered' as const, ChallengeURL: url };
  if (Type !== 'dns-01') return { change: { Order, Challenge: { Token, KeyAuthorization, Name, Type } } };
  return { change: { Order, Record: { Name: challengeRecordName(Name), Value: base64Digest(KeyAuthorization) } } };
}

/** Publishes the record, or checks whether the name leads to the proxies. */
export async function prepareChallenge(
  { Name, Challenge, Record, Failures, IsUnreachable }: HttpCertificate,
  order: AcmeOrder,
  { access, nodeAddresses, now, waits }: OrderStepInput & { access: AcmeAccess },
): Promise<AcmeOutcome> {
  const prepared = { ...order, Stage: 'prepared' as const };
  if (!Challenge) {
    if (!Record || !access.changeDNS) throw new LostOrder('the challenge of the order is no longer available');
    await access.changeDNS('present', Record);
  }
  if (!Challenge || Challenge.Type === 'tls-alpn-01') return { change: { Order: prepared } };
  const Finding = await access.checkPublicName(Name, Challenge, nodeAddresses);
  // Behind NAT or a CDN the check fails where the CA succeeds. So it delays only what the CA has refused before.
  if (Finding === '' || !IsUnreachable) return { change: { Order: { ...prepared, Finding } } };
  const TryAnywayAt = order.TryAnywayAt || storedTime(now() + attemptDelay_ms(Failures));
  const left_ms = stored_ms(TryAnywayAt) - now();
  const Order = { ...(left_ms > 0 ? order : prepared), Finding, TryAnywayAt };
  const wait_ms = Math.min(1_000 * 2 ** waits, minute_ms, Math.max(left_ms, 0));
  return { change: { Err: withHint(Finding), NextAttemptAt: '', Order }, wait_ms };
}

const withHint = (finding: string) =>
  `the CA's HTTP-01 validation failed; the leader's log has its response. Self-check: ${finding}, or use DNS-01`;

/** The CA's own words may quote what an internal server has answered, so they are only logged. */
export function validationFailure(
  name: string,
  challenge: AcmeChallenge,
  problem: AcmeProblem,
  finding: string,
): LostOrder {
  if (problemKind(problem) === 'caa')
    return new LostOrder(`a CAA record forbids this CA to issue for ${name}. Add the CA to that record`);
  if (finding !== '') return new UnreachableName(withHint(finding));
  const unreached = `did not get the challenge response from ${name}. All addresses of the hostname must point to nodes`;
  const what = {
    'dns-01': `did not find the TXT record for ${name}. The --acme-dns-command must not exit until all DNS servers have the record`,
    'http-01': `${unreached}, with port 80 open to the CA`,
    'tls-alpn-01': `${unreached}, with port 443 open, and no CDN or load balancer that terminates TLS`,
  }[challenge];
  return new LostOrder(`the CA ${what}. The leader's log has the CA's response`);
}
