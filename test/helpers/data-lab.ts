import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import type { Problem } from '../../src/model/status/report.js';
import { protectionLabel } from '../../src/model/volume/copies.js';
import { eventually } from './eventually.js';
import { api, docker, shoalOutput } from './lab.js';

// For tests of what happens to the volume `data` of the service `db` on real engines.

/** The lines that the command prints. */
export async function onEngine(host: Host, ...args: string[]): Promise<string[]> {
  const { code, stdout, stderr } = await docker(host, 'engine', ...args);
  assert.equal(code, 0, stderr);
  return stdout.split('\n').filter(Boolean);
}

export async function createDatabase(manager: Host, home: Host, ...more: string[]): Promise<void> {
  const constraint = `node.hostname==${home.name}`;
  const flags = [
    '--name=db',
    '--no-resolve-image',
    '--update-monitor=1s',
    '--mount=source=data,target=/data',
    `--constraint=${constraint}`,
  ];
  await shoalOutput(manager, 'service', 'create', ...flags, ...more, 'shoal/web:1');
  await shoalOutput(manager, 'service', 'update', `--constraint-rm=${constraint}`, 'db');
}

/** Waits until the task runs on the host. */
export async function inDatabase(host: Host, script: string): Promise<string> {
  const find = async () => (await onEngine(host, 'ps', '--quiet', '--filter=name=^db', '--filter=status=running'))[0];
  await eventually(async () => (await find()) !== undefined, `db runs on ${host.name}`, 90_000);
  return (await onEngine(host, 'exec', (await find())!, 'sh', '-c', script)).join('\n');
}

export async function addStandby(manager: Host): Promise<void> {
  await shoalOutput(manager, 'service', 'update', '--volume-copies=1', 'db');
  await eventually(
    async () => /Standby.* old/.test(await shoalOutput(manager, 'volume', 'ls', '--no-size')),
    'a standby',
    90_000,
  );
}

export const protectionOn = (host: Host, ...filters: string[]) =>
  onEngine(host, 'ps', '--quiet', `--filter=label=${protectionLabel}`, ...filters);

/** Deletes a protected volume behind Shoal's back, with the containers that mount it. */
export async function destroyVolume(host: Host, name: string): Promise<void> {
  await eventually(async () => {
    await docker(host, 'engine', 'rm', '--force', ...(await onEngine(host, 'ps', '-aq', `--filter=volume=${name}`)));
    return (await docker(host, 'engine', 'volume', 'rm', name)).stderr || undefined;
  });
}

export async function problemsOf(manager: Host, code: string): Promise<Problem[]> {
  const { body } = await api<{ Problems: Problem[] }>(manager, 'GET', '/shoal/status');
  return body.Problems.filter(({ Code }) => Code === code);
}

export async function awaitProblem(manager: Host, code: string): Promise<Problem> {
  await eventually(async () => (await problemsOf(manager, code)).length > 0, `status reports ${code}`, 90_000);
  return (await problemsOf(manager, code))[0]!;
}
