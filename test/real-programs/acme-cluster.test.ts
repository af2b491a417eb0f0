import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { newKey } from '../../src/model/certificates/pem.js';
import { systemRandom } from '../../src/model/random.js';
import { privateRoot } from '../../src/security/certificates/private-authority.js';
import { pebbleEnvironment, writePebbleConfig } from '../helpers/acme/pebble.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, shoal, shoalOutput } from '../helpers/lab.js';
import { createService, leaderOf, nodesReady, webSpec } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

describe('three managers and pebble', function () {
  this.timeout(300_000);
  const lab = useSharedLab();
  const ends: (() => unknown)[] = [];
  afterEach(() => Promise.all(ends.splice(0).map((end) => end())));

  /** Runs until the test ends. Returns what gives its output so far. */
  function background([program = '', ...args]: readonly string[]): () => string {
    const child = spawn(program, args, { env: { PATH: process.env.PATH, ...pebbleEnvironment } });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text) => {
        output += text;
      });
    ends.push(() => child.kill('SIGKILL') && once(child, 'close'));
    return () => output;
  }

  function curl(...words: string[]) {
    const [program = '', ...args] = [...lab().clientPrefix(), 'curl', '-sSf', '--noproxy', '*', '-m', '10', ...words];
    return tryRun(program, args);
  }

  it('says why a certificate does not come, and has one on all nodes although the leader is killed in the order', async () => {
    const { hosts, layout } = lab();
    const [first] = hosts as [Host];
    const folder = mkdtempSync(join(tmpdir(), 'shoal-pebble-'));
    ends.push(() => rmSync(folder, { recursive: true }));
    const [key, ownRoot, issuerRoot] = [newKey(), join(folder, 'own.pem'), join(folder, 'issuer.pem')];
    writeFileSync(ownRoot, privateRoot(key, Date.now(), systemRandom));
    const [listenAddress, managementListenAddress] = [14000, 15000].map((port) => `${layout.clientAddress}:${port}`);
    const settings = { listenAddress, managementListenAddress, httpPort: 80 };
    const config = writePebbleConfig(folder, key, layout.clientAddress, settings);
    const nameServer = `${layout.gatewayAddress}:53`; // that of the hosts, too
    const pebble = background([...lab().clientPrefix(), 'pebble', '-config', config, '-dnsserver', nameServer]);
    await formCluster(lab(), 3);
    await nodesReady(first, 3);
    await eventually(async () => {
      const { stderr } = await curl(
        '--cacert',
        ownRoot,
        '-o',
        issuerRoot,
        `https://${managementListenAddress}/roots/0`,
      );
      return stderr || undefined;
    });
    await shoalOutput(first, 'secret', 'create', 'acme', ownRoot);
    const directory = `https://${listenAddress}/dir`;
    await shoalOutput(first, 'swarm', 'update', '--acme-directory', directory, '--acme-secret', 'acme');
    const Labels = { 'shoal.http.host': 'shop.test', 'shoal.http.port': '80', 'shoal.http.certificate': 'acme' };
    await createService(first, webSpec('shop', 1, { Labels }));
    await eventually(async () => {
      const { stdout } = await shoal(first, 'status');
      return stdout.includes('shop.test has no address in the DNS') ? undefined : stdout;
    });

    const leader = await leaderOf(hosts, first);
    await leader.signalDaemon('SIGKILL');
    const other = hosts.find((host) => host !== leader)!;
    const noOthers = ['-http01=', '-https01=', '-tlsalpn01=', '-defaultIPv6=', '-management=127.0.0.1:8055'];
    const names = ['pebble-challtestsrv', `-dns01=${nameServer}`, `-defaultIPv4=${other.address}`, ...noOthers];
    background(['ip', 'netns', 'exec', layout.bridgeNamespace, ...names]);
    const serves = ({ address }: Host) =>
      eventually(async () => {
        const { stderr } = await curl(
          '--cacert',
          issuerRoot,
          '--resolve',
          `shop.test:443:${address}`,
          'https://shop.test/',
        );
        return stderr ? `${address}: ${stderr}${pebble()}` : undefined;
      });
    await serves(other);
    await leader.startDaemon();
    await Promise.all(hosts.map(serves));
    assert.equal(pebble().match(/Issued certificate serial/g)?.length, 1);
  });
});
