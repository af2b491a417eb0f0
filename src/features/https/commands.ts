import { entry, type FeatureCommands } from '../../cli/base/command-line/command.js';

export const routeCommands: FeatureCommands = {
  group: 'route',
  summary: 'Show which hostnames are routed to which services',
  commands: [
    entry('logs', 'Fetch the access logs of all HTTP proxies', () => import('./cli/logs.js').then((m) => m.routeLogs)),
    entry(['ls', 'list'], 'List HTTP routes', () => import('./cli/routes.js').then((m) => m.routeLs)),
  ],
};

export const certificateCommands: FeatureCommands = {
  group: 'certificate',
  summary: 'Manage the certificates of HTTP routes',
  commands: [
    entry('authority', "Print the root certificate of the cluster's private CA", () =>
      import('./cli/private-ca.js').then((m) => m.certificateAuthority),
    ),
    entry('import', "Import certificates from Traefik's acme.json", () =>
      import('./traefik/import-command.js').then((m) => m.certificateImport),
    ),
    entry(['ls', 'list'], 'List certificates', () => import('./cli/certificates.js').then((m) => m.certificateLs)),
    entry('renew', 'Renew one or more certificates now', () =>
      import('./cli/certificates.js').then((m) => m.certificateRenew),
    ),
    entry('rotate-ca', "Replace the root certificate of the cluster's private CA", () =>
      import('./cli/private-ca.js').then((m) => m.certificateRotateCA),
    ),
  ],
};
