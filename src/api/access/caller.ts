import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { AccessRole } from '../../model/access/roles.js';
import type { ClientClaims } from '../../model/events/claims.js';

/** Who sent a request, and what they may do. */
export interface Caller {
  /** How the caller was authenticated: `anonymous` on a TCP address without authentication, and before a login. */
  kind: 'socket' | 'certificate' | 'token' | 'anonymous';
  /** The token's name, the certificate's common name, or the address of an anonymous client; '' on the Unix socket. */
  name: string;
  /** If absent, the caller may do only what requires no role. */
  role: AccessRole | undefined;
  /** The stacks that the caller is limited to, as a pattern; '' for the whole cluster. */
  stack: string;
  /** RFC 3339; '' if the caller's access does not expire. */
  expires: string;
  /** '' without a token. */
  tokenID: string;
  /** Of the dashboard's session, if the request came with one. */
  sessionNonce?: string;
  /** An admin has granted builds to its token. */
  allowsBuilds?: boolean;
  /** During a deployment: what its stacks were given before the first step, which may remove the only service that has it. */
  givenIDs?: ReadonlySet<string>;
  claims?: ClientClaims;
}

/** How the address protects itself at which a request came in. */
export type AddressAccess = 'socket' | 'open' | 'token';

/** Who is at the other end of a connection, by what the connection alone tells. */
export function connectedCaller({ socket }: IncomingMessage, access: AddressAccess): Caller {
  const limits = { role: access === 'token' ? undefined : ('admin' as const), stack: '', expires: '', tokenID: '' };
  if (access === 'socket') return { kind: 'socket', name: '', ...limits };
  if (socket instanceof TLSSocket && socket.authorized) {
    const { CN } = socket.getPeerCertificate().subject ?? {};
    return { kind: 'certificate', name: String(CN ?? ''), ...limits };
  }
  return { kind: 'anonymous', name: socket.remoteAddress ?? '', ...limits };
}

/** For logs. */
export function describeCaller({ kind, name, claims }: Pick<Caller, 'kind' | 'name' | 'claims'>): string {
  return [kind, name, claims?.User && `(${claims.User})`].filter(Boolean).join(' ');
}
