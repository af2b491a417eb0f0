import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Lab } from '../../../src/lab/lab.js';
import { run } from '../../../src/lab/run.js';
import { createAuthority, createServerCertificate } from '../../../src/security/certificates/authority.js';
import { eventually } from '../eventually.js';
import { shoalOutput } from '../lab.js';
import { useProgram } from '../real-programs/programs.js';
import { type TreeChanges, WorkTree } from './work-tree.js';

/** That of the lab's client. The certificate must exist before the lab does, whose daemons are to trust it. */
const address = '10.99.0.100';

/** The real Gitea on the lab's client, with HTTPS and SSH. Call it before `useTestLab`, and `start` afterwards. */
export function useGitea(lab: () => Lab): Gitea {
  const gitea = new Gitea(lab, join(useProgram('gitea'), 'bin/gitea'));
  before(() => gitea.prepare());
  after(() => gitea.remove());
  return gitea;
}

export class Gitea {
  token = '';
  #directory = '';
  #server: ChildProcess | undefined;
  /** The next file in this process may need them to reach a registry. */
  readonly #machineRoots = process.env.NODE_EXTRA_CA_CERTS;

  constructor(
    private readonly lab: () => Lab,
    private readonly program: string,
  ) {}

  at(name: string): string {
    return join(this.#directory, name);
  }

  async prepare(): Promise<void> {
    this.#directory = mkdtempSync(join(tmpdir(), 'shoal-gitea-'));
    const authority = await createAuthority(Date.now());
    const issued = await createServerCertificate(authority, [address], { now_ms: Date.now(), expiry_ms: 86_400_000 });
    const settings = `I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
      RUN_USER = root
      WORK_PATH = ${this.#directory}
      [server]
      PROTOCOL = https
      DOMAIN = ${address}
      HTTP_ADDR = ${address}
      CERT_FILE = ${this.at('tls.crt')}
      KEY_FILE = ${this.at('tls.key')}
      START_SSH_SERVER = true
      BUILTIN_SSH_SERVER_USER = git
      SSH_PORT = 2222
      SSH_SERVER_HOST_KEYS = ${this.at('host-key')}
      OFFLINE_MODE = true
      [database]
      DB_TYPE = sqlite3
      [security]
      INSTALL_LOCK = true
      [webhook]
      ALLOWED_HOST_LIST = private
      [cron.update_checker]
      ENABLED = false
      [log]
      LEVEL = Error`;
    const files = { 'ca.crt': authority.certificatePEM, 'tls.crt': issued.certificatePEM, 'tls.key': issued.keyPEM };
    for (const [name, text] of Object.entries({ ...files, 'app.ini': settings.replace(/^ +/gm, '') }))
      writeFileSync(this.at(name), text);
    process.env.NODE_EXTRA_CA_CERTS = this.at('ca.crt');
  }

  async start(): Promise<void> {
    const [env, config] = [{ HOME: this.#directory, USER: 'root' }, ['--config', this.at('app.ini')]];
    if (this.token === '') {
      await run(this.program, ['migrate', ...config], { env });
      const user =
        'admin user create --username team --email team@example.com --random-password --must-change-password=false --access-token';
      this.token = /\b[\da-f]{40}\b/.exec(await run(this.program, [...user.split(' '), ...config], { env }))![0];
    }
    const [program = '', ...args] = [...this.lab().clientPrefix(), this.program, 'web', ...config];
    this.#server = spawn(program, args, { env: { ...process.env, ...env }, stdio: 'ignore' });
    await eventually(() => this.call('GET', '/version').then(() => undefined));
  }

  async stop(): Promise<void> {
    if (this.#server?.kill('SIGKILL')) await once(this.#server, 'exit');
  }

  async remove(): Promise<void> {
    if (this.#machineRoots === undefined) delete process.env.NODE_EXTRA_CA_CERTS;
    else process.env.NODE_EXTRA_CA_CERTS = this.#machineRoots;
    await this.stop();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  /** Runs a command where the server is. */
  onClient(...command: string[]): Promise<string> {
    const [program = '', ...args] = [...this.lab().clientPrefix(), ...command];
    return run(program, args, { env: { GIT_SSL_CAINFO: this.at('ca.crt'), no_proxy: '*' } });
  }

  call(method: string, path: string, body = {}): Promise<string> {
    const headers = [`Authorization: token ${this.token}`, 'Content-Type: application/json'].flatMap((one) => [
      '-H',
      one,
    ]);
    const request = ['-X', method, '--data', JSON.stringify(body), `https://${address}:3000/api/v1${path}`];
    return this.onClient('curl', '-sS', '--fail-with-body', '--cacert', this.at('ca.crt'), ...headers, ...request);
  }

  /** A private one. */
  async createRepository(name: string) {
    await this.call('POST', '/user/repos', { name, private: true });
    const tree = new WorkTree(this.at(`clones/${name}`));
    const https = `https://${address}:3000/team/${name}.git`;
    return {
      https,
      ssh: `ssh://git@${address}:2222/team/${name}.git`,
      /** Resolves with the commit. */
      push: async (changes: TreeChanges, message?: string) => {
        const commit = tree.commit(changes, message);
        await this.onClient(
          'git',
          '-C',
          tree.directory,
          'push',
          '--quiet',
          https.replace('//', `//team:${this.token}@`),
          'main',
        );
        return commit;
      },
      addDeployKey: (key: string) =>
        this.call('POST', `/repos/team/${name}/keys`, { title: key.slice(-20), key, read_only: true }),
      /** With the secret and the path that Shoal prints. The lab's client knows no hostnames. */
      addWebhook: async (stack: string, host = this.lab().hosts[0]!) => {
        const shown = await shoalOutput(this.lab().hosts[0]!, 'git', 'inspect', stack);
        const [, path, secret] =
          /Webhook URL: +https:\/\/[^/]+(\S+)\nWebhook secret: +(\S+)/.exec(shown) ?? assert.fail(shown);
        const config = { url: `http://${host.address}${path}`, content_type: 'json', secret };
        await this.call('POST', `/repos/team/${name}/hooks`, { type: 'gitea', active: true, events: ['push'], config });
      },
    };
  }
}

export type GiteaRepository = Awaited<ReturnType<Gitea['createRepository']>>;
