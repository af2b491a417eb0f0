// NTLM and Negotiate authenticate a connection, not a request: the server takes all that follows on it for the same user's. So such credentials never
// enter a shared connection, and the steps of a handshake reach the same task on the same connection.
import type { ClientRequest } from '../clients/client-request.js';
import { headerIn } from '../header-lists.js';
import type { TaskRequest } from './call.js';
import { ConnectionPool } from './connection-pool.js';
import type { TaskEndpoint } from './task-endpoint.js';

/** By their beginnings, which includes Nego2, NegoEx and GSS-Negotiate. */
const connectionSchemes = /^\s*(?:ntlm|nego|spnego|kerberos|gss|pku2u|credssp|sasl)/i;
/** For one client connection. That of a trusted proxy may carry the handshakes of many visitors. */
const pools_max = { direct: 8, trusted: 128 };

/** Which private pool a request uses. */
export interface PoolClaim {
  key: string;
  /** The client is a proxy, whose next request may be another visitor's, even from the same address. */
  endsWithHandshake: boolean;
}

/** The connections to tasks that serve only one client connection. */
export class PrivatePools {
  readonly #pools = new Map<string, { endpoint: TaskEndpoint; pool: ConnectionPool }>();

  constructor(private readonly client: { readonly isTrusted: boolean }) {}

  /** Undefined if the request may use shared connections. */
  claimOf(backendID: string, { fields }: ClientRequest, { headers }: TaskRequest): PoolClaim | undefined {
    const authenticates = connectionSchemes.test(headerIn(headers, 'authorization') ?? '');
    if (!authenticates && this.#pools.size === 0) return undefined;
    const visitor = fields['x-forwarded-for'] ?? fields.forwarded ?? fields['x-real-ip'] ?? fields.via;
    const endsWithHandshake = this.client.isTrusted || visitor !== undefined;
    const key = JSON.stringify([backendID, visitor]);
    return authenticates || (!endsWithHandshake && this.#pools.has(key)) ? { key, endsWithHandshake } : undefined;
  }

  endpointOf({ key }: PoolClaim): TaskEndpoint | undefined {
    return this.#pools.get(key)?.endpoint;
  }

  poolAt(endpoint: TaskEndpoint, { key }: PoolClaim): ConnectionPool {
    const known = this.#pools.get(key);
    if (known?.endpoint === endpoint) return known.pool;
    this.#close(key);
    if (this.#pools.size >= pools_max[this.client.isTrusted ? 'trusted' : 'direct'])
      this.#close(this.#pools.keys().next().value!);
    const pool = new ConnectionPool(endpoint, true);
    endpoint.privatePools.add(pool);
    this.#pools.set(key, { endpoint, pool });
    return pool;
  }

  recordResponse({ key, endsWithHandshake }: PoolClaim, status: number): void {
    if (endsWithHandshake && status !== 401) this.#close(key);
  }

  closeAll(): void {
    for (const key of this.#pools.keys()) this.#close(key);
  }

  #close(key: string): void {
    const known = this.#pools.get(key);
    if (known === undefined) return;
    this.#pools.delete(key);
    known.endpoint.privatePools.delete(known.pool);
    known.pool.close();
  }
}
