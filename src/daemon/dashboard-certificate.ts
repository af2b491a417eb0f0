import { hostname } from 'node:os';
import type { Backend } from '../api/backend.js';
import type { ApiTLS } from '../api/http/listen.js';
import { issueServerCertificate } from '../manager/ca/signer.js';
import { initialisedCluster } from '../manager/ca/trust.js';
import { messageOf } from '../model/errors.js';
import type { Runtime } from '../model/runtime.js';
import type { Change } from '../store/view.js';
import { expiryCheck_ms } from './api-certificate-expiry.js';

const lifetime_ms = 90 * 24 * 3_600_000;
const renewal_ms = lifetime_ms / 3;

interface CertificateOptions extends Pick<Runtime, 'clock' | 'log' | 'limitations'> {
  backend: Backend;
  /** The name of this node; '' is the machine's. */
  hostname: string;
  /** Where the dashboard is served; '' is every address. */
  host: string;
}

/** The dashboard's certificate from the cluster's CA. There is one once this node is a manager; it is replaced with the root, and in time. */
export function clusterCertificate({ backend, clock, log, host, ...options }: CertificateOptions): ApiTLS {
  let install: (renewed: { cert: string; key: string }) => void = () => {};
  let unwatch = () => {};
  let cancel = () => {};
  const report = (reason?: string) => options.limitations?.set('dashboard-certificate-missing', reason);

  async function renew(): Promise<void> {
    cancel();
    const view = backend.manager()?.view;
    if (view?.cluster() === undefined) return report(); // the change to a manager, and the first state, call again
    let delay_ms = renewal_ms;
    try {
      const names = [options.hostname || hostname(), 'localhost', backend.local().nodeAddress, host, '127.0.0.1'];
      const hosts = [...new Set(names.filter((name) => name !== '' && name !== '0.0.0.0' && name !== '::'))];
      const validity = { now_ms: clock.now(), expiry_ms: lifetime_ms };
      const issued = await issueServerCertificate(initialisedCluster(view.cluster()), hosts, validity);
      if (issued === undefined) {
        log.error(
          'the dashboard has no certificate, since the root key is held by an external CA: set --tlscert and --tlskey',
        );
        return report('the root key is held by an external CA');
      }
      install({ cert: issued.certificatePEM, key: issued.keyPEM });
      report();
    } catch (error) {
      log.error('could not issue the certificate of the dashboard; retrying', { reason: messageOf(error) });
      report(messageOf(error));
      delay_ms = 0;
    }
    cancel();
    renewAfter(clock.now(), delay_ms);
  }

  function renewAfter(issued_ms: number, delay_ms: number): void {
    cancel = clock.after(expiryCheck_ms, () => {
      const age_ms = clock.now() - issued_ms;
      if (age_ms < 0 || age_ms >= delay_ms) void renew();
      else renewAfter(issued_ms, delay_ms);
    });
  }

  return {
    needsToken: true,
    cert: '',
    key: '',
    onRenewal(call) {
      install = call;
      const follow = () => {
        unwatch();
        const manager = backend.manager();
        const stop = manager?.watch(({ changes }) => {
          const change = changes.find(({ kind }) => kind === 'Cluster') as Change<'Cluster'> | undefined;
          if (change?.before?.RootCA?.CertificatePEM !== change?.after?.RootCA?.CertificatePEM) void renew();
        });
        unwatch = stop ?? (() => {});
        void renew();
      };
      backend.onManagerChange(follow);
      follow();
    },
  };
}
