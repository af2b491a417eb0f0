// Shoal's proxy as a process of its own, measured by run.ts. The argument is a file with a `Site`.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import type { ProxyBackend } from '../../src/features/https/proxy/configuration.js';
import { createProxy } from '../../src/features/https/proxy/proxy.js';
import { systemClock } from '../../src/model/async/clock.js';
import { httpBackendID } from '../../src/model/service/http-backends.js';
import type { HttpRoute, ServedCertificate } from '../../src/model/types.js';
import { domain, type Site } from './site.js';

const site: Site = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8'));
const byID = <T extends { ID: string }>(all: T[]) => new Map(all.map((one) => [one.ID, one]));

const routes = site.hosts.map(
  ({ name }): HttpRoute => ({
    ID: `${name}/web`,
    ServiceID: name,
    ServiceName: name,
    Stack: '',
    Source: 'shoal',
    Hosts: [name],
    Match: null,
    Priority: 0,
    Plain: true,
    Secure: true,
    Steps: [],
    Backend: { RouteID: httpBackendID(name, 80), Protocol: 'http', Sticky: null, ReplacesHost: false },
    Certificates: [],
    Refusal: '',
  }),
);
const backends = site.hosts.map(
  ({ name, port }): ProxyBackend => ({
    ID: httpBackendID(name, 80),
    ServiceID: name,
    Endpoints: [{ TaskID: `${name}.1`, Host: '127.0.0.1', Port: port }],
    CountsTraffic: false,
    StartsOnDemand: false,
  }),
);
const certificate: ServedCertificate = {
  ID: `*.${domain}`,
  ChainPEM: readFileSync(site.certificateFile, 'utf8'),
  KeyPEM: readFileSync(site.keyFile, 'utf8'),
};

const proxy = createProxy({ clock: systemClock, logAccess: console.log, log: console.error });
proxy.configure({
  settings: {
    Role: 'proxy',
    PlainPort: site.plainPort,
    SecurePort: site.securePort,
    TrustedProxies: [],
    LogsAccess: false,
    TicketKey: randomBytes(48),
    ForwardingKey: randomBytes(32),
    Proxies: [],
    Challenges: [],
  },
  routes: byID(routes),
  backends: byID(backends),
  certificates: byID([certificate]),
});
for (const port of [site.plainPort, site.securePort]) {
  createServer({ pauseOnConnect: true, allowHalfOpen: true, noDelay: true }, (socket) =>
    proxy.accept(socket, { isSecure: port === site.securePort, clientAddress: socket.remoteAddress ?? '' }),
  ).listen(port, '127.0.0.1');
}
