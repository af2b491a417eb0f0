import type { FailingHost } from '../../../model/types.js';
import type { HostTraffic } from '../proxy/configuration.js';

export const failureWindow_ms = 10_000;
/** Five minutes, so that a site with few visitors is judged too. */
const idleWindows_max = 30;
/** Fewer failures, or those of a shorter time, may be one visitor's or a restart's. */
const failures_min = 10;
const windows_min = 3;
const hosts_max = 50;

interface HostCounts extends FailingHost {
  /** In the present window. */
  total: number;
  failed: number;
  /** Of the windows in a row in which most requests failed. */
  streak: { windows: number; failed: number };
  idleWindows: number;
}

const isFailing = ({ streak }: HostCounts) => streak.windows >= windows_min && streak.failed >= failures_min;

/** Finds the hosts whose requests mostly get a 5xx response from this node's proxy. Reports no figures: each change is a Raft entry. */
export class FailingHosts {
  readonly #counts = new Map<string, HostCounts>();

  add(traffic: readonly HostTraffic[]): void {
    for (const { serviceID: ServiceID, host: Host, answers } of traffic) {
      if (ServiceID === '') continue;
      const fresh = () => ({ ServiceID, Host, total: 0, failed: 0, streak: { windows: 0, failed: 0 }, idleWindows: 0 });
      const counts = this.#counts.getOrInsertComputed(`${ServiceID} ${Host}`, fresh);
      counts.total += answers.reduce((sum, count) => sum + count, 0);
      counts.failed += answers[4] ?? 0;
    }
  }

  closeWindow(): void {
    for (const [key, counts] of this.#counts) {
      const { total, failed, streak } = counts;
      // Exactly half fail where each request is first redirected to HTTPS.
      if (failed > 0 && failed >= total * (isFailing(counts) ? 0.25 : 0.5)) {
        const longer = { windows: streak.windows + 1, failed: streak.failed + failed };
        this.#counts.set(key, { ...counts, total: 0, failed: 0, streak: longer, idleWindows: 0 });
      } else if (total > 0 || ++counts.idleWindows >= idleWindows_max) this.#counts.delete(key);
    }
  }

  list(): FailingHost[] {
    return [...this.#counts.values()]
      .filter(isFailing)
      .slice(0, hosts_max)
      .map(({ ServiceID, Host }) => ({ ServiceID, Host }));
  }
}
