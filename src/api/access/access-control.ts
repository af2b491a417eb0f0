import type { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Logger } from 'winston';
import { retryOnConflict, updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { isFromOwnPage } from '../../model/access/own-page.js';
import type { AccessRole } from '../../model/access/roles.js';
import { type Clock, timestamp } from '../../model/async/clock.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { Random } from '../../model/random.js';
import type { AccessToken } from '../../model/types.js';
import type { Backend, ManagerBackend } from '../backend.js';
import { type AddressAccess, type Caller, connectedCaller } from './caller.js';
import { FailureLimit } from './failure-limit.js';
import {
  createSession,
  type DashboardSession,
  isSecretOf,
  isSessionOf,
  parseSession,
  tokenIDOf,
} from './token-secrets.js';

/** Browsers keep a cookie with this prefix from other hosts, and from connections without TLS. */
const cookieName = '__Host-shoal-session';
/** After that the dashboard asks for the token again. */
const session_ms_max = 12 * 3_600_000;
/** Of one token in the replicated state, which viewers must not be able to fill. */
const closedSessions_max = 256;

/** The header `Set-Cookie` that removes the session from a browser. */
export const endedSessionCookie = cookieWith('', 0);

/** The rights of a connection that the daemon has opened itself: those of a token, but unless it is an admin's, only within one stack. */
export interface ConnectionGrant {
  tokenID: string;
  stack: string;
}

/** Finds out who sends a request: by its access token or session, else by its connection. */
export class AccessControl {
  private readonly failures = new FailureLimit();
  /** Sessions that were logged out here, by their nonce, with their end. That also works without a quorum. */
  private readonly closedSessions = new Map<string, number>();

  /** Requests that are being answered, by the token that they came with. A connection may have several (pipelining). */
  private readonly requests = new Map<string, Set<{ connection: Duplex; nonce: string }>>();
  readonly grants = new WeakMap<Duplex, ConnectionGrant>();
  private unwatch: (() => void) | undefined;

  constructor(private readonly parts: { backend: Backend; clock: Clock; random: Random; log: Logger }) {
    parts.backend.onManagerChange(() => {
      this.unwatch?.();
      this.unwatch = parts.backend.manager()?.watch(({ changes }) => {
        for (const change of changes) {
          if (change.kind !== 'AccessToken') continue;
          const token = change.after as AccessToken | undefined;
          this.disconnect(change.id, (nonce) => !token || nonce in token.ClosedSessions);
        }
      });
    });
  }

  /** Cuts the connection of a request, such as a stream or a shell, when the caller's access ends before `lifetime` closes. */
  endWithAccess(
    { tokenID, expires, sessionNonce: nonce = '' }: Caller,
    connection: Duplex,
    lifetime: EventEmitter,
  ): void {
    if (tokenID === '') return;
    const request = { connection, nonce };
    const requests = this.requests.getOrInsertComputed(tokenID, () => new Set()).add(request);
    const cancel = expires === '' ? () => {} : this.at(Date.parse(expires), () => connection.destroy());
    lifetime.once('close', () => {
      cancel();
      requests.delete(request);
      if (requests.size === 0) this.requests.delete(tokenID);
    });
  }

  private disconnect(tokenID: string, hasEnded: (nonce: string) => boolean): void {
    for (const { connection, nonce } of this.requests.get(tokenID) ?? []) if (hasEnded(nonce)) connection.destroy();
  }

  /** Timers end after 25 days at the latest. */
  private at(time_ms: number, call: () => void): () => void {
    const { clock } = this.parts;
    const left_ms = time_ms - clock.now();
    let cancel = clock.after(Math.max(0, left_ms), () => {
      if (clock.now() >= time_ms) call();
      else cancel = this.at(time_ms, call);
    });
    return () => cancel();
  }

  /**
   * Throws `unauthorized` on a token or session that is not valid (any more), `too-many-requests` on a wrong token after too many of them, `forbidden`
   * when a page of another site uses the session.
   */
  async identify(request: IncomingMessage, access: AddressAccess): Promise<Caller> {
    const grant = this.grants.get(request.socket);
    if (grant !== undefined) return this.callerOfGrant(grant);
    const bearer = /^Bearer +(\S+) *$/i.exec(request.headers.authorization ?? '')?.[1];
    // Where no token is needed, the header may have something that is meant for a proxy in between.
    if (bearer !== undefined && (access === 'token' || tokenIDOf(bearer) !== undefined)) {
      return callerWith(await this.verifyToken(bearer, request.socket.remoteAddress));
    }
    const session = access === 'token' ? sessionTextOf(request) : undefined;
    if (session === undefined) return connectedCaller(request, access);
    const { token, end_ms, nonce } = await this.verifySession(session);
    if (!isFromOwnPage(request, 'https')) {
      throw new ShoalError('forbidden', 'a dashboard session is valid only for the dashboard page');
    }
    return { ...callerWith(token, new Date(end_ms).toISOString()), sessionNonce: nonce };
  }

  /** Starts a session for the holder of a token. The result is the header `Set-Cookie`. */
  async openSession(text: string, request: IncomingMessage): Promise<{ caller: Caller; cookie: string }> {
    const token = await this.verifyToken(text, request.socket.remoteAddress);
    const now_ms = this.parts.clock.now();
    const end_ms = Math.min(now_ms + session_ms_max, expiryOf(token));
    const session = createSession(token, end_ms, this.parts.random);
    const seconds = Math.floor((end_ms - now_ms) / 1000);
    return { caller: callerWith(token, new Date(end_ms).toISOString()), cookie: cookieWith(session, seconds) };
  }

  /** Ends the caller's session, if any, with its streams and shells at all managers. Only `connection` stays open, for the response. */
  async closeSession({ tokenID, sessionNonce, expires }: Caller, connection: Duplex): Promise<void> {
    if (sessionNonce === undefined) return;
    const now_ms = this.parts.clock.now();
    for (const [nonce, end_ms] of this.closedSessions) if (end_ms < now_ms) this.closedSessions.delete(nonce);
    this.closedSessions.set(sessionNonce, Date.parse(expires));
    for (const request of this.requests.get(tokenID) ?? []) if (request.connection === connection) request.nonce = '';
    this.disconnect(tokenID, (nonce) => nonce === sessionNonce);
    await retryOnConflict(() => this.storeClosedSession(tokenID, sessionNonce, Date.parse(expires))).catch((cause) => {
      const message = `the session has ended only at this manager: ${messageOf(cause)}`;
      throw new ShoalError('unavailable', message, { cause });
    });
  }

  private async storeClosedSession(tokenID: string, nonce: string, end_ms: number): Promise<void> {
    const [manager, { clock }] = [this.requireManager(), this.parts];
    const token = (await manager.read()).get('AccessToken', tokenID);
    if (token === undefined) return;
    const earlier = Object.entries(token.ClosedSessions).filter(([, end]) => end >= clock.now());
    const kept = earlier.sort(([, a], [, b]) => b - a).slice(0, closedSessions_max - 1);
    const ClosedSessions = { ...Object.fromEntries(kept), [nonce]: end_ms };
    const Operations = [updateIfUnchanged('AccessToken', { ...token, ClosedSessions })];
    await manager.propose({ Operations, Origin: 'api', Time: timestamp(clock) });
  }

  private async callerOfGrant({ tokenID, stack }: ConnectionGrant): Promise<Caller> {
    const token = await this.findToken(tokenID);
    if (token === undefined) throw new ShoalError('unauthorized', 'the access token was removed');
    const caller = callerWith(this.checkExpiry(token));
    return caller.role === 'admin' ? caller : { ...caller, stack };
  }

  private async verifyToken(text: string, client = ''): Promise<AccessToken> {
    const { clock, log } = this.parts;
    const delay_ms = this.failures.delayOf(client, clock.monotonic());
    // Clients behind one address share its failures: a valid token is accepted all the same, and only the leader is spared.
    const token = await this.findToken(tokenIDOf(text), delay_ms === 0);
    if (token !== undefined && isSecretOf(token, text)) return this.checkExpiry(token);
    if (delay_ms > 0) {
      const seconds = Math.ceil(delay_ms / 1000);
      throw new ShoalError('too-many-requests', `too many wrong access tokens from ${client}: wait ${seconds} s`);
    }
    const isFirst = this.failures.record(client, clock.monotonic());
    if (isFirst) log.warn('a client of the API has a wrong access token', { from: client });
    throw new ShoalError('unauthorized', 'unknown access token: it was removed, or is incomplete');
  }

  private async verifySession(text: string): Promise<DashboardSession & { token: AccessToken }> {
    const session = parseSession(text);
    const token = await this.findToken(session?.tokenID);
    const isValid =
      session !== undefined &&
      token !== undefined &&
      isSessionOf(token, text) &&
      session.end_ms > this.parts.clock.now() &&
      !this.closedSessions.has(session.nonce) &&
      !(session.nonce in token.ClosedSessions);
    if (!isValid) throw new ShoalError('unauthorized', 'the session has ended: log in again');
    return { ...session, token: this.checkExpiry(token) };
  }

  /** `asksLeader`: whether to look for tokens that this manager does not know yet. */
  private async findToken(id: string | undefined, asksLeader = true): Promise<AccessToken | undefined> {
    if (id === undefined) return undefined;
    const manager = this.requireManager();
    const known = manager.view.get('AccessToken', id);
    const mayBeRemoved = known !== undefined && manager.diskProblem !== undefined;
    if (!mayBeRemoved && (known !== undefined || !asksLeader)) return known;
    // It may have been created at another manager a moment ago, or removed since this one could last store a change.
    const view = await manager.read().catch(() => manager.view);
    return view.get('AccessToken', id);
  }

  private requireManager(): ManagerBackend {
    const manager = this.parts.backend.manager();
    if (manager !== undefined) return manager;
    throw new ShoalError('not-a-manager', 'only managers accept access tokens, and this node is not a manager');
  }

  private checkExpiry(token: AccessToken): AccessToken {
    if (expiryOf(token) > this.parts.clock.now()) return token;
    throw new ShoalError('unauthorized', `the access token ${token.Spec?.Name} expired at ${token.Spec?.ExpiresAt}`);
  }
}

function callerWith({ ID, Spec }: AccessToken, expires = Spec?.ExpiresAt ?? ''): Caller {
  const { Name: name = '', Role, Stack: stack = '', AllowsBuilds } = Spec ?? {};
  return { kind: 'token', name, role: Role as AccessRole, stack, expires, tokenID: ID, allowsBuilds: !!AllowsBuilds };
}

/** Milliseconds since 1970. */
function expiryOf({ Spec }: AccessToken): number {
  return Spec?.ExpiresAt ? Date.parse(Spec.ExpiresAt) : Number.POSITIVE_INFINITY;
}

function sessionTextOf({ headers: { cookie = '' } }: IncomingMessage): string | undefined {
  const pair = cookie.split('; ').find((one) => one.startsWith(`${cookieName}=`));
  return pair?.slice(cookieName.length + 1);
}

function cookieWith(value: string, seconds: number): string {
  return `${cookieName}=${value}; Max-Age=${seconds}; Path=/; Secure; HttpOnly; SameSite=Strict`;
}
