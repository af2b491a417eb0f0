import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import packet, { type RecordType } from 'dns-packet';
import * as fc from 'fast-check';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { InternalHost } from '../../../../src/model/types.js';
import { DnsRecords } from '../../../../src/network/dns/dns-records.js';
import { InternalHosts } from '../../../../src/network/dns/internal-hosts.js';
import { answerQuery, asksForExternalAddress } from '../../../../src/network/dns/query-answer.js';
import { HostsFiles, withHostEntries } from '../../../../src/worker/networks/hosts-files.js';
import { eventually } from '../../../helpers/eventually.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { items, service } from '../../../helpers/network/name-records.js';
import { firstSeed, scaled } from '../../../helpers/seeds.js';

const VirtualIP = '246.195.0.7';
const machine = '192.0.2.1';

/** `zone`: external addresses by name, or by `*`; '' for no response. */
function start(zone: Record<string, string | undefined>, ...given: Partial<InternalHost>[]) {
  const forward = async (query: Buffer) => {
    const { name } = packet.decode(query).questions![0]!;
    const data = zone[name] ?? zone['*'];
    return data === ''
      ? undefined
      : packet.encode({ type: 'response', answers: data ? [{ type: 'A', name, data }] : [] });
  };
  const clock = new ManualClock();
  const hosts = new InternalHosts({ forwarder: { forward }, clock, machineAddresses: () => [machine] });
  hosts.update(given.map((one) => complete('InternalHost', { VirtualIP, IsShared: true, OverridesDNS: true, ...one })));
  const internal = async (names: string[], stack = '') => {
    const client = { address: '10.0.0.2', stack, networkIDs: ['a'], isRoutedByNode: true };
    const found = await Promise.all(names.map((name) => hosts.resolve(name, client)));
    return names.filter((_, at) => found[at] === VirtualIP);
  };
  return { hosts, clock, internal };
}

describe('the host name of an HTTP route in a container', () => {
  it('keeps its external address if that is this machine’s, or must not be overridden', async () => {
    const zone = { 'nat.test': '192.0.2.9', 'cdn.test': '192.0.2.9', 'here.test': machine };
    const weak = ['cdn.test', 'new.test'].map((Name) => ({ Name, OverridesDNS: false }));
    const { internal } = start(zone, { Name: 'nat.test' }, { Name: 'here.test' }, ...weak);
    assert.deepEqual(await internal(['NAT.test', 'here.test', 'cdn.test', 'new.test']), ['NAT.test', 'new.test']);
  });

  it('is, as a wildcard, each name one label below that has no other address', async () => {
    for (const wildcard of [{}, { '*': '192.0.2.9' }]) {
      const { internal } = start({ ...wildcard, 'mail.a.test': '192.0.2.25' }, { Name: '*.a.test' });
      assert.deepEqual(await internal(['x.a.test', 'mail.a.test', 'x.y.a.test', 'a.test']), ['x.a.test']);
    }
  });

  it('is hidden from other stacks unless it is shared, and is never in their hosts files', async () => {
    const { hosts, internal } = start({}, { Name: 'github.com', Stack: 'shop', IsShared: false }, { Name: 'a.test' });
    const all = ['github.com', 'a.test'];
    assert.deepEqual(await internal(all, 'shop'), all);
    for (const stack of ['', 'blog']) assert.deepEqual(await internal(all, stack), ['a.test']);
    const listed = async (stack: string) => [...(await hosts.entriesFor(stack)).keys()];
    assert.deepEqual(await Promise.all(['shop', 'blog', ''].map(listed)), [['github.com'], [], ['a.test']]);
  });

  it('follows its external address, and keeps it while no name server responds', async () => {
    const zone = { 'a.test': '192.0.2.8' };
    const { hosts, clock, internal } = start(zone, { Name: 'a.test' });
    await internal(['a.test']);
    for (const next of ['192.0.2.9', '']) {
      zone['a.test'] = next;
      await clock.advance(60_000);
      assert.deepEqual([...hosts.externalAddresses], [[VirtualIP, '192.0.2.9']]);
    }
  });

  it('yields to a service, and has only address records', () => {
    const records = new DnsRecords(items(service('a', 'web', '10.0.0.250')));
    const isLookedUp = (name: string, type: RecordType) => {
      const query = packet.encode({ type: 'query', questions: [{ name, type }] });
      return asksForExternalAddress(answerQuery(query, { networkID: 'a', address: '10.0.0.2' }, records, 0)!);
    };
    const types = ['A', 'AAAA', 'MX', 'TXT', 'SRV'] as const;
    const lookedUp = (name: string) => types.filter((type) => isLookedUp(name, type));
    assert.deepEqual([lookedUp('a.test'), lookedUp('web')], [['A', 'AAAA'], []]);
  });

  it('enters any hosts file once, and leaves it as it was', async () => {
    const unit = fc.constantFrom('10.0.0.1', '::1', '\t', ' ', '\n', '\r\n', '#', 'a.test', '\xff');
    const entries = new Map(['a.test', 'b.test'].map((name) => [name, VirtualIP]));
    const property = fc.property(fc.array(unit, { maxLength: 30 }), (parts) => {
      const before = `${parts.join('')}\n`;
      const after = withHostEntries(before, entries);
      assert.ok(after.endsWith(`\n${VirtualIP}\tb.test\n`));
      assert.deepEqual([withHostEntries(after, entries), withHostEntries(after, new Map())], [after, before]);
    });
    await fc.assert(property, { seed: firstSeed, numRuns: scaled(500) });
  });

  it('is reported together with the others that were looked up', async () => {
    const { hosts, clock } = start(
      { '*': '192.0.2.9' },
      ...Array.from({ length: 100 }, (_, at) => ({ Name: `${at}.test` })),
    );
    let changes = 0;
    hosts.onChange = () => void changes++;
    await hosts.entriesFor('');
    await clock.advance(1_000);
    assert.equal(changes, 1);
  });

  it('is not written to a mounted file, through a link, or to a flooded file', async () => {
    const root = await mkdtemp(`${tmpdir()}/shoal-hosts-`);
    const [mounted, linked, flooded, own] = ['a'.repeat(64), 'b'.repeat(64), 'c'.repeat(64), 'd'.repeat(64)];
    const pathOf = (id: string) => `${root}/containers/${id}/hosts`;
    const hasEntry = async (id: string) => (await readFile(pathOf(id), 'utf8')).includes('a.test');
    const files = new HostsFiles(start({}, { Name: 'a.test' }).hosts, {});
    try {
      for (const ID of [mounted, linked, flooded, own]) {
        await mkdir(`${root}/containers/${ID}`, { recursive: true });
        if (ID === linked) await symlink(pathOf(mounted), pathOf(ID));
        else await writeFile(pathOf(ID), '\n'.repeat(ID === flooded ? 2 ** 20 : 1));
        files.track(complete('Task', { ID }), { id: ID === mounted ? own : ID, hostsPath: pathOf(ID) });
      }
      files.start();
      await eventually(async () => ((await hasEntry(own)) ? undefined : 'no entry'));
      assert.deepEqual([await hasEntry(mounted), await hasEntry(flooded)], [false, false]);
    } finally {
      await files.close();
      await rm(root, { recursive: true });
    }
  });
});
