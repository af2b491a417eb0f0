import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Lab } from '../../../src/lab/lab.js';
import { type CommandOutput, run, tryRun } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { shoalOutput } from '../lab.js';
import { freePort } from '../net.js';
import { useSSHServer } from './ssh-server.js';

export const tokenPort = 8443;
/** The `daemonFlags` of a lab whose managers accept access tokens. */
export const tokenListenerFlags = ['--dashboard-addr', `0.0.0.0:${tokenPort}`];

/** A user's machine that is set up for one way to reach the cluster. */
export interface RemoteClient {
  /** To be added to the environment; `shoal` is on its PATH. */
  env: Record<string, string>;
  shoal(...args: string[]): Promise<CommandOutput>;
  /** Runs a script in bash, with `pipefail`. */
  sh(script: string): Promise<CommandOutput>;
  spawn(...args: string[]): ChildProcessWithoutNullStreams;
}

export function clientWith(variables: Record<string, string>): RemoteClient {
  const env = { ...variables, PATH: `${join(packageRoot(), 'bin')}:${variables.PATH ?? process.env.PATH}` };
  return {
    env,
    shoal: (...args) => tryRun('shoal', args, { env }),
    sh: (script) => tryRun('bash', ['--norc', '-o', 'pipefail', '-c', script], { env }),
    spawn: (...args) => spawn('shoal', args, { env: { ...process.env, ...env } }),
  };
}

/** Runs `program` with an access token in the lab's client namespace, against the first host. Rejects if the command fails. */
export function tokenClient(lab: Lab, caFile: string, token: string, program = join(packageRoot(), 'bin/shoal')) {
  const remote = ['--tlsverify', '--tlscacert', caFile, '-H', `tcp://${lab.hosts[0]!.address}:${tokenPort}`];
  const [first, ...prefix] = [...lab.clientPrefix(), program, ...remote];
  return (...args: string[]) => run(first!, [...prefix, ...args], { env: { SHOAL_TOKEN: token } });
}

const relayProgram = `const [from, to] = JSON.parse(process.argv[1]);
net.createServer({ allowHalfOpen: true }, (near) => {
  const far = net.connect({ ...to, allowHalfOpen: true });
  for (const [a, b] of [[near, far], [far, near]]) a.on('error', () => b.destroy()).pipe(b);
}).listen(from, () => console.log('listening'));
process.stdin.resume().on('end', process.exit);`;

/** Clients of the lab's first host. They run in the test's network namespace, from which two relays lead to the port for tokens. */
export function useRemoteClients(lab: () => Lab) {
  const manager = () => lab().hosts[0]!;
  const sshd = useSSHServer(() => manager().apiSocket);
  const relays: ChildProcess[] = [];
  let directory: string;
  let port: number;
  const startRelay = (prefix: string[], from: object, to: object) => {
    const [program, ...args] = [...prefix, process.execPath, '-e', relayProgram, JSON.stringify([from, to])];
    const relay = spawn(program!, args);
    relays.push(relay);
    return once(relay.stdout, 'data');
  };
  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-clients-'));
    port = await freePort();
    const path = join(directory, 'relay.sock');
    await startRelay(lab().clientPrefix(), { path }, { host: manager().address, port: tokenPort });
    await startRelay([], { host: '127.0.0.1', port }, { path });
  });
  after(() => {
    for (const relay of relays) relay.kill();
    if (directory) rmSync(directory, { recursive: true });
  });
  return {
    socket: () => clientWith({ SHOAL_HOST: `unix://${manager().apiSocket}` }),
    ssh: () => clientWith({ ...sshd().env, SHOAL_HOST: 'ssh://node' }),
    /** `flags`: of `token create`. */
    async token(name: string, ...flags: string[]): Promise<RemoteClient> {
      writeFileSync(join(directory, 'ca.pem'), await shoalOutput(manager(), 'swarm', 'ca'));
      const SHOAL_TOKEN = (await shoalOutput(manager(), 'token', 'create', ...flags, name)).trim();
      return clientWith({
        SHOAL_HOST: `tcp://127.0.0.1:${port}`,
        SHOAL_TOKEN,
        DOCKER_TLS_VERIFY: '1',
        DOCKER_CERT_PATH: directory,
      });
    },
  };
}
