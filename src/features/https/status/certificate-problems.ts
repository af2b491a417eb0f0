import { newProblem } from '../../../manager/status/judgement.js';
import type { Problem } from '../../../model/status/report.js';
import type { HttpRoute } from '../../../model/types.js';
import { countOf, shortTime } from '../../../model/wording.js';
import { type View, wholeView } from '../../../store/view.js';
import { resolverNames } from '../acme/labels.js';
import { chooseResolver, resolverSourceOf } from '../acme/settings.js';
import type { CertificateRow } from '../api/answers.js';
import { certificateRows } from '../api/certificate-rows.js';
import { httpKeysOf } from '../certificates/served.js';
import { wantedCertificates } from '../certificates/wanted.js';

/** An order takes seconds, but many new names wait for each other. */
const patience_ms = 10 * 60_000;
const day_ms = 24 * 3_600_000;

export function certificateProblems(view: View, now_ms: number, routes: readonly HttpRoute[]): Problem[] {
  const resolverHint = resolverHints(wholeView(view), routes);
  return certificateRows(view, now_ms, routes).flatMap((row) => {
    const found = findingOf(wholeView(view), row, now_ms);
    if (found === undefined) return [];
    const { ID, Name, NotAfter, Err, NextAttemptAt, Services } = row;
    const retry = Date.parse(NextAttemptAt) > now_ms ? ` (next attempt at ${shortTime(NextAttemptAt)})` : '';
    return newProblem(found.code, ID, {
      Severity: found.isError ? 'error' : 'warning',
      Message: found.Message,
      Details: Err + retry,
      ...remedyOf(row, resolverHint(row)),
      Facts: {
        host: Name,
        ...(Services[0] && { service: Services[0].Name, serviceID: Services[0].ID }),
        ...(NotAfter && { end: NotAfter }),
      },
    });
  });
}

/** The flags that an error names change the default resolver, unless another is named. */
function resolverHints(view: View, routes: readonly HttpRoute[]): (row: CertificateRow) => string {
  const { labels } = resolverSourceOf(view);
  const named = resolverNames(labels).filter(Boolean);
  const ordered = named.length > 0 ? wantedCertificates(view, routes).filter(({ Issuer }) => Issuer === 'acme') : [];
  return ({ Name }) => {
    const wanted = ordered.find((one) => one.Name === Name);
    if (!wanted) return '';
    const { resolver } = chooseResolver(labels, wanted);
    return resolver
      ? `To change the settings of its resolver, add --acme-resolver ${resolver} to the other --acme flags. `
      : `It uses the default resolver; a service chooses another with --http-acme-resolver (${named.join(', ')}). `;
  };
}

function findingOf(
  view: View,
  { ID, Name, State, Err, NotAfter, RenewAt }: CertificateRow,
  now_ms: number,
): { code: Problem['Code']; isError: boolean; Message: string } | undefined {
  const isLate = now_ms - Date.parse(view.get('HttpCertificate', ID)?.CreatedAt ?? '') > patience_ms;
  if (State === 'failed' || (State === 'pending' && isLate))
    return { code: 'certificate-missing', isError: true, Message: `${Name} has no certificate` };
  const subject = `The certificate of ${Name}`;
  if (State === 'expired') return { code: 'certificate-ends', isError: true, Message: `${subject} has expired` };
  if (State === 'expiring') {
    const days = Math.floor((Date.parse(NotAfter) - now_ms) / day_ms);
    const Message = `${subject} expires ${days < 1 ? 'within a day' : `in ${countOf(days, 'day')}`}`;
    return { code: 'certificate-ends', isError: days < 1, Message };
  }
  if (State !== 'valid' || Err === '') return undefined;
  const Message = `${subject} ${Date.parse(RenewAt) > now_ms ? 'cannot' : 'could not'} be renewed`;
  return { code: 'certificate-not-renewed', isError: false, Message };
}

function remedyOf({ Name, Issuer, Err }: CertificateRow, hint: string): Pick<Problem, 'Remedy' | 'Command'> {
  if (Issuer === 'secret') {
    return {
      Remedy:
        "Put the key and a valid chain into a new secret, and select that secret with the service's label shoal.http.certificate:",
      Command: 'cat key.pem fullchain.pem | shoal secret create NAME -',
    };
  }
  if (Err === '')
    return {
      Remedy: "The leader's log shows what the certificate order is waiting for.",
      Command: 'journalctl -u shoal',
    };
  return {
    Remedy: `${hint}Fix the cause; Shoal retries automatically. To retry now:`,
    Command: `shoal certificate renew ${Name.startsWith('*') ? `'${Name}'` : Name}`,
  };
}

export function rootRotationProblems(view: View): Problem[] {
  if (view.stackLimit || !httpKeysOf(wholeView(view))?.NextRoot) return [];
  return [
    newProblem('private-ca-rotating', '', {
      Severity: 'warning',
      Message: 'The rotation of the private CA is not finished',
      Details: 'Certificates are still signed by the old root.',
      Remedy: 'Once your clients trust both roots that "shoal certificate authority" prints, switch to the new one:',
      Command: 'shoal certificate rotate-ca --finish',
    }),
  ];
}
