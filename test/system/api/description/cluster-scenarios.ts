import assert from 'node:assert/strict';
import { createAuthority } from '../../../../src/security/certificates/authority.js';
import { describeEndpoints, keyOf } from '../../../helpers/api-description/endpoints.js';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { VolumeCluster } from '../../../helpers/reported-volumes.js';
import { issueServerCertificate } from '../../../helpers/security/simulated-external-ca.js';
import type { Scenarios } from './scenario.js';

export const clusterScenarios: Scenarios = {
  async 'the daemon and the files of the dashboard'({ use }) {
    const cluster = await new VolumeCluster().start();
    const call = use(cluster);
    await call('GET /shoal/readyz', undefined, { status: 503 });
    await cluster.addEngine();
    for (const path of ['metrics', 'healthz', 'readyz', 'ui', 'ui/', 'ui/index.html'])
      for (const method of ['GET', 'HEAD']) await call(`${method} /shoal/${path}`);
    cluster.backend.unreachablePeers = [{ nodeID: 'n2', address: '10.0.0.2' }];
    await call('GET /shoal/networks/verify');
    await call('GET /shoal/daemon');
  },

  async settings({ use }) {
    await use(await new VolumeCluster().start())('GET /shoal/settings');
  },

  async 'the names of filters'({ use }) {
    const call = use(await new VolumeCluster().start());
    for (const { route, filters } of describeEndpoints()) {
      if (filters === undefined) continue;
      const { message } = await call(`${keyOf(route)}?filters={"other":[]}`, undefined, { status: 400 });
      assert.equal(message, `Invalid filter 'other', expected one of ${filters.join(', ')}`);
    }
  },

  async 'tokens and sessions'({ use, connect }) {
    const cluster = await new VolumeCluster().start();
    const call = use(cluster);
    const { Token } = await call('POST /shoal/tokens/create', { Name: 'ci', Role: 'operate', Stack: 'shop-*' });
    await call('POST /shoal/tokens/create', { Name: 'ci', Role: 'view' }, { status: 409 });
    await call('POST /shoal/tokens/create', { Name: '\0' }, { status: 400 });
    await call('GET /shoal/tokens');
    await call('GET /shoal/tokens/ci');
    const authority = await createAuthority(Date.now());
    const { keyPEM: key, certificatePEM: cert } = await issueServerCertificate(authority, '127.0.0.1');
    const address = await cluster.server.listen({ host: '127.0.0.1', port: 0, tls: { key, cert, needsToken: true } });
    const remote = connect({ ...address, ca: authority.certificatePEM });
    const headers = { Authorization: `Bearer ${Token}` };
    await remote('GET /shoal/tokens', undefined, { status: 401 });
    await remote('GET /shoal/tokens', undefined, { headers, status: 403 });
    await remote('GET /shoal/session', undefined, { headers });
    await remote('POST /shoal/session', { token: Token });
    await remote('DELETE /shoal/session');
    await call('DELETE /shoal/tokens/ci');
  },

  async 'notification receivers'({ use }) {
    const call = use(await new VolumeCluster().start());
    const settings = { Name: 'ops', Format: 'webhook', URL: 'https://hooks.example/ops' };
    await call('POST /shoal/receivers/create?dryRun=true', settings);
    await call('POST /shoal/receivers/create', settings);
    await call('POST /shoal/receivers/ops/update', { Severity: 'error' });
    await call('POST /shoal/receivers/ops/test?dryRun=true');
    await call('GET /shoal/receivers');
    await call('GET /shoal/receivers/ops');
    await call('DELETE /shoal/receivers/ops?dryRun=true');
    await call('DELETE /shoal/receivers/ops');
  },

  async 'imports and backups of the cluster state'({ use }) {
    const call = use(await new VolumeCluster().start());
    await call('POST /shoal/import', { Services: [{ Spec: smallSpec('web') }] });
    await call('POST /shoal/import', { Passphrase: 'word' });
    const file = await call('POST /shoal/backup', { Passphrase: 'word' });
    const headers = { 'X-Shoal-Passphrase': btoa('word') };
    await call('POST /shoal/backup/check', file, { headers });
    await use(await new ApiFixture().start())('POST /shoal/restore', file, { headers });
  },

  async 'upgrade runs'({ use }) {
    const call = use(await new VolumeCluster().start());
    const run = { ToVersion: '1.0.0', State: 'running', NodeID: 'n2', Cause: '', NodesDone: 1, Nodes: 3 };
    await call('POST /shoal/upgrade/runs/one', run);
    await call('POST /shoal/upgrade/runs/two', run, { status: 409 });
    await call('GET /shoal/upgrade?run=two');
    await call('DELETE /shoal/upgrade/runs/one');
  },
};
