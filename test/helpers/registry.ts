import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Lab } from '../../src/lab/lab.js';
import { run, tryRun } from '../../src/lab/run.js';
import { sha256Hex } from '../../src/model/sha256.js';
import { eventually } from './eventually.js';
import { startClient } from './lab.js';

export const registryUser = { user: 'somebody', password: 'canary' };
/** The line for them in an htpasswd file (`htpasswd -nbB`). */
export const passwordLine = 'somebody:$2y$05$.5MQ1acZ4hb9VHhrUdct.uVdc4SjYwDWJiqbd46JVtkA3W2Eu1PzW';

/** Starts Debian's docker-registry on the lab's client, for the users of the `htpasswd` file in `folder`. Its settings are `registry.yml` there. */
export function startRegistry(lab: Lab, folder: string, address: string): { stop(): Promise<string> } {
  const config = {
    version: 0.1,
    log: { level: 'error' },
    storage: { filesystem: { rootdirectory: join(folder, 'images') } },
    http: { addr: address },
    auth: { htpasswd: { realm: 'test', path: join(folder, 'htpasswd') } },
  };
  writeFileSync(join(folder, 'registry.yml'), JSON.stringify(config)); // JSON is YAML
  const serve = 'exec docker-registry serve "$0/registry.yml" >>"$0/access.log"';
  return startClient(lab, ['sh', '-c', serve, folder]);
}

/** What the registry in `folder` was asked so far, by its own log. */
export function registryRequests(folder: string): { method: string; path: string; status: number; agent: string }[] {
  const lines = readFileSync(join(folder, 'access.log'), 'utf8').matchAll(
    /"(\w+) (\S+) HTTP\S+" (\d+) \S+ "[^"]*" "(.*)"$/gm,
  );
  return Array.from(lines, ([, method, path, status, agent]) => ({
    method: method!,
    path: path!,
    status: Number(status),
    agent: agent!,
  }));
}

/** The shared lab's engines accept it without a certificate. */
const labRegistry = '10.99.0.100:5000';

/**
 * A registry for a `describe`, and clients of the first host that are logged in to it. Call it after `useSharedLab`. With another `listenAddress`, the test
 * forwards requests there.
 */
export function useRegistry(lab: () => Lab, listenAddress = labRegistry) {
  let folder: string;
  let server: { stop(): Promise<string> } | undefined;
  const stop = () => server?.stop();
  async function start(): Promise<void> {
    server = startRegistry(lab(), folder, listenAddress);
    const [program = '', ...args] = [
      ...lab().clientPrefix(),
      'bash',
      '-c',
      `</dev/tcp/${listenAddress.replace(':', '/')}`,
    ];
    await eventually(async () => (await tryRun(program, args)).stderr || undefined);
  }
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-registry-'));
    const auth = Buffer.from(`${registryUser.user}:${registryUser.password}`).toString('base64');
    writeFileSync(join(folder, 'htpasswd'), `${passwordLine}\n`);
    writeFileSync(join(folder, 'config.json'), JSON.stringify({ auths: { [labRegistry]: { auth } } }));
    return start();
  });
  after(async () => {
    await stop();
    rmSync(folder, { recursive: true, force: true });
  });

  const loggedIn = ([program = '', ...args]: string[]) => run(program, args, { env: { DOCKER_CONFIG: folder } });
  const atDaemon = () => ['-H', `unix://${lab().hosts[0]!.apiSocket}`];
  const atEngine = (...args: string[]) => loggedIn(['docker', '-H', `unix://${lab().hosts[0]!.engineSocket}`, ...args]);
  function curl(...args: string[]): Promise<string> {
    const login = `${registryUser.user}:${registryUser.password}`;
    return loggedIn([...lab().clientPrefix(), 'curl', '-sSf', '--noproxy', '*', '--user', login, ...args]);
  }
  return {
    address: labRegistry,
    start,
    stop,
    requests: () => registryRequests(folder),
    /** A path for a file of the test. */
    at: (name: string) => join(folder, name),
    /** These return the output, and throw if the command fails. */
    shoal: (...args: string[]) => loggedIn(shoalCommand(...atDaemon(), ...args)),
    docker: (...args: string[]) => loggedIn(['docker', ...atDaemon(), ...args]),

    /** Publishes the lab's web server, changed by lines of a Dockerfile. It gets its tag only when no node has it any more. Returns its digest. */
    async publish(repository: string, tag: string, ...changes: string[]): Promise<string> {
      const staged = `${labRegistry}/${repository}:staged`;
      const container = (await atEngine('create', 'shoal/web:1')).trim();
      await atEngine('commit', ...changes.map((change) => `--change=${change}`), container, staged);
      await atEngine('push', staged);
      await Promise.all([atEngine('rm', container), atEngine('rmi', staged)]);
      const manifests = `http://${labRegistry}/v2/${repository}/manifests`;
      const types = 'application/vnd.docker.distribution.manifest.v2+json, application/vnd.oci.image.manifest.v1+json';
      const manifest = await curl('-H', `Accept: ${types}`, `${manifests}/staged`);
      const type = `Content-Type: ${JSON.parse(manifest).mediaType}`;
      await curl('-X', 'PUT', '-H', type, '--data-binary', manifest, `${manifests}/${tag}`);
      return `sha256:${sha256Hex(manifest)}`;
    },
  };
}
