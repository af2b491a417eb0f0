// What lego prints. Providers quote their requests and responses there, so users get only what is recognized, and the log the redacted rest.

import { maskOutput } from '../../../../model/access/mask-output.js';
import { cover } from '../../../../model/access/secret-forms.js';
import type { DNSProvider } from '../../../../model/certificates/acme-steps.js';
import { retryAfter_ms } from '../../../../model/web-request.js';
import { AuthorityRefusal } from '../authority/client.js';
import { secretNameIn } from '../dns-credentials.js';

/** Hides the values of all variables and files, and of all query parameters. */
export function redactorOf({ variables, files }: Pick<DNSProvider, 'variables' | 'files'>, others: readonly string[]) {
  const values = [
    ...Object.values(variables).filter((value) => secretNameIn(value) === undefined),
    ...Object.values(files).map((content) => Buffer.from(content).toString()),
    ...others,
  ];
  // A value may be a list, a URL or a whole file of settings, of which lego prints one part.
  const parts = values.flatMap((value) => [value.trim(), ...(value.match(/[^\s"',:;=@]{8,}/g) ?? [])]);
  return (output: string) =>
    maskOutput(output, parts).replace(/([?&](?!jwt=)[\w.-]{1,64}=|\b(?:Basic|Bearer) )[^\s&"]+/g, `$1${cover}`);
}

const causes: readonly (readonly [RegExp, string])[] = [
  [/spawn lego E[A-Z]+/, 'the image has no working "lego" executable. Change --acme-lego-image'],
  [
    /^unsupported major version of lego: (\d+)$/,
    'the image has lego $1, but only lego 4 and 5 are supported. Change --acme-lego-image',
  ],
  [/flag provided but not defined/, 'this version of lego lacks an option that is needed. Change --acme-lego-image'],
  [/unrecognized DNS provider/, 'lego does not know the DNS provider. Change --acme-dns-provider'],
  [
    /some credentials information are missing: ([A-Z\d_,]{1,200})/,
    'the DNS provider needs more variables, such as $1. Change --acme-dns-credentials',
  ],
  [
    /could not find (?:the start of authority|zone)/,
    'lego cannot find the DNS zone. With split-horizon DNS, set --acme-dns-servers',
  ],
  [/error presenting token/, 'the DNS provider did not create the TXT record. Check --acme-dns-credentials'],
  [
    /(?<!certificate: )time limit exceeded/,
    'lego did not find the TXT record on all DNS servers in time. Check --acme-dns-servers, or raise --acme-dns-delay',
  ],
  [/acme:error:caa/, 'a CAA record forbids this CA to issue for the name. Add the CA to that record'],
  [
    /(?:^\[\S+\] |had a problem: \[).{0,200}acme:error:(?:dns|unauthorized|incorrectResponse)/m,
    'the CA did not find the TXT record. Raise --acme-dns-delay',
  ],
  [/get directory at/, 'lego cannot reach the CA'],
];

export function legoFailure(output: string, redact: (text: string) => string, now_ms: number): Error {
  const withLog = (cause: string) =>
    new Error(`${cause}. The leader's log has lego's output, under "a step of an order failed"`);
  for (const [pattern, cause] of causes) {
    const found = pattern.exec(output);
    if (found) return withLog(cause.replace('$1', found[1] ?? ''));
  }
  const refusals = output.matchAll(/acme: error: (\d+) ::.{0,500}? (urn:\S+:(?!badNonce)\w+) :: (?=([\s\S]*))/g);
  const [, status, type, detail = ''] = [...refusals].at(-1) ?? [];
  if (type === undefined) return withLog('lego failed');
  // lego does not print Retry-After, but Let's Encrypt repeats it in words.
  const until = /retry after ([\d-]+ [\d:]+ UTC)/.exec(detail)?.[1];
  const wait_ms = until ? retryAfter_ms({ 'retry-after': until, date: new Date(now_ms).toISOString() }) : undefined;
  return new AuthorityRefusal(Number(status), { type, detail: redact(detail).split('\n')[0]! }, wait_ms);
}
