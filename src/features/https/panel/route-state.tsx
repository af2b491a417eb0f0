import { requestJSON } from '../../../dashboard/data/api.js';
import { usePolled } from '../../../dashboard/data/polled.js';
import type { CertificateRow, RouteRow } from '../api/answers.js';

export interface RouteState {
  /** Undefined until the first answer. */
  routes?: readonly RouteRow[];
  certificates: readonly CertificateRow[];
  /** Why it is outdated; '' if it is not. */
  failure: string;
}

/** Of the cluster, or of one service. Asks again and again while the page is shown, and at once when `revision` changes. */
export function useRoutes(revision: number, serviceID?: string): RouteState {
  const query = serviceID ? `?${new URLSearchParams({ filters: JSON.stringify({ service: [serviceID] }) })}` : '';
  const ask = async (signal: AbortSignal) => {
    const [routes, certificates] = await Promise.all([
      requestJSON<RouteRow[]>('GET', `/shoal/http-routes${query}`, { signal }),
      requestJSON<CertificateRow[]>('GET', `/shoal/certificates${query}`, { signal }),
    ]);
    return { routes, certificates };
  };
  const { answer, failure } = usePolled(ask, ({ certificates }) => certificates.some(isDue), [revision, serviceID]);
  return { certificates: [], ...answer, failure };
}

/** Whether the leader orders it now. */
export const isDue = ({ Issuer, State, RenewAt, NextAttemptAt }: CertificateRow) =>
  Issuer !== 'secret' && State !== 'unused' && !(Date.parse(NextAttemptAt || RenewAt) > Date.now());
