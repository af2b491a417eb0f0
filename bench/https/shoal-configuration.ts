import { readFileSync } from 'node:fs';
import { configurationChange } from '../../src/features/https/process/configuration-change.js';
import type { ControlRequest } from '../../src/features/https/process/control-messages.js';
import type { ProxyBackend } from '../../src/features/https/proxy/configuration.js';
import { complete } from '../../src/model/encoding/codec.js';
import type { HttpRole, HttpStepInit } from '../../src/model/types.js';
import { authURL, domain, type Middleware, proxyAddress, type Site, userHeader } from './site.js';

const byID = <T extends { ID: string }>(all: T[]) => new Map(all.map((one) => [one.ID, one]));

/** What a daemon would tell its process about the site. */
export function startRequestFor(site: Site, role: HttpRole): ControlRequest {
  const { address, plainPort, securePort } = site;
  const steps: Record<Middleware, HttpStepInit> = {
    compress: { Headers: {}, Compression: { MinBytes: 1024 } },
    auth: {
      ForwardAuth: {
        Backend: { RouteID: 'auth', Protocol: 'http' },
        URL: authURL(site),
        ResponseHeaders: [userHeader],
      },
    },
  };
  const routes = site.hosts.map(({ name, middleware }) =>
    complete('HttpRoute', {
      ID: `${name}/web`,
      ServiceID: name,
      Hosts: [name],
      Plain: true,
      Secure: true,
      Steps: middleware ? [steps[middleware]] : [],
      Backend: { RouteID: name, Protocol: 'http' },
    }),
  );
  const backends = [...site.hosts, { name: 'auth', port: site.authPort }].map(
    ({ name, port }): ProxyBackend => ({
      ID: name,
      ServiceID: name,
      Endpoints: [{ TaskID: `${name}.1`, Host: '127.0.0.1', Port: port }],
      CountsTraffic: false,
      StartsOnDemand: false,
    }),
  );
  const certificate = complete('ServedCertificate', {
    ID: `*.${domain}`,
    ChainPEM: readFileSync(site.certificateFile, 'utf8'),
    KeyPEM: readFileSync(site.keyFile, 'utf8'),
  });
  const settings = complete('HttpSettings', {
    Role: role,
    PlainPort: plainPort,
    SecurePort: securePort,
    ArchivesAccess: site.archivesAccess ?? false,
    TicketKey: Buffer.alloc(48, 1),
    ForwardingKey: Buffer.alloc(32, 2),
    Proxies: [{ NodeID: 'proxy', Address: proxyAddress }],
  });

  const configuration = { settings, routes: byID(routes), backends: byID(backends), certificates: byID([certificate]) };
  return {
    kind: 'start',
    identity: { build: 'bench', role, address, plainPort, securePort },
    change: configurationChange(undefined, configuration)!,
  };
}
