import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { eventually } from '../eventually.js';
import { freePort } from '../net.js';
import { useProgram } from './programs.js';

/** What the server says before the login of a host with the option `getsBanner`. */
export const banner = 'To authenticate, visit: https://login.example.com/a/1';
export const getsBanner = 'BindAddress 127.0.0.2';

/** OpenSSH's server on 127.0.0.1, as a node whose /var/run/shoal.sock is a given socket, and a laptop that has keys for it. */
export interface SSHServer {
  port: number;
  /** Of the laptop: its `ssh` knows the server, and its Docker client has an empty configuration. */
  env: Record<string, string>;
  /** Adds a name for the server to the laptop's configuration, with a key of its own. `keyOptions`: as in authorized_keys; undefined: the key is unknown. */
  addHost(name: string, keyOptions: string | undefined, ...clientOptions: string[]): Promise<void>;
  /** How often somebody has logged in. */
  logins(): number;
  /** How many of these logins have not ended. */
  openLogins(): number;
}

/** The name `node` leads to a login that has `shoal` and `docker` on its PATH. */
export function useSSHServer(apiSocket: () => string): () => SSHServer {
  const bin = join(useProgram('openssh'), 'bin');
  let folder: string;
  let sshd: ChildProcess | undefined;
  let server: SSHServer;
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-sshd-'));
    const at = (name: string) => join(folder, name);
    const newKey = async (name: string) => {
      await run(join(bin, 'ssh-keygen'), ['-q', '-t', 'ed25519', '-N', '', '-f', at(name)]);
      return readFileSync(at(`${name}.pub`), 'utf8');
    };
    const port = await freePort();
    writeFileSync(at('known_hosts'), `[127.0.0.1]:${port} ${await newKey('host')}`);
    writeFileSync(at('passwd'), `root:x:0:0::${folder}:/bin/sh\nsshd:x:65534:65534::/var/empty:/bin/false\n`);
    writeFileSync(at('shadow'), 'root:*:1::::::\n');
    const settings = [`ListenAddress 127.0.0.1:${port}`, `HostKey ${at('host')}`, `AuthorizedKeysFile ${at('keys')}`];
    settings.push('StrictModes no', 'PidFile none', 'PermitUserEnvironment yes', 'AuthenticationMethods publickey');
    writeFileSync(at('banner'), `${banner}\n`);
    settings.push('DisableForwarding yes', 'Match Address 127.0.0.2', `Banner ${at('banner')}`);
    writeFileSync(at('sshd_config'), `${settings.join('\n')}\n`);
    // ssh finds its configuration by /etc/passwd, not by HOME.
    mkdirSync(at('bin'));
    writeFileSync(at('bin/ssh'), `#!/bin/sh\nexec ${bin}/ssh -F ${at('ssh_config')} "$@"\n`, { mode: 0o755 });
    // The users and folders that sshd needs exist in its own mount namespace only.
    const start = `mount --bind passwd /etc/passwd && mount --bind shadow /etc/shadow &&
      mkdir var && mount -t tmpfs -o mode=755 none var && mkdir -p var/empty var/run var/cache &&
      mount --bind /var/cache var/cache && ln -s "$1" var/run/shoal.sock && mount --rbind var /var &&
      exec ${bin}/sshd -D -e -f ${at('sshd_config')}`;
    sshd = spawn('unshare', ['--mount', 'sh', '-c', start, 'sh', apiSocket()], { cwd: folder });
    let log = '';
    sshd.stderr!.on('data', (chunk) => {
      log += chunk;
    });
    await eventually(async () => (log.includes('Server listening') ? undefined : `sshd: ${log}`));
    const portsIn = (pattern: RegExp) => [...log.matchAll(pattern)].map(([, from]) => from);
    const accepted = () => portsIn(/Accepted publickey .*? port (\d+)/g);
    server = {
      port,
      env: { PATH: `${at('bin')}:${process.env.PATH}`, DOCKER_CONFIG: at('docker'), SHOAL_HOST: '', DOCKER_HOST: '' },
      async addHost(name, keyOptions, ...clientOptions) {
        const key = await newKey(`key-${name}`);
        if (keyOptions !== undefined) appendFileSync(at('keys'), `${keyOptions} ${key}`);
        const lines = [`Host ${name}`, ...clientOptions, 'HostName 127.0.0.1', `Port ${port}`, 'IdentitiesOnly yes'];
        lines.push(`IdentityFile ${at(`key-${name}`)}`, `UserKnownHostsFile ${at('known_hosts')}`, 'BatchMode yes');
        appendFileSync(at('ssh_config'), `${lines.join('\n')}\n`);
      },
      logins: () => accepted().length,
      openLogins() {
        const ended = portsIn(/(?:Disconnected from|closed by|reset by|Read error from).*? port (\d+)/g);
        return accepted().filter((from) => !ended.includes(from)).length;
      },
    };
    await server.addHost('node', `environment="PATH=${join(packageRoot(), 'bin')}:${process.env.PATH}"`);
  });
  after(async () => {
    if (sshd?.kill()) await once(sshd, 'exit');
    rmSync(folder, { recursive: true, force: true });
  });
  return () => server;
}
