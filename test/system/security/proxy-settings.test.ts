import assert from 'node:assert/strict';
import { daemonProxyFor } from '../../../src/daemon/outbound-proxy.js';
import { accessTo } from '../../../src/features/volume-data/backups/access.js';
import { repositoryProxy } from '../../../src/features/volume-data/restic/repository-proxy.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { clusterAllowsProxy, selectProxy } from '../../../src/model/network/proxy-settings.js';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { cli } from '../../helpers/cli.js';

describe('the proxy for an outbound request', () => {
  const environment = {
    HTTPS_PROXY: 'upper.test:1',
    https_proxy: 'lower.test:2',
    http_proxy: 'plain.test:3',
    no_proxy: 'a.test b.test',
  };
  const hostFor = (url: string) => selectProxy(new URL(url), environment)?.host;

  it('follows the variable of its scheme, in either case', () => {
    assert.deepEqual(['https://x.test', 'http://x.test', 'https://b.test'].map(hostFor), [
      'upper.test:1',
      'plain.test:3',
      undefined,
    ]);
  });

  it('is none for an address that would mean the machine of the proxy', () => {
    for (const host of ['localhost.', 'a.localhost', '127.1', '[::1]', '[::ffff:127.0.0.1]', '0.0.0.0', '[fe80::1]'])
      assert.equal(hostFor(`http://${host}`), undefined, host);
  });

  it('is refused without being quoted if its URL cannot be used', () => {
    for (const HTTPS_PROXY of [
      'socks5://ann:123@p.test',
      'ann:123/4@p.test',
      'http://ann:123#4@p.test',
      'ann:123@p.test:x',
    ])
      assert.throws(
        () => selectProxy(new URL('https://x.test'), { HTTPS_PROXY }),
        /^(?!.*(ann|123)).*daemon's HTTPS_PROXY/,
      );
  });

  it("is never used for the cluster's nodes", () => {
    const nodes = [complete('Node', { Description: { Hostname: 'Node1' }, Status: { Addr: '192.0.2.1' } })];
    const allows = (host: string) => clusterAllowsProxy(new URL(`http://${host}:8080`), nodes);
    assert.deepEqual(['x.test', 'node1', '192.0.2.1'].filter(allows), ['x.test']);
  });

  it('reaches restic with encoded credentials, and only for S3', () => {
    const of = (location: string) =>
      repositoryProxy(location, { UsesProxy: true, UsesHostNetwork: false }, { https_proxy: 'ann:5% @@p.test:1' });
    assert.equal(of('s3:x.test/bucket')?.variables.HTTPS_PROXY, 'http://ann:5%25%20%40@p.test:1');
    for (const location of ['/backups', 'sftp:x.test:/a', 's3:http://x.test/a']) assert.equal(of(location), undefined);
  });

  it('serves daemons and backups, and a backup says how to reach one on loopback', async () => {
    const api = await new ApiFixture().start();
    try {
      api.backend.initCluster();
      const shoal = async (line: string) =>
        assert.equal((await cli({ host: `unix://${api.socket}` }, line.split(' '))).code, 0);
      const [Location, variables] = ['s3:x.test/bucket', { HTTPS_PROXY: 'localhost:1' }];
      const view = () => api.backend.manager()!.view;
      const ofBackup = () =>
        repositoryProxy(Location, accessTo(view(), complete('BackupRepository', { Location }))!, variables);
      const ofDaemon = () => daemonProxyFor(new URL('https://x.test'), view(), variables);
      const advice = 'swarm update --volume-backup-network host';
      assert.throws(ofBackup, new RegExp(`"shoal ${advice}"`));
      await shoal(advice);
      assert.ok(ofBackup() && ofDaemon());
    } finally {
      await api.stop();
    }
  });
});
