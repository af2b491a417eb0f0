import { createAuthority, createServerCertificate } from '../../src/security/certificates/authority.js';
import type { ApiFixture } from './api-fixture.js';

/** The daemon and the environment for `cli`, which sends a token only over TLS. */
export async function tokenClient({ server }: ApiFixture, token: string) {
  const now_ms = Date.now();
  const authority = await createAuthority(now_ms);
  const issued = await createServerCertificate(authority, ['127.0.0.1'], { now_ms, expiry_ms: 3_600_000 });
  const tls = { needsToken: true, cert: issued.certificatePEM, key: issued.keyPEM };
  const address = await server.listen({ host: '127.0.0.1', port: 0, tls });
  return {
    host: `tcp://127.0.0.1:${'port' in address ? address.port : 0}`,
    env: { SHOAL_TOKEN: token },
    tls: { ca: authority.certificatePEM, rejectUnauthorized: true },
  };
}
