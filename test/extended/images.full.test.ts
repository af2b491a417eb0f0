import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { nodesReady } from '../helpers/service.js';

const atEngine = async (host: Host, ...args: string[]): Promise<string> => {
  const { code, stdout, stderr } = await docker(host, 'engine', ...args);
  assert.equal(code, 0, stderr);
  return stdout.trim();
};

describe('images that the cluster brought', function () {
  this.timeout(170_000);
  const lab = useTestLab(2, { daemonFlags: ['--image-retention=2s'] });
  const hosts = () => lab().hosts as [Host, Host];
  const folder = mkdtempSync(join(tmpdir(), 'shoal-images-'));
  after(() => rmSync(folder, { recursive: true, force: true }));

  /** Deploys a build that differs from the others. */
  const deploy = async (version: string) => {
    mkdirSync(join(folder, 'web'), { recursive: true });
    writeFileSync(join(folder, 'web', 'Dockerfile'), `FROM shoal/web:1\nENV VERSION=${version}\n`);
    const file = join(folder, 'compose.yml');
    const updates =
      'update_config: {parallelism: 2, monitor: 100ms}, rollback_config: {parallelism: 2, monitor: 100ms}';
    writeFileSync(file, `services: {web: {build: ./web, deploy: {replicas: 2, ${updates}}}}`);
    const { code, stderr } = await shoal(hosts()[0], 'stack', 'deploy', '-c', file, 'shop');
    assert.equal(code, 0, stderr);
  };
  /** The versions of the service that a node has, by the names that the cluster gives. */
  const versionsOn = async (host: Host) => {
    const names = (await atEngine(host, 'image', 'ls', '--format', '{{.Repository}}:{{.Tag}}', 'shop-web')).split('\n');
    const versions = names
      .filter((name) => name.includes(':shoal-'))
      .map(async (name) => {
        const variables = await atEngine(host, 'image', 'inspect', '-f', '{{join .Config.Env " "}}', name);
        return /VERSION=(\w+)/.exec(variables)?.[1] ?? '';
      });
    return (await Promise.all(versions)).sort();
  };
  const haveVersions = (onBuilder: string[], onOther = onBuilder) =>
    eventually(async () => {
      const found = await Promise.all(hosts().map(versionsOn));
      return found.join(';') === [onBuilder, onOther].join(';') ? undefined : JSON.stringify(found);
    });

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(hosts()[0], 2);
    // Engines keep an image as long as an ended container has it.
    await dockerOutput(hosts()[0], 'swarm', 'update', '--task-history-limit', '0');
  });

  it('are on a node before the task that they replace is stopped', async () => {
    const [, other] = hosts();
    await deploy('one');
    const old = await atEngine(
      other,
      'ps',
      '-q',
      '--no-trunc',
      '--filter',
      'label=com.docker.swarm.service.name=shop_web',
    );
    await deploy('two');
    const format = '{{.TimeNano}} {{.Type}} {{.Action}} {{.Actor.ID}}';
    const until = (await atEngine(other, 'info', '-f', '{{.SystemTime}}')).trim();
    const events = (await atEngine(other, 'events', '--since', '10m', '--until', until, '--format', format)).split(
      '\n',
    );
    const [loaded] = events.filter((line) => / image (load|tag) /.test(line)).slice(-1);
    const stopped = events.find((line) => line.includes(` container kill ${old}`));
    assert.ok(loaded !== undefined && stopped !== undefined, events.join('\n'));
    assert.ok(BigInt(loaded.split(' ')[0]!) < BigInt(stopped.split(' ')[0]!), events.join('\n'));
  });

  it('are removed once neither the service nor a rollback needs them', async () => {
    await haveVersions(['one', 'two']);
    await deploy('three');
    await haveVersions(['one', 'three', 'two']);
    // To and fro between the last two, until the first has left the stack's history.
    for (let left = 8; left > 0; left--) {
      await shoalOutput(hosts()[0], 'stack', 'rollback', ...(left > 1 ? ['--detach'] : []), 'shop');
    }
    await haveVersions(['three', 'two']);
    const rolledBack = await shoal(hosts()[0], 'service', 'rollback', 'shop_web');
    assert.equal(rolledBack.code, 0, rolledBack.stderr);
    await haveVersions(['three', 'two']);
    assert.equal((await shoal(hosts()[0], 'stack', 'rm', 'shop')).code, 0);
    assert.equal((await shoal(hosts()[0], 'trash', 'empty')).code, 0);
    // The last build stays until the next one takes its name.
    await haveVersions(['three'], []);
    const last = await atEngine(hosts()[0], 'image', 'ls', '-q', 'shop-web:latest');
    await deploy('four');
    await haveVersions(['four']);
    await eventually(async () => !(await atEngine(hosts()[0], 'image', 'ls', '-aq')).includes(last), 'its removal');
  });
});
