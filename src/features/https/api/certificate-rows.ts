import { compareCodeUnits } from '../../../model/text.js';
import type { HttpCertificate, WantedCertificate } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { renewalOf } from '../acme/renewal-method.js';
import { certificateFromSecret } from '../certificates/secrets.js';
import { certificateID, type Wanted, wantedCertificates } from '../certificates/wanted.js';
import { httpRoutesOf } from '../routes/http-routes.js';
import type { CertificateRow } from './answers.js';

/** Time for a person to get a new certificate. */
const notice_ms = 14 * 24 * 3_600_000;
/** Of a short life, this part: half of what is left when renewals begin. */
const noticeShare = 1 / 6;

/** As the label `shoal.http.certificate` has it. */
export const issuerText = ({ Issuer, Secret }: WantedCertificate) =>
  Issuer === 'secret' ? `secret:${Secret}` : Issuer;

const noTimes = { NotBefore: '', NotAfter: '', RenewAt: '', NextAttemptAt: '' };

/** By name. A reader who is limited to stacks gets those that the services of these need. */
export function certificateRows(view: View, now_ms: number, routes = httpRoutesOf(view.all ?? view)): CertificateRow[] {
  const all = view.all ?? view;
  const wanted = wantedCertificates(all, routes);
  // Redirects on Traefik's own service outlive it, so a certificate may be needed without a service.
  const rows = wanted
    .map((one) => wantedRow(view, one, now_ms))
    .filter(({ Services }) => !view.stackLimit || Services.length > 0);
  if (!view.stackLimit) {
    const ids = new Set(rows.map(({ ID }) => ID));
    for (const stored of all.list('HttpCertificate')) {
      const { ID, Name, Issuer } = stored;
      if (!ids.has(ID)) rows.push({ ID, Name, Issuer, Secret: '', State: 'unused', ...factsOf(stored), Services: [] });
    }
  }
  return rows.sort((a, b) => compareCodeUnits(a.Name, b.Name) || compareCodeUnits(a.ID, b.ID));
}

function wantedRow(view: View, wanted: Wanted, now_ms: number): CertificateRow {
  const { Name, Issuer, Secret, serviceIDs } = wanted;
  const ID = certificateID(issuerText(wanted), Name);
  const all = view.all ?? view;
  const facts = Issuer === 'secret' ? factsOfSecret(all, wanted, now_ms) : factsOf(all.get('HttpCertificate', ID));
  const { challenge: Challenge, method: Method, problem } = renewalOf(all, wanted);
  if (problem !== undefined) Object.assign(facts, { Err: problem, NextAttemptAt: '' });
  // A CA's link may act on the account that all stacks share.
  if (view.stackLimit) facts.Err = facts.Err.replace(/\?jwt=\S+/g, '');
  const services = serviceIDs.flatMap((id) => view.get('Service', id) ?? []);
  const Services = services.map(({ ID, Spec }) => ({ ID, Name: Spec?.Name ?? '' }));
  return {
    ID,
    Name,
    Issuer,
    Secret,
    State: stateOf(facts, now_ms),
    ...facts,
    ...(Challenge && { Challenge, Method }),
    Services,
  };
}

type Facts = Pick<CertificateRow, keyof typeof noTimes | 'Err'>;

function factsOf(stored: HttpCertificate | undefined): Facts {
  if (stored === undefined) return { ...noTimes, Err: '' };
  const { NotBefore, NotAfter, RenewAt, Err, NextAttemptAt } = stored;
  return { NotBefore, NotAfter, RenewAt, Err, NextAttemptAt: Err === '' ? '' : NextAttemptAt };
}

function factsOfSecret(view: View, wanted: Wanted, now_ms: number): Facts {
  const own = certificateFromSecret(view, wanted);
  if (typeof own === 'string') return { ...noTimes, Err: own };
  const { NotBefore, NotAfter } = own;
  if (Date.parse(NotBefore) <= now_ms) return { ...noTimes, NotBefore, NotAfter, Err: '' };
  return { ...noTimes, Err: `the certificate in secret ${wanted.Secret} is not valid before ${NotBefore}` };
}

function stateOf(facts: Facts, now_ms: number): CertificateRow['State'] {
  if (facts.NotAfter === '') return facts.Err === '' ? 'pending' : 'failed';
  const left_ms = Date.parse(facts.NotAfter) - now_ms;
  if (left_ms <= 0) return 'expired';
  const life_ms = Date.parse(facts.NotAfter) - Date.parse(facts.NotBefore);
  return left_ms < Math.min(notice_ms, life_ms * noticeShare) ? 'expiring' : 'valid';
}
