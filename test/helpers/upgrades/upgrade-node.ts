import assert from 'node:assert/strict';
import type { Host } from '../../../src/lab/hosts/host.js';
import { daemonVersion } from '../../../src/lab/http.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { shoalVersion } from '../../../src/model/version.js';
import { api } from '../lab.js';

interface SwarmInfo {
  LocalNodeState: string;
  ControlAvailable: boolean;
  Error: string;
  /** Of newer managers. */
  FeatureLevel?: { Level: number; HeldBackBy: string[] };
}

export async function swarmOf(host: Host): Promise<SwarmInfo> {
  return (await api<{ Swarm: SwarmInfo }>(host, 'GET', '/info')).body.Swarm;
}

/** Installs this build on the host, and runs `shoal upgrade` there. */
export async function upgrade(host: Host): Promise<void> {
  await host.install(packageRoot());
  const { code, stderr } = await host.exec(['shoal', 'upgrade', '--quiet']);
  assert.equal(code, 0, `${host.name}: ${stderr}`);
  assert.equal(await daemonVersion(host.apiSocket), shoalVersion());
}
