import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { httpKeysOf, servedCertificates } from '../../../../../src/features/https/certificates/served.js';
import { createBackup } from '../../../../../src/manager/backup/create-backup.js';
import { openBackup, replaceManagers } from '../../../../../src/manager/backup/open-backup.js';
import { newKey } from '../../../../../src/model/certificates/pem.js';
import { encode } from '../../../../../src/model/encoding/codec.js';
import { nodeDisk } from '../../../../../src/raft/log/node-disk.js';
import { RaftStorage } from '../../../../../src/raft/log/storage.js';
import { smallSpec } from '../../../../helpers/api-fixture.js';
import { eventually } from '../../../../helpers/eventually.js';
import { buyCertificate, rootPEM, shakeHands } from '../../../../helpers/https/bought-certificates.js';
import { ordered, RouteCluster } from '../../../../helpers/https/route-cluster.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';

describe('the keys of HTTPS', () => {
  let api: RouteCluster;
  const hangUp = new AbortController();
  const streamed: Record<string, string> = { '/events': '', '/shoal/live': '' };
  /** The private part of each key, as an answer could have it. */
  let secrets: string[];

  before(async () => {
    api = await new RouteCluster().start();
    (await api.addEngine()).handle = ({ url }, response) =>
      url?.includes('/events') ? response.flushHeaders() : response.end('{}');
    for (const path of Object.keys(streamed)) {
      void (async () => {
        for await (const text of api.stream(path === '/events' ? `${path}?since=0` : path, hangUp.signal))
          streamed[path] += text;
      })().catch((error) => assert.ok(hangUp.signal.aborted, error));
    }
    await eventually(() => streamed['/shoal/live'] !== '', 'the dashboard is fed');
    const own = await buyCertificate(['blog.test']);
    await api.addSecret('tls', own.file);
    await api.route('blog', 'blog.test', { certificate: 'secret:tls' });
    await api.route('shop', 'shop.test');
    await api.route('api', 'api.test', { certificate: 'acme' });
    api.lead();
    const [KeyPEM, orderKey, accountKey] = [newKey(), newKey(), newKey()];
    api.storeOrdered('api.test', { ...ordered(5), KeyPEM, Order: { KeyPEM: orderKey }, Err: 'refused' });
    const keys = { ...httpKeysOf(api.view)!, Accounts: [{ KeyPEM: accountKey }] };
    api.backend.commit({ Operations: [{ Action: 'update', ID: keys.ID, HttpKeys: keys }] });
    const pems = [orderKey, accountKey, keys.AuthorityKeyPEM, ...servedCertificates(api.view).map((one) => one.KeyPEM)];
    secrets = [
      ...pems.map((pem) => pem.split('\n')[2]!.slice(0, 24)),
      Buffer.from(own.file).toString('base64').slice(120, 150),
      ...[keys.TicketKey, keys.ForwardingKey].flatMap((key) => {
        const start = Buffer.from(key).subarray(0, 12);
        return [start.toString('base64'), start.toString('hex'), start.join()];
      }),
      'PRIVATE KEY',
    ];
  });
  after(async () => {
    hangUp.abort();
    await api.stop();
  });

  const assertHidden = (text: string, where: string) =>
    assert.deepEqual(
      secrets.filter((secret) => text.includes(secret)),
      [],
      where,
    );

  it('are in no answer, not even for an admin', async () => {
    const paths = ['http-routes', 'certificates', 'certificate-authority', 'status'].map((path) => `/shoal/${path}`);
    for (const path of [...paths, '/swarm', '/info', '/services', '/secrets', '/secrets/tls', '/nodes']) {
      const { status, text } = await api.call('GET', path);
      assert.equal(status, 200, path);
      assertHidden(text, path);
    }
  });

  it('are not shown, and not made, by a dry run', async () => {
    const { index } = api.view;
    for (const name of ['shop', 'new']) {
      const Labels = { 'shoal.http.host': `${name}.internal`, 'shoal.http.port': '80' };
      const { status, text } = await api.deploy(smallSpec(name, { Labels }), {}, 'dryRun=true');
      assert.equal(status, 200, text);
      assertHidden(text, name);
    }
    assert.equal(api.view.index, index);
  });

  it("are not in events, the dashboard's feed or the log", async () => {
    assert.equal((await api.call('POST', '/shoal/certificates/api.test/renew')).status, 200);
    await api.deploy(smallSpec('the-last'));
    await eventually(() => Object.values(streamed).every((text) => text.includes('the-last')), 'all has been streamed');
    for (const [where, text] of Object.entries({ ...streamed, log: JSON.stringify(api.logged) }))
      assertHidden(text, where);
  });

  it('are not printed by shoal raft dump', async () => {
    const { storage } = await RaftStorage.open(await nodeDisk(join(api.folder, 'raft')), { segmentBytes: 100_000 });
    const Operations = [
      { Action: 'create', HttpKeys: httpKeysOf(api.view)! },
      ...Array.from(api.view.list('HttpCertificate'), (HttpCertificate) => ({ Action: 'create', HttpCertificate })),
    ];
    const data = encode('Transaction', { Origin: 'reconcile', Operations });
    const entry = { index: 1, term: 1, type: 'normal' as const, data, session: 0, sequence: 0 };
    await storage.append({ entries: [entry], hardState: { term: 1, vote: 1, commit: 0 } });
    await storage.close();
    const { out } = await api.shoal(`raft dump --state-dir ${api.folder}`);
    assert.match(out, /create httpkeys cluster, create httpcertificate private\/shop.test/);
    assertHidden(out, 'dump');
  });

  it('come back with a backup of the cluster, which does not show them', async () => {
    const file = Buffer.concat(await Readable.from(createBackup(api.view, 'phrase', new ManualClock())).toArray());
    assertHidden(file.toString('latin1'), 'backup');
    const restored = await openBackup(Readable.from([file]), 'phrase');
    replaceManagers(
      restored,
      { nodeID: 'new', raftID: 9, address: '10.0.0.9:2377', certificateExpiry: '' },
      new ManualClock(),
    );
    const { store } = restored;
    assert.deepEqual(httpKeysOf(store), httpKeysOf(api.view));
    assert.deepEqual([...store.list('HttpCertificate')], [...api.view.list('HttpCertificate')]);
    const served = (name: string) => servedCertificates(store).find(({ ID }) => ID === name)!;
    await shakeHands(served('shop.test'), 'shop.test', httpKeysOf(api.view)!.AuthorityPEM);
    await shakeHands(served('blog.test'), 'blog.test', rootPEM);
  });
});
