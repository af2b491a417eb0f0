import { execFile } from 'node:child_process';
import { request } from 'node:http';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { Lab, type LabOptions } from '../../src/lab/lab.js';
import { tryRun } from '../../src/lab/run.js';

let labs = 0;

export const relaxedTimeout_s = 3;
let isRelaxed = false;

/**
 * Chooses the timeouts of the daemons and clusters that a test file starts. Those in test/failure-detection/ have the product's, and the machine
 * to themselves. The others share it, and get three times as long, so that a stalled daemon causes no election and is not marked as down.
 */
export function chooseTimeouts(hook: Mocha.Context): void {
  isRelaxed = !hook.test?.file?.includes('/test/failure-detection/');
  process.env.SHOAL_ELECTION_TIMEOUT = isRelaxed ? `${relaxedTimeout_s}s` : '';
}

/** What a test that runs `swarm init` by itself adds, outside test/failure-detection/. */
export const relaxedHeartbeat = `--dispatcher-heartbeat=${relaxedTimeout_s}s`;

/**
 * Creates a test cluster before the tests of a `describe` and removes it after them. Starts daemons unless
 * `daemonFlags` is undefined.
 */
export function useTestLab(hosts: number, options: Partial<LabOptions> = {}): () => Lab {
  let lab: Lab | undefined;
  before(async function () {
    this.timeout(180_000);
    chooseTimeouts(this);
    labs += 1;
    // unique among test processes: the process ID in base 36 and a counter
    const name = `t${process.pid.toString(36)}${labs.toString(36)}`;
    lab = await Lab.up({ name, hosts, sharedEngine: undefined, engineFlags: [], daemonFlags: [], ...options });
  });
  after(async function () {
    this.timeout(600_000); // a busy disk deletes 400 files a second, and a Debian image has tens of thousands
    await lab?.down();
  });
  return () => {
    if (lab === undefined) throw new Error('the test cluster does not exist before the first test');
    return lab;
  };
}

/** Runs `shoal` against a host's daemon. */
export function shoal(host: Host, ...args: string[]) {
  const [program, ...rest] = shoalCommand('-H', `unix://${host.apiSocket}`, ...args) as [string, ...string[]];
  return tryRun(program, rest);
}

/** Runs `docker` against the host's engine or, with `cluster`, its Shoal daemon. */
export function docker(host: Host, at: 'engine' | 'cluster', ...args: string[]) {
  return tryRun('docker', ['-H', `unix://${at === 'engine' ? host.engineSocket : host.apiSocket}`, ...args]);
}

/** Runs `docker` against a host's daemon and returns its output. Throws its error output when it fails. */
export async function dockerOutput(host: Host, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await docker(host, 'cluster', ...args);
  if (code !== 0) throw new Error(`docker ${args.join(' ')}: ${stderr}`);
  return stdout.trim();
}

/** Sends a request to a daemon's API. */
export function api<T = unknown>(
  host: Pick<Host, 'apiSocket'>,
  method: string,
  path: string,
  body?: unknown,
): Promise<{ status: number; body: T }> {
  return new Promise((resolve, reject) => {
    const call = request(
      { socketPath: host.apiSocket, method, path, headers: { 'content-type': 'application/json' } },
      (response) => {
        let text = '';
        response.setEncoding('utf8');
        response.on('data', (chunk: string) => {
          text += chunk;
        });
        response.on('error', reject);
        response.on('end', () => {
          const parsed = text === '' ? undefined : JSON.parse(text);
          resolve({ status: response.statusCode ?? 0, body: parsed as T });
        });
      },
    );
    call.on('error', reject);
    call.end(body === undefined ? undefined : JSON.stringify(body));
  });
}

/** Joins the hosts to one cluster. The first `managers` hosts become managers, the others workers. */
export async function formCluster({ hosts }: Pick<Lab, 'hosts'>, managers: number): Promise<void> {
  const [first, ...others] = hosts as [Host, ...Host[]];
  const must = async <T>(host: Host, method: string, path: string, body?: object): Promise<T> => {
    const answer = await api<T & { message?: string }>(host, method, path, body);
    if (answer.status !== 200) throw new Error(`${host.name}: ${method} ${path}: ${answer.body?.message}`);
    return answer.body;
  };
  const ListenAddr = '0.0.0.0:2377';
  // Most tests look at where tasks are after a node is back, so those stay unless a test asks for more.
  const Spec = {
    Labels: { 'shoal.rebalance': 'off' },
    ...(isRelaxed && { Dispatcher: { HeartbeatPeriod: relaxedTimeout_s * 1e9 } }),
  };
  await must(first, 'POST', '/swarm/init', { ListenAddr, Spec });
  const { JoinTokens } = await must<{ JoinTokens: { Manager: string; Worker: string } }>(first, 'GET', '/swarm');
  const join = (host: Host, JoinToken: string) =>
    must(host, 'POST', '/swarm/join', { ListenAddr, RemoteAddrs: [`${first.address}:2377`], JoinToken });
  for (const host of others.slice(0, managers - 1)) await join(host, JoinTokens.Manager);
  await Promise.all(others.slice(managers - 1).map((host) => join(host, JoinTokens.Worker)));
}

/** Where a node's kernel is not as the state says; undefined when it is. Loops ask the API: each `shoal network verify` is a process more. */
export async function networkDifferences(host: Host): Promise<string | undefined> {
  const { status, body } = await api<{ Differences: string[] }>(host, 'GET', '/shoal/networks/verify');
  if (status !== 200) return `${host.name}: ${status} ${JSON.stringify(body)}`;
  return body.Differences.length === 0 ? undefined : `${host.name}: ${body.Differences.join('; ')}`;
}

/** GET http://address:port/ from the external client; undefined without a response. By curl, which takes a sixth of what Node.js takes to start. */
export async function getFromClient(
  lab: Pick<Lab, 'clientPrefix'>,
  address: string,
  port: number,
): Promise<string | undefined> {
  const curl = ['curl', '--silent', '--fail', '--noproxy', '*', '--max-time', '5', `http://${address}:${port}/`];
  const [program = '', ...args] = [...lab.clientPrefix(), ...curl];
  const output = await tryRun(program, args);
  return output.code === 0 ? output.stdout.trim() : undefined;
}

/**
 * Runs a program in the background on the external client. `started` resolves at its first output, or when it ends. `stop` ends it and returns its
 * output.
 */
export function startClient(
  lab: Pick<Lab, 'clientPrefix'>,
  command: readonly string[],
): { started: Promise<unknown>; stop(by?: 'SIGINT'): Promise<string> } {
  const [program = '', ...args] = [...lab.clientPrefix(), ...command];
  let finished: (text: string) => void;
  const output = new Promise<string>((resolve) => {
    finished = resolve;
  });
  const child = execFile(program, args, { maxBuffer: 64 * 1024 * 1024 }, (_error, stdout, stderr) =>
    finished(stdout + stderr),
  );
  return {
    started: Promise.race([output, new Promise((resolve) => child.stdout?.once('data', resolve))]),
    stop(by) {
      child.kill(by ?? 'SIGTERM');
      return output;
    },
  };
}

/** What a `shoal` command prints; throws if it fails. */
export async function shoalOutput(host: Host, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await shoal(host, ...args);
  if (code !== 0) throw new Error(`shoal ${args.join(' ')}: ${stderr}`);
  return stdout;
}
