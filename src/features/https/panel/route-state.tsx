import { useEffect, useState } from 'preact/hooks';
import { requestJSON } from '../../../dashboard/data/api.js';
import { sleepUnlessAborted } from '../../../dashboard/data/json-lines.js';
import { whileShown } from '../../../dashboard/data/page-visibility.js';
import type { CertificateRow, RouteRow } from '../api/answers.js';

const idle_ms = 5_000;
const ordering_ms = 1_000;

export interface RouteState {
  /** Undefined until the first answer. */
  routes?: readonly RouteRow[];
  certificates: readonly CertificateRow[];
  /** Why it is outdated; '' if it is not. */
  failure: string;
}

/** Of the cluster, or of one service. Asks again and again while the page is shown, and at once when `revision` changes. */
export function useRoutes(revision: number, serviceID?: string): RouteState {
  const [state, setState] = useState<RouteState>({ certificates: [], failure: '' });
  useEffect(() => {
    const closed = new AbortController();
    const query = serviceID ? `?${new URLSearchParams({ filters: JSON.stringify({ service: [serviceID] }) })}` : '';
    void whileShown(closed.signal, async (signal) => {
      while (!signal.aborted) {
        let delay_ms = idle_ms;
        try {
          const [routes, certificates] = await Promise.all([
            requestJSON<RouteRow[]>('GET', `/shoal/http-routes${query}`, { signal }),
            requestJSON<CertificateRow[]>('GET', `/shoal/certificates${query}`, { signal }),
          ]);
          setState({ routes, certificates, failure: '' });
          if (certificates.some(isDue)) delay_ms = ordering_ms;
        } catch (error) {
          if (signal.aborted) return;
          setState((last) => ({ ...last, failure: (error as Error).message }));
        }
        await sleepUnlessAborted(delay_ms, signal);
      }
    });
    return () => closed.abort();
  }, [revision, serviceID]);
  return state;
}

/** Whether the leader orders it now. */
export const isDue = ({ Issuer, State, RenewAt, NextAttemptAt }: CertificateRow) =>
  Issuer !== 'secret' && State !== 'unused' && !(Date.parse(NextAttemptAt || RenewAt) > Date.now());
