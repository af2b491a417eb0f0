import type { ApiTLS } from '../api/http/listen.js';
import { notice_ms } from '../manager/status/expiry-problems.js';
import type { Runtime } from '../model/runtime.js';
import { type CertificatePaths, listApiCertificates } from './api-addresses.js';

/** Timers stop while a machine sleeps, and do not notice when the clock is set. */
export const expiryCheck_ms = 60_000;

/** Announces the expiry of the certificates that the daemon was started with. It serves those even after their files were replaced. */
export function watchApiCertificates(
  paths: CertificatePaths,
  served: readonly (ApiTLS | undefined)[],
  { clock, limitations }: Pick<Runtime, 'clock' | 'limitations'>,
): void {
  const periods = served.flatMap((tls) => (tls ? listApiCertificates(paths, tls) : []));
  function check(): void {
    const now_ms = clock.now();
    const reasons = periods
      .filter(({ from_ms, to_ms }) => to_ms - now_ms < notice_ms(to_ms - from_ms))
      .map(
        ({ flag, to_ms }) =>
          `a certificate in ${flag} ${to_ms > now_ms ? 'expires' : 'expired'} at ${new Date(to_ms).toISOString()}`,
      );
    limitations?.set('api-certificate-ends', [...new Set(reasons)].join('; '));
    clock.after(expiryCheck_ms, check);
  }
  if (periods.length > 0) check();
}
