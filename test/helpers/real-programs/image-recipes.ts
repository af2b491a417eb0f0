import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { installFromDebianTesting, installProgram, type Program } from './programs.js';

/** What an image has besides busybox. */
export interface Recipe {
  /** Files of this machine. They keep their paths, and are linked in /usr/local/bin. */
  programs: string[];
  folders?: string[];
  /** Texts by path; scripts are executable. */
  files?: Record<string, string>;
  /** `Config`, as `docker image inspect` shows it. */
  config: object;
}

/**
 * Tests have no registry to pull from. These stand in for Docker Hub's images: the same programs, with the same entry points, ports, paths and
 * stop signals, so that stack files need no change.
 */
export const recipes = {
  'traefik:v3': async () => ({
    programs: [join(await installProgram('traefik'), 'bin/traefik')],
    config: { Entrypoint: ['traefik'], ExposedPorts: { '80/tcp': {} } },
  }),

  'nginx:1': async () => ({
    programs: [join(await installProgram('nginx'), 'sbin/nginx')],
    files: {
      '/etc/nginx/nginx.conf': `user web; error_log stderr; pid /run/nginx.pid; events {}
        http {
          access_log off;
          client_body_temp_path /tmp/1; proxy_temp_path /tmp/2; fastcgi_temp_path /tmp/3; uwsgi_temp_path /tmp/4; scgi_temp_path /tmp/5;
          include /etc/nginx/conf.d/*.conf;
        }`,
      '/etc/nginx/conf.d/default.conf': 'server { listen 80; root /usr/share/nginx/html; }',
      '/usr/share/nginx/html/index.html': 'Welcome to nginx!\n',
    },
    config: {
      Cmd: ['nginx', '-e', 'stderr', '-c', '/etc/nginx/nginx.conf', '-g', 'daemon off;'],
      ExposedPorts: { '80/tcp': {} },
      StopSignal: 'SIGQUIT',
    },
  }),

  'node:lts': async () => ({ programs: [process.execPath], config: { Cmd: ['node'] } }),

  'python:3': async () => ({
    programs: ['/usr/bin/python3'],
    folders: [realpathSync('/usr/bin/python3').replace('/bin/', '/lib/')],
    config: { Cmd: ['python3'], Env: ['PYTHONHOME=/usr'] },
  }),

  'postgres:17': () => postgresRecipe('postgresql-17', '/var/lib/postgresql/data', '/var/lib/postgresql/data'),

  'postgres:18': () => postgresRecipe('postgresql', '/var/lib/postgresql/18/docker', '/var/lib/postgresql'),

  'restic/restic:0.18.1': async () => ({
    programs: [join(await installProgram('restic'), 'bin/restic'), join(await installProgram('openssh'), 'bin/ssh')],
    config: { Entrypoint: ['restic'] },
  }),

  'goacme/lego:v4.35.2': async () => ({
    programs: [await installFromDebianTesting('lego')],
    // The official image has it at /lego, and not on its path.
    files: { '/lego': '#!/bin/sh\nexec /usr/local/bin/lego "$@"\n' },
    config: { Entrypoint: ['/lego'], Env: ['PATH=/usr/bin:/bin'], ExposedPorts: { '80/tcp': {} } },
  }),

  'miniflux/miniflux:latest': async () => ({
    programs: [await installFromDebianTesting('miniflux')],
    config: { Cmd: ['miniflux'], Env: ['LISTEN_ADDR=0.0.0.0:8080'], ExposedPorts: { '8080/tcp': {} }, User: '65534' },
  }),

  'sqlite:3': async () => ({ programs: [join(await installProgram('sqlite'), 'bin/sqlite3')], config: {} }),

  'registry:2': async () => ({
    programs: ['/usr/bin/docker-registry'],
    files: {
      '/etc/docker/registry/config.yml': JSON.stringify({
        version: 0.1,
        storage: { filesystem: { rootdirectory: '/var/lib/registry' } },
        http: { addr: ':5000' },
      }),
    },
    config: {
      Cmd: ['docker-registry', 'serve', '/etc/docker/registry/config.yml'],
      Volumes: { '/var/lib/registry': {} },
      ExposedPorts: { '5000/tcp': {} },
    },
  }),

  'etcd:3': async () => {
    const folder = await installProgram('etcd');
    return {
      programs: ['etcd', 'etcdctl'].map((name) => join(folder, 'bin', name)),
      config: { Cmd: ['etcd'], ExposedPorts: { '2379/tcp': {}, '2380/tcp': {} } },
    };
  },
} satisfies Record<string, () => Promise<Recipe>>;

export type ImageName = keyof typeof recipes;

/** Unlike the official image, it runs no temporary server while it creates the database. */
async function postgresRecipe(program: Program, dataDirectory: string, volume: string): Promise<Recipe> {
  const folder = await installProgram(program);
  const names = ['postgres', 'initdb', 'psql', 'pg_isready', 'pg_dump', 'pg_dumpall', 'pg_restore', 'vacuumdb'];
  return {
    programs: [...names.map((name) => join(folder, 'bin', name)), '/usr/bin/flock'],
    folders: ['share', 'lib/plpgsql.so', 'lib/dict_snowball.so'].map((path) => join(folder, path)),
    files: {
      '/entrypoint.sh': `#!/bin/sh -e
        if [ "$(id -u)" = 0 ]; then
          mkdir -p "$PGDATA" && chown web "$PGDATA"
          if [ "$POSTGRES_PASSWORD_FILE" ]; then cat "$POSTGRES_PASSWORD_FILE"; else echo "$POSTGRES_PASSWORD"; fi >/tmp/password
          exec start-stop-daemon -S -c web -x /bin/sh -n none -- -e /entrypoint.sh
        fi
        if [ ! -s "$PGDATA/PG_VERSION" ]; then
          initdb --username postgres --pwfile /tmp/password --auth-local trust --auth-host scram-sha-256 --locale C
          echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
          [ -z "$POSTGRES_DB" ] || echo "CREATE DATABASE $POSTGRES_DB" | postgres --single postgres
        fi
        exec postgres -c 'listen_addresses=*'`,
    },
    config: {
      Cmd: ['/entrypoint.sh'],
      Env: [`PGDATA=${dataDirectory}`],
      Volumes: { [volume]: {} },
      ExposedPorts: { '5432/tcp': {} },
      StopSignal: 'SIGINT',
    },
  };
}
