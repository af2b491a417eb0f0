import assert from 'node:assert/strict';
import { nodeState, silentNode } from '../../../../src/manager/dispatcher/reports/node-state.js';
import { machineShutdown } from '../../../../src/model/node/restart-window.js';
import type { Problem } from '../../../../src/model/status/report.js';
import { smallSpec } from '../../../helpers/api-fixture.js';
import { BackupCluster } from '../../../helpers/backup-cluster.js';
import { mounting } from '../../../helpers/reported-volumes.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

describe('the single points of failure', () => {
  let api: BackupCluster;
  beforeEach(async () => {
    api = await new BackupCluster().start();
  });
  afterEach(() => api.stop());

  const all = async (token = {}): Promise<Problem[]> =>
    (await api.call('GET', '/shoal/status?singlePointsOfFailure=true', undefined, token)).body.SinglePointsOfFailure;
  const find = async (code: string, service?: string) =>
    (await all()).find(({ Code, Facts }) => Code === code && Facts.service === service);
  async function follow(code: string): Promise<string> {
    const { code: exit, out, err } = await api.shoal(argumentsIn((await find(code))!.Command).join(' '));
    assert.equal(exit, 0, err);
    return out;
  }
  async function run(spec: { Name: string }, ...nodes: string[]): Promise<void> {
    const { status, text } = await api.deploy(spec);
    assert.equal(status, 201, text);
    for (const [at, node] of nodes.entries()) api.addTask(spec.Name, node, at + 1);
  }
  const routed = smallSpec('web', { Labels: { 'shoal.http.host': 'web.example.com', 'shoal.http.port': '80' } });

  it('are shown only on request, also as JSON, and leave the exit code as it is', async () => {
    const [plain, asked] = [await api.shoal('status'), await api.shoal('status --single-points-of-failure')];
    assert.doesNotMatch(plain.out + (await api.shoal('status --format json')).out, /single.?point/i);
    assert.match(asked.out, /^single point of failure: node1 is the only manager$/m);
    assert.deepEqual([plain.code, asked.code], [0, 0]);
    const { out } = await api.shoal('status --single-points-of-failure --format json');
    assert.deepEqual(JSON.parse(out).SinglePointsOfFailure, await all());
  });

  it('include the only manager until the suggested workers are promoted, and a quorum without a spare', async () => {
    await follow('single-manager');
    assert.equal(await find('single-manager'), undefined);
    for (const Status of [silentNode, nodeState(machineShutdown)]) {
      api.observeNode('node3', { Status });
      assert.match((await find('single-manager'))!.Message, /^The quorum needs each of the managers node1\b.*node2$/);
    }
  });

  it('suggest new nodes, and not a second manager, where only one worker is left', async () => {
    api.observeNode('node3', { Status: silentNode });
    assert.match(await follow('single-manager'), /swarm join --token/);
  });

  it('include the only HTTP proxy of a cluster with routes, until the suggested node is one too', async () => {
    assert.equal(await find('single-http-proxy'), undefined);
    await run(routed);
    await follow('single-http-proxy');
    assert.equal(await find('single-http-proxy'), undefined);
  });

  it('include services that run on one node, and suggest no second replica of one with data or a lease', async () => {
    const Mode = { Replicated: { Replicas: 2 } };
    await run(smallSpec('spread', { Mode }), 'node2', 'node3');
    await run(smallSpec('packed', { Mode }), 'node3', 'node3');
    await run(smallSpec('job', { Mode: { ReplicatedJob: {} } }), 'node2');
    await run(smallSpec('leased', { Labels: { 'shoal.at-most-one': 'true' } }), 'node2');
    assert.deepEqual(
      (await all()).filter(({ Code }) => Code === 'single-replica').map(({ Message, Command }) => Message + Command),
      [
        'shop_db runs one replica, on node2',
        'packed runs all 2 replicas on node3',
        'leased runs one replica, on node2',
      ],
    );
  });

  it('include a volume until its first backup has succeeded', async () => {
    await api.label();
    assert.equal((await find('volume-unprotected', 'shop_db'))?.Details, 'shop_data on node2');
    api.leadAtNextTime();
    api.reportBackup();
    assert.equal(await find('volume-unprotected', 'shop_db'), undefined);
  });

  it('include a volume until its standby copy is complete', async () => {
    const copy = {
      ID: 'copy',
      Purpose: 'standby' as const,
      SourceNodeID: 'n2',
      NodeID: 'n3',
      Volumes: [{ Name: 'shop_data' }],
    };
    api.commit({ Action: 'create', VolumeCopy: copy });
    assert.ok(await find('volume-unprotected', 'shop_db'));
    api.commit({ Action: 'update', VolumeCopy: { ...copy, StateAt: new Date().toISOString() } });
    assert.equal(await find('volume-unprotected', 'shop_db'), undefined);
  });

  it('include writable host directories, but no read-only mounts and no shared storage', async () => {
    api.addVolume('node2', 'nfs', { Options: { type: 'nfs', o: 'addr=192.0.2.1', device: ':/data' } });
    await run(mounting('shared', '', { Source: 'nfs' }), 'node2');
    await run(mounting('reader', '', { Type: 'bind', Source: '/srv/pages', ReadOnly: true }), 'node2');
    await run(mounting('writer', '', { Type: 'bind', Source: '/srv/files' }), 'node2');
    assert.deepEqual(
      (await all()).flatMap(({ Facts }) => Facts.volumes ?? []),
      ['shop_data', '/srv/files'],
    );
    assert.equal((await find('single-replica', 'reader'))!.Command, '', 'other nodes may lack its files');
  });

  it('are, for a token limited to stacks, those of its stacks and of the cluster, without commands for admins', async () => {
    await run(routed, 'node2');
    await api.addService('blog_db', 'blog', 'blog_data');
    const shown = await all(await api.tokenOf('shop', 'view', 'shop'));
    assert.deepEqual(
      shown.map(({ Code, Facts, Command }) => `${Code} ${Facts.service ?? Command}`),
      ['single-manager ', 'single-replica shop_db', 'volume-unprotected shop_db'],
    );
  });
});
