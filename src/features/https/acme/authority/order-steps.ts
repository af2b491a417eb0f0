// The steps of an order. Each begins with what is stored, and may be repeated: its outcome is lost when the leader changes. Only the
// finalization issues a certificate, and the authority takes that once for an order, whose URL and key are stored before.
import { isIP } from 'node:net';
import {
  isKeyOf,
  isValidFor,
  newKey,
  readChain,
  type ServerChain,
  signingRequest,
  twoThirdsOf,
} from '../../../../model/certificates/pem.js';
import { messageOf } from '../../../../model/errors.js';
import type { AcmeAccount, AcmeOrder, HttpCertificate } from '../../../../model/types.js';
import type { AcmeOutcome, OrderStepInput } from '../../../../security/certificates/acme-steps.js';
import {
  attemptDelay_ms,
  hour_ms,
  minute_ms,
  needsDNS,
  stored_ms,
  storedTime,
  withoutFailure,
  withoutOrder,
} from '../attempts.js';
import type { AcmeAccess } from './access.js';
import {
  type AcmeClient,
  type AcmeProblem,
  type AcmeReply,
  AuthorityRefusal,
  type AuthorizationObject,
  type OrderObject,
  problemDetail,
  problemKind,
} from './client.js';
import { afterFailure } from './failure.js';
import { renewalID } from './renewal.js';
import { base64Digest, keyAuthorization } from './signatures.js';

interface StepContext extends OrderStepInput {
  access: AcmeAccess;
  client: AcmeClient;
}

const firstPoll_ms = 100;
/** An order that takes longer gives its place to another. */
const polls_max = 10;
/** The longest time for which a name is not checked, after the authority has confirmed what the check had found. */
const unchecked_ms_max = 15 * minute_ms;

/** The order cannot succeed any more. */
class LostOrder extends Error {}

export async function takeOrderStep(certificate: HttpCertificate, context: StepContext): Promise<AcmeOutcome> {
  const order = certificate.Order;
  try {
    if (!order) return await place(certificate, context);
    return await (order.Stage === 'offered' ? prepare : follow)(certificate, order, context);
  } catch (error) {
    const now = context.now();
    const isLost = error instanceof LostOrder || (error instanceof AuthorityRefusal && error.isFinal);
    const finding = error instanceof LostOrder ? order?.Finding : '';
    const left_ms = stored_ms(certificate.NotAfter) - now;
    const beforeExpiry_ms = left_ms > 0 ? Math.max(hour_ms, left_ms / 4) : undefined;
    const wait_ms_max = finding ? unchecked_ms_max : beforeExpiry_ms;
    const attempts = afterFailure(certificate, error, context, wait_ms_max);
    return {
      change: { ...attempts, ...(finding && { Err: finding }), ...(isLost && withoutOrder) },
      isAccountLost: error instanceof AuthorityRefusal && error.kind === 'accountDoesNotExist',
    };
  }
}

async function place({ Name, ChainPEM, Directory }: HttpCertificate, { client, account }: StepContext) {
  const { directory } = client.settings;
  const replaces = Directory === directory ? renewalID(ChainPEM) : undefined;
  const URL = await client.placeOrder(account, { type: isIP(Name) ? 'ip' : 'dns', value: Name }, replaces);
  const rest = { ChallengeURL: '', Finding: '', TryAnywayAt: '' };
  return { change: { Order: { Stage: 'placed', Directory: directory, URL, KeyPEM: newKey(), ...rest } } };
}

/** Publishes the record, or checks that the name leads to the proxies. */
async function prepare(certificate: HttpCertificate, order: AcmeOrder, context: StepContext): Promise<AcmeOutcome> {
  const { Name, Challenge, Record, Failures } = certificate;
  const { access, nodeAddresses, now } = context;
  if (!Challenge) {
    if (!Record || !access.changeDNS) throw new LostOrder('the order has lost its challenge');
    await access.changeDNS('present', Record);
    return { change: { Order: { ...order, Stage: 'prepared' } } };
  }
  const Finding = await access.checkPublicName(Name, Challenge, nodeAddresses);
  if (Finding === '') return { change: { Err: '', Order: { ...order, Stage: 'prepared', Finding } } };
  // A router may hide the cluster only from itself, so the authority is asked after all, but seldom.
  const TryAnywayAt = order.TryAnywayAt || storedTime(now() + attemptDelay_ms(Failures));
  const left_ms = stored_ms(TryAnywayAt) - now();
  const Order = { ...order, Stage: left_ms > 0 ? 'offered' : 'prepared', Finding, TryAnywayAt };
  const wait_ms = Math.min(1_000 * 2 ** context.waits, minute_ms, Math.max(left_ms, 0));
  return { change: { Err: Finding, NextAttemptAt: '', Order }, wait_ms };
}

