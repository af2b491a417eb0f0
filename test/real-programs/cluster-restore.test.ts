import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, shoal, shoalOutput, startClient, useTestLab } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { hasAllCases, itInFull } from '../helpers/seeds.js';

describe('a cluster of one machine that is backed up to a directory', function () {
  this.timeout(300_000);
  useProgram('restic');
  const lab = useTestLab(2);
  const node = (number: number) => lab().hosts[number - 1] as Host;
  const at = (name: string) => join(lab().layout.directory, name);
  const type = (host: Host, line: string) => shoalOutput(host, ...splitWords(line));
  const restore = () => `swarm restore --force --repository ${at('backups')} --password-file ${at('password')}`;

  /** Runs the script in the service's container, once there is one. */
  async function inside(host: Host, script: string, service = 'db'): Promise<string> {
    const container = async () => (await docker(host, 'engine', 'ps', '-qf', `name=^${service}.1`)).stdout.trim();
    await eventually(async () => (await container()) !== '', `a task of ${service}`);
    return dockerOutput(host, 'exec', await container(), 'sh', '-ec', script);
  }
  const assertRestored = async (host: Host) => assert.equal(await inside(host, 'cat /named/a /anonymous/b'), '1\n2');

  before(async () => {
    await Promise.all([loadImage(lab().hosts, 'restic/restic:0.18.1'), type(node(1), 'swarm init')]);
    writeFileSync(at('password'), 'for-restic\n');
    const mounts = '--mount source=data,target=/named --mount target=/anonymous';
    await type(node(1), `service create -d --no-resolve-image --name db ${mounts} shoal/web:1`);
    await type(node(1), `secret create password ${at('password')}`);
    await inside(node(1), 'echo 1 >/named/a; echo 2 >/anonymous/b');
    if (hasAllCases) {
      await type(node(1), 'service create -d --no-resolve-image --name wiki --mount target=/anonymous shoal/web:1');
      await inside(node(1), 'echo 3 >/anonymous/c', 'wiki');
    }
    await type(node(1), `swarm update --backup manual --backup-repository ${at('backups')} --backup-password password`);
    await type(node(1), 'swarm backup');
  });

  it('passes a test restore, and comes back with its data on another machine', async () => {
    assert.match(await type(node(1), 'volume verify --command "grep 1 /named/a" db'), /Verified/);
    await node(1).crash();
    assert.match(await type(node(2), restore()), /The restore is complete/);
    await assertRestored(node(2));
  });

  itInFull('comes back on its reinstalled machine, after a needless swarm init and an interruption', async () => {
    const host = node(1);
    await Promise.all([host.crash(), node(2).crash()]);
    const { stateDirectory, dataDirectory } = lab().layout.host(1);
    for (const path of [stateDirectory, `${dataDirectory}/volumes`, `${dataDirectory}/containers`])
      rmSync(path, { recursive: true, force: true });
    await host.start();
    await type(host, 'swarm init');
    const refusal = await shoal(host, ...splitWords(restore()));
    await type(host, /discard it first: shoal (.*)/.exec(refusal.stderr)![1]!);

    const mistyped = splitWords(`${restore()} --node node1=typo`);
    const waiting = startClient(lab(), shoalCommand('-H', `unix://${host.apiSocket}`, ...mistyped));
    const waits = async () => (await shoal(host, 'status')).stdout.includes('It waits for typo to join');
    await eventually(waits, 'the restore to wait').finally(() => waiting.stop('SIGINT'));
    assert.match(await type(host, `${restore()} --node node1=node1`), /was already restored.*is complete/s);
    await assertRestored(host);
    assert.equal(await inside(host, 'cat /anonymous/c', 'wiki'), '3');
    await type(host, 'swarm backup');
    await eventually(() => shoal(host, 'status').then(({ code, stdout }) => (code === 0 ? undefined : stdout)));
  });
});
