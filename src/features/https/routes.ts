import type { Route } from '../../api/http/router.js';
import { streamAccessLogs } from './api/access-logs.js';
import { listCertificates, listRoutes } from './api/lists.js';
import { rotateAuthority, showAuthority } from './api/private-ca.js';
import { renewCertificate } from './api/renew.js';
import { importCertificate } from './traefik/import-certificate.js';

export const httpsRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/http-routes', access: 'viewers', handle: listRoutes },
  { method: 'GET', pattern: '/shoal/http-routes/logs', access: 'viewers', handle: streamAccessLogs },
  { method: 'GET', pattern: '/shoal/certificates', access: 'viewers', handle: listCertificates },
  { method: 'GET', pattern: '/shoal/certificate-authority', access: 'viewers', handle: showAuthority },
  { method: 'POST', pattern: '/shoal/certificate-authority/rotate', access: 'admins', handle: rotateAuthority },
  { method: 'POST', pattern: '/shoal/certificates/import', access: 'admins', handle: importCertificate },
  // Orders count against limits that all stacks share.
  { method: 'POST', pattern: '/shoal/certificates/{name}/renew', access: 'admins', handle: renewCertificate },
];
