import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { installProgram } from '../../test/helpers/real-programs/programs.js';
import { startRequestFor } from './shoal-configuration.js';
import { authURL, type Site, userHeader } from './site.js';

/**
 * Each writes its configuration and returns its command. All have one thread for requests, tell the server the client's address, keep no access
 * log unless their name says so, and contact nobody else; the rest is their default.
 */
export const proxies = {
  Shoal: shoal,
  'Shoal+log': (site: Site) => shoal({ ...site, archivesAccess: true }),
  Traefik: traefik,
  Caddy: caddy,
  HAProxy: haproxy,
};
export type ProxyName = keyof typeof proxies;

export const environmentOf = ({ folder }: Site) => ({
  ...process.env,
  GOMAXPROCS: '1',
  XDG_CONFIG_HOME: folder,
  XDG_DATA_HOME: folder,
});

function written({ folder }: Site, name: string, content: string | object): string {
  const file = join(folder, name);
  writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content));
  return file;
}

/** With the flags that the daemon starts it with. */
async function shoal(site: Site, role: 'proxy' | 'forward' = 'proxy'): Promise<string[]> {
  const program = fileURLToPath(new URL('./shoal-proxy.js', import.meta.url));
  const flags = role === 'proxy' ? ['--max-semi-space-size=16'] : ['--max-semi-space-size=4', '--v8-pool-size=1'];
  return [process.execPath, ...flags, program, written(site, `${role}.json`, startRequestFor(site, role))];
}

async function traefik(site: Site): Promise<string[]> {
  const routers: Record<string, object> = {};
  const services: Record<string, object> = {};
  for (const [at, { name, port, middleware }] of site.hosts.entries()) {
    const router = { rule: `Host(\`${name}\`)`, service: `service${at}`, middlewares: middleware && [middleware] };
    routers[`plain${at}`] = { ...router, entryPoints: ['plain'] };
    routers[`secure${at}`] = { ...router, entryPoints: ['secure'], tls: {} };
    services[router.service] = { loadBalancer: { servers: [{ url: `http://127.0.0.1:${port}` }] } };
  }
  const middlewares = {
    compress: { compress: {} },
    auth: { forwardAuth: { address: authURL(site), authResponseHeaders: [userHeader] } },
  };
  const tls = { certificates: [{ certFile: site.certificateFile, keyFile: site.keyFile }] };
  return [
    join(await installProgram('traefik'), 'bin', 'traefik'),
    '--global.checkNewVersion=false',
    '--global.sendAnonymousUsage=false',
    `--entryPoints.plain.address=127.0.0.1:${site.plainPort}`,
    `--entryPoints.secure.address=127.0.0.1:${site.securePort}`,
    `--providers.file.filename=${written(site, 'routes.yml', { http: { routers, services, middlewares }, tls })}`,
    '--providers.file.watch=false',
  ];
}

async function caddy(site: Site): Promise<string[]> {
  const server = (port: number) => ({
    listen: [`127.0.0.1:${port}`],
    protocols: ['h1', 'h2'],
    automatic_https: { disable: true },
    routes: site.hosts.map(({ name, port }) => ({
      match: [{ host: [name] }],
      handle: [{ handler: 'reverse_proxy', upstreams: [{ dial: `127.0.0.1:${port}` }] }],
      terminal: true,
    })),
  });
  const secure = { ...server(site.securePort), tls_connection_policies: [{}] };
  const apps = {
    http: { servers: { plain: server(site.plainPort), secure } },
    tls: { certificates: { load_files: [{ certificate: site.certificateFile, key: site.keyFile }] } },
  };
  return ['caddy', 'run', '--config', written(site, 'caddy.json', { admin: { disabled: true }, apps })];
}

async function haproxy(site: Site): Promise<string[]> {
  const both = [site.certificateFile, site.keyFile].map((file) => readFileSync(file, 'utf8')).join('');
  const map = written(site, 'hosts.map', site.hosts.map(({ name }) => `${name} ${name}\n`).join(''));
  const configuration = `
global
  nbthread 1
  maxconn 4000
defaults
  mode http
  option forwardfor
  timeout client 5m
  timeout server 5m
  timeout connect 2s
frontend entrance
  bind 127.0.0.1:${site.plainPort}
  bind 127.0.0.1:${site.securePort} ssl crt ${written(site, 'both.pem', both)} alpn h2,http/1.1
  use_backend %[req.hdr(host),field(1,:),lower,map(${map})]
${site.hosts.map(({ name, port }) => `backend ${name}\n  server task 127.0.0.1:${port}\n`).join('')}`;
  return ['haproxy', '-db', '-f', written(site, 'haproxy.cfg', configuration)];
}
