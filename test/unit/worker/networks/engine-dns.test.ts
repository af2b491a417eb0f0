import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { EngineDns } from '../../../../src/worker/networks/engine-dns.js';

describe('the DNS settings that containers inherit', () => {
  let root: string;
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'shoal-engine-dns-'));
  });
  afterEach(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  const runEngine = (pid: number, args: string, { ids = `${pid}`, uid = 0 } = {}) => {
    write(`proc/${pid}/status`, `Name:\tdockerd\nUid:\t${uid}\t${uid}\nNSpid:\t${ids}\n`);
    write(`proc/${pid}/cmdline`, `dockerd ${args} `.replaceAll(' ', '\0'));
  };

  it('are the host’s, as engines read its resolv.conf', async () => {
    const lines = ['#nameserver 10.0.0.9', 'nameserver 10.0.0.1 # main', ' nameserver fe80::1%eth0', 'nameserver x'];
    write('etc/resolv.conf', [...lines, 'search a b', 'domain c', 'options edns0', 'options ndots:2'].join('\n'));
    assert.deepEqual(await new EngineDns(root).defaults(), {
      engine: { Nameservers: [], Search: [], Options: [] },
      host: { Nameservers: ['10.0.0.1', 'fe80::1%eth0'], Search: ['c'], Options: ['edns0', 'ndots:2'] },
    });
  });

  it('are those of the flags and the file of the host’s engine, not of one in a container or without root', async () => {
    runEngine(10, '--dns 192.0.2.10', { ids: '10\t1' });
    runEngine(11, '--dns 192.0.2.11', { uid: 1000 });
    runEngine(12, '--dns 192.0.2.1 --dns=192.0.2.2,192.0.2.3 --config-file=/snap/d.json --dns-opt rotate');
    write('snap/d.json', '{"dns-search": ["corp"]}');
    write('etc/docker/daemon.json', '{"dns-search": ["unused"]}');
    assert.deepEqual((await new EngineDns(root).defaults()).engine, {
      Nameservers: ['192.0.2.1', '192.0.2.2', '192.0.2.3'],
      Search: ['corp'],
      Options: ['rotate'],
    });
  });

  it('follow daemon.json when the engine restarts, and at once where its process is not visible', async () => {
    const dns = new EngineDns(root);
    const serversWith = async (text: string) => {
      write('etc/docker/daemon.json', text);
      return (await dns.defaults()).engine.Nameservers;
    };
    assert.deepEqual(await serversWith('{"dns": '), []);
    runEngine(10, '');
    assert.deepEqual(await serversWith('{"dns": ["192.0.2.1"]}'), ['192.0.2.1']);
    assert.deepEqual(await serversWith('{"dns": ["192.0.2.2"]}'), ['192.0.2.1']);
    rmSync(join(root, 'proc/10'), { recursive: true });
    assert.deepEqual(await serversWith('{"dns": ["192.0.2.2"]}'), ['192.0.2.2']);
  });
});