/** Does what the order's state at the authority calls for. */
async function follow(certificate: HttpCertificate, order: AcmeOrder, context: StepContext): Promise<AcmeOutcome> {
  const { client, account } = context;
  const { value: state, wait_ms } = await client.post<OrderObject>(account, order.URL);
  if (state.status === 'valid') return download(certificate, order, state, context);
  if (state.status === 'processing') return poll(wait_ms, context);
  if (state.status === 'ready') {
    const csr = signingRequest(order.KeyPEM, certificate.Name).toString('base64url');
    const reply = await advance(context, { object: order.URL, from: 'ready' }, state.finalize, { csr });
    return reply.value.status === 'valid' ? {} : poll(reply.wait_ms, context);
  }
  const authorization = await client.post<AuthorizationObject>(account, state.authorizations?.[0]);
  const { status, challenges = [] } = authorization.value;
  if (state.status !== 'pending' || !['pending', 'valid'].includes(status ?? '')) {
    const problem = challenges.find(({ error }) => error)?.error;
    if (problem === undefined)
      throw new LostOrder(`the authority has ended the order: ${problemDetail(state.error) || 'it has expired'}`);
    context.access.warn(certificate.Name, problemDetail(problem));
    throw new LostOrder(validationFailure(certificate.Name, problem));
  }
  if (status === 'valid') return poll(wait_ms, context);
  if (order.Stage === 'placed') return offer(certificate, order, challenges, account);
  if (challenges.find(({ url }) => url === order.ChallengeURL)?.status !== 'pending')
    return poll(authorization.wait_ms ?? wait_ms, context);
  // Some authorities call a challenge pending while they validate it. Asking again does no harm.
  const reply = await advance(context, { object: order.ChallengeURL, from: 'pending' }, order.ChallengeURL, {});
  return poll(reply.wait_ms, context);
}

/** Sends a request that takes an object out of a status. Its refusal does not count if an earlier one, as of a former leader, has just done that. */
async function advance(
  { client, account, waits }: StepContext,
  { object, from }: { object: string; from: string },
  url: string | undefined,
  content: object,
): Promise<AcmeReply<{ status?: string }>> {
  try {
    return await client.post(account, url, content);
  } catch (error) {
    if (!(error instanceof AuthorityRefusal && error.isFinal)) throw error;
    const present = await client.post<{ status?: string }>(account, object);
    // The status may show that only later.
    if (present.value.status === from && waits >= polls_max) throw error;
    return present;
  }
}

function offer(
  { Name }: HttpCertificate,
  order: AcmeOrder,
  challenges: NonNullable<AuthorizationObject['challenges']>,
  account: AcmeAccount,
): AcmeOutcome {
  const wanted = needsDNS(Name) ? 'dns-01' : 'http-01';
  const { url, token: Token } = challenges.find(({ type }) => type === wanted) ?? {};
  if (typeof url !== 'string' || typeof Token !== 'string' || !/^[\w-]{1,256}$/.test(Token))
    throw new LostOrder(`the authority offers no challenge ${wanted} for ${Name}`);
  const KeyAuthorization = keyAuthorization(Token, account.KeyPEM);
  const Order = { ...order, Stage: 'offered', ChallengeURL: url };
  if (!needsDNS(Name)) return { change: { Order, Challenge: { Token, KeyAuthorization } } };
  return {
    change: { Order, Record: { Name: `_acme-challenge.${Name.slice(2)}.`, Value: base64Digest(KeyAuthorization) } },
  };
}

/** The authority's own words may quote what an internal server has answered, so they are only logged. */
function validationFailure(name: string, problem: AcmeProblem): string {
  const kind = problemKind(problem);
  if (kind === 'caa') return `a CAA record forbids this authority to issue for ${name}. Allow it there`;
  const what = needsDNS(name)
    ? `did not find the TXT record for ${name}. The --acme-dns-command must end only once all name servers have it`
    : `did not get the cluster's answer from ${name}. All addresses of the name must lead to nodes, with port 80 open to the authority`;
  return `the authority ${what}. The leader's log has its words`;
}

function poll(asked_ms: number | undefined, { waits }: StepContext): AcmeOutcome {
  if (waits < polls_max && (asked_ms ?? 0) <= minute_ms)
    return { wait_ms: Math.max(asked_ms ?? 0, firstPoll_ms * 2 ** waits) };
  throw new Unfinished(asked_ms);
}

class Unfinished extends AuthorityRefusal {
  constructor(wait_ms: number | undefined) {
    super(503, undefined, wait_ms);
    this.message = 'the authority has not finished the order yet';
  }
}

async function download(
  { Name }: HttpCertificate,
  { KeyPEM, Directory }: AcmeOrder,
  state: OrderObject,
  { client, account, now }: StepContext,
): Promise<AcmeOutcome> {
  const { text } = await client.post(account, state.certificate);
  const chain = issuedChain(text);
  if (!isValidFor(chain, Name) || !isKeyOf(KeyPEM, chain.leaf))
    throw new LostOrder('the authority has issued a certificate for another name or key');
  const { ChainPEM, NotBefore, NotAfter } = chain;
  // Neither a wrong clock nor a window that is always past may lead to one order after another.
  const rest_ms = Math.min(hour_ms, (stored_ms(NotAfter) - stored_ms(NotBefore)) / 3);
  const rest = { NextAttemptAt: storedTime(now() + rest_ms), AttemptedWith: client.settings.fingerprint };
  const issued = { ChainPEM, KeyPEM, Directory, NotBefore, NotAfter, RenewAt: twoThirdsOf(chain), RenewalCheckAt: '' };
  return { change: { ...withoutFailure, ...rest, ...withoutOrder, ...issued } };
}

function issuedChain(pem: string): ServerChain {
  try {
    return readChain(pem);
  } catch (error) {
    throw new Error(`the chain that the authority has sent cannot be read: ${messageOf(error)}`);
  }
}
