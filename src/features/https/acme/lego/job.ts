import { createPrivateKey } from 'node:crypto';
import type { AcmeSettings, DNSProvider } from '../../../../model/certificates/acme-steps.js';
import { joinPEM } from '../../../../model/certificates/pem-blocks.js';
import type { AcmeAccount } from '../../../../model/types.js';

/** One order, which lego takes from its placement to the certificate. It does not get the certificate's key. */
export interface LegoOrder {
  name: string;
  /** In DER. */
  signingRequest: Buffer;
  settings: AcmeSettings;
  provider: DNSProvider;
  account: AcmeAccount;
}

/** The line of JSON that lego-program.ts reads. */
export interface LegoJob {
  /** By lego's major version: the arguments of each call, in order. */
  calls: Record<number, string[][]>;
  variables: Record<string, string>;
  /** In base64, by path. */
  files: Record<string, string>;
  delay_ms: number;
}

/** The line of JSON that it prints. */
export interface LegoResult {
  /** '': lego has failed. */
  chainPEM: string;
  /** Its last lines, which may have credentials. */
  output: string;
}

/** With a registered account, lego uses the email address only to name a directory. */
const accountName = 'shoal';

/** `extraRootsPEM`: what the daemon trusts beside the public roots. */
export function legoJob({ signingRequest, settings, provider, account }: LegoOrder, extraRootsPEM: string): LegoJob {
  const accountPath = `accounts/${/\/\/([^/?]+)/.exec(settings.directory)?.[1]?.replaceAll(':', '_')}/${accountName}`;
  const registration = { uri: account.URL, body: { status: 'valid' } };
  const files = {
    ...provider.files,
    'request.der': signingRequest,
    'roots.pem': joinPEM(...settings.rootsPEM),
    'extra-roots/roots.pem': extraRootsPEM,
    [`${accountPath}/account.json`]: JSON.stringify({ email: accountName, registration }),
    [`${accountPath}/keys/${accountName}.key`]: createPrivateKey(account.KeyPEM).export({
      format: 'pem',
      type: 'sec1',
    }),
  };
  const general = [
    ...['--path=.', '--csr=request.der', `--email=${accountName}`, `--server=${settings.directory}`],
    '--eab', // the account is bound already, but lego wants the flag for a CA that requires a binding
    '--cert.timeout=300', // ZeroSSL often needs more than the default of 30 s
    `--dns=${provider.code}`,
    ...provider.nameServers.map((server) => `--dns.resolvers=${server}`),
  ];
  const ofRun = [
    // The CA would reuse the authorization, and a forced renewal would succeed with any credentials.
    '--always-deactivate-authorizations=true',
    ...(settings.profile === '' ? [] : [`--profile=${settings.profile}`]),
  ];
  const unlessChecked = (flag: string) => (provider.checksPropagation ? [] : [flag]);
  return {
    calls: {
      4: [[...general, ...unlessChecked('--dns.disable-cp'), 'run', ...ofRun]],
      5: [
        ['migrate', '--path=.', '--account-only'], // the files above are those of lego 4
        // As in lego 4, recursive servers are not asked: they cache that the record was missing.
        [
          'run',
          ...general,
          ...ofRun,
          '--dns.propagation.disable-rns',
          ...unlessChecked('--dns.propagation.disable-ans'),
        ],
      ],
    },
    variables: {
      SSL_CERT_DIR: '/etc/ssl/certs:extra-roots',
      // Dumps of requests have session tokens, which no redaction could know.
      ...Object.fromEntries(Object.entries(provider.variables).filter(([name]) => !/_DEBUG(?:_|$)/.test(name))),
      LEGO_LOG_FORMAT: 'text', // without the colours of lego 5
      ...(settings.rootsPEM.length > 0 && { LEGO_CA_CERTIFICATES: 'roots.pem' }),
    },
    files: Object.fromEntries(
      Object.entries(files).map(([path, data]) => [path, Buffer.from(data).toString('base64')]),
    ),
    delay_ms: provider.delay_ms,
  };
}
