import { clusterSetting } from '../../../model/labels/cluster-setting.js';
import type { HttpCertificate } from '../../../model/types.js';
import { countOf, shortTime } from '../../../model/wording.js';
import type { View } from '../../../store/view.js';
import { wantedCertificates } from '../certificates/wanted.js';
import { httpClusterLabels } from '../labels.js';
import { hour_ms, stored_ms, storedTime } from './attempts.js';

/** The period of Let's Encrypt's limit for a domain, which all stacks share. */
const period_ms = 7 * 24 * hour_ms;

/** Until then the certificate counts against its token, and must stay stored even without a route. */
export const countsUntil_ms = ({ Quota }: HttpCertificate) =>
  Quota?.AdmittedAt ? stored_ms(Quota.AdmittedAt) + period_ms : 0;

/** Limits how many new names each access token has ordered. Renewals are not limited. One instance serves one plan. */
export class OrderQuota {
  #servicesByName: ReadonlyMap<string, readonly string[]> | undefined;
  /** By token: when each of its admitted names stops counting. */
  readonly #used = new Map<string, number[]>();

  constructor(
    private readonly view: View,
    certificates: readonly HttpCertificate[],
    private readonly now: number,
  ) {
    const counted = certificates.filter((one) => countsUntil_ms(one) > now);
    for (const [token, own] of Map.groupBy(counted, ({ Quota }) => Quota!.Token))
      this.#used.set(token, own.map(countsUntil_ms));
  }

  /** The fields of a new certificate: it is charged to the token that last changed its service, unless that is an admin's. */
  chargeFor(name: string): Pick<HttpCertificate, 'Quota'> {
    const { view } = this;
    this.#servicesByName ??= new Map(
      wantedCertificates(view).flatMap(({ Issuer, Name, serviceIDs }) =>
        Issuer === 'acme' ? [[Name, serviceIDs]] : [],
      ),
    );
    const authors = this.#servicesByName.get(name)?.map((id) => view.get('Service', id)?.LastChange) ?? [];
    const isCharged = authors.every(
      (one) => one?.Kind === 'token' && view.byName('AccessToken', one.Name)?.Spec?.Role !== 'admin',
    );
    return isCharged && authors[0] ? { Quota: { Token: authors[0].Name, AdmittedAt: '' } } : {};
  }

  /** What to store before the first order may be placed; undefined once it may. */
  admit({ Quota, ChainPEM }: HttpCertificate, wakeAt: (time_ms: number) => void): Partial<HttpCertificate> | undefined {
    if (!Quota || Quota.AdmittedAt || ChainPEM) return undefined;
    const limit = clusterSetting(httpClusterLabels.ordersPerToken, this.view.cluster());
    const used = this.#used.get(Quota.Token) ?? [];
    if (limit === 0 || used.length < limit) {
      this.#used.set(Quota.Token, [...used, this.now + period_ms]);
      return { Quota: { ...Quota, AdmittedAt: storedTime(this.now) }, Err: '' };
    }
    const free_ms = Math.min(...used);
    wakeAt(free_ms);
    return {
      Err: `its access token has reached the limit of ${countOf(limit, 'new name')} a week (--${httpClusterLabels.ordersPerToken.flag}) until ${shortTime(storedTime(free_ms))}; a renewal by an admin bypasses the limit`,
    };
  }
}
