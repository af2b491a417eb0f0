import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createLogger } from 'winston';
import { detectEncryptionSupport, selectKernelFeatures } from '../../../../src/daemon/host/kernel-features.js';
import { NodeLimitations } from '../../../../src/model/node/node-limitations.js';
import { seededRandom } from '../../../../src/model/random.js';
import { ourIDs } from '../../../../src/network/encryption/xfrm-config.js';
import { ConnectionDraining } from '../../../../src/network/ingress/transitions/connection-draining.js';
import { type KernelTools, UnfinishedCommand } from '../../../../src/network/tools/kernel-tools.js';
import { KernelTraffic } from '../../../../src/network/traffic/kernel-traffic.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

/** A node whose next `timeouts` commands time out, and which then fails those that match `refused`. */
function nodeWith(faults: { refused?: RegExp; timeouts?: number; hanging?: RegExp; listing?: string }) {
  const clock = new ManualClock();
  const limitations = new NodeLimitations(clock);
  const run: KernelTools['run'] = async (command, args, input) => {
    if (faults.timeouts && faults.timeouts--) throw new UnfinishedCommand('timed out');
    if (faults.hanging?.test(`${command} ${input}`)) throw new UnfinishedCommand('timed out');
    if (faults.refused?.test(`${command} ${input}`)) throw new Error('refused');
    return args[0] === 'list' ? (faults.listing ?? '') : '';
  };
  const parts = {
    clock,
    limitations,
    random: seededRandom(1),
    log: createLogger({ silent: true }),
    tools: { run } as KernelTools,
  };
  return {
    ...parts,
    faults,
    start: (dataPlane: 'auto' | 'user-space' = 'auto') =>
      selectKernelFeatures({ dataPlane, publishAddress: '' }, parts.tools, parts),
    reported: () => limitations.list().map(({ Code, Reason }) => `${Code}: ${Reason}`),
  };
}

describe('the probes of the kernel', () => {
  const cases: [RegExp, string[]][] = [
    [/@ih,3200/, []],
    [/^conntrack/, ['user-space-balancing']],
    [/@ih\S+ set/, ['keep-alive-draining']],
    [/typeof ct id/, ['request-metrics']],
    [/ct timeout/, ['half-closed-timeouts']],
    [/@ih/, ['keep-alive-draining', 'request-counting', 'request-metrics']],
  ];
  for (const [refused, codes] of cases) {
    it(`report ${codes.join(', ') || 'nothing'} where ${refused.source} is refused`, async () => {
      const node = nodeWith({ refused });
      const { requestCounting } = await node.start();
      assert.deepEqual(
        node.reported(),
        codes.map((code) => `${code}: refused`),
      );
      assert.equal(requestCounting.readsPayload, !codes.includes('request-counting'));
    });
  }

  it('do not report user space that the owner has chosen', async () => {
    const node = nodeWith({ refused: /^conntrack/ });
    assert.deepEqual([(await node.start('user-space')).kernelPlane, node.reported()], [undefined, []]);
  });

  it('allow long offsets only if the kernel lists them unchanged', async () => {
    const allows = async (listing: string) => (await nodeWith({ listing }).start()).kernelPlane?.hasLongOffsets;
    assert.equal(await allows('@ih,3200,16 0x1\n@ih,3280,16 set 0x1'), true);
    assert.equal(await allows('@ih,3200,16 0x1\n@ih,1232,16 set 0x1'), false);
  });

  it('are repeated after a timeout', async () => {
    const node = nodeWith({ timeouts: 2, refused: /xfrm state add/ });
    assert.deepEqual([(await node.start()).kernelPlane?.closesKeepAlive, node.reported()], [true, []]);
    node.faults.timeouts = 2;
    await detectEncryptionSupport(node.tools, node);
    assert.match(node.reported().join(), /^no-ipsec: the kernel has no IPsec.*refused$/);
  });

  it('turn long offsets on after the start if their probe has timed out', async () => {
    const node = nodeWith({ hanging: /@ih,3200/, listing: '@ih,3200,16 @ih,3280,16' });
    const { kernelPlane } = await node.start();
    assert.deepEqual([kernelPlane?.hasLongOffsets, node.reported()], [false, ['kernel-unverified: timed out']]);
    delete node.faults.hanging;
    await node.clock.advance(30_000);
    assert.deepEqual([kernelPlane?.hasLongOffsets, node.reported()], [true, []]);
  });

  for (const hasIPsec of [true, false]) {
    it(`keep asking for IPsec after the start, and report that the kernel ${hasIPsec ? 'has' : 'lacks'} it`, async () => {
      const node = nodeWith({ hanging: /^ip/ });
      assert.ok('unsupportedReason' in (await detectEncryptionSupport(node.tools, node)));
      await node.clock.advance(60_000);
      assert.deepEqual(node.reported(), ['ipsec-unverified: timed out']);
      const state = `src 192.0.2.1 dst 192.0.2.2\n\tproto esp spi 0x80000000 reqid ${ourIDs} mode transport\n\taead rfc4106(gcm(aes)) 0x${'5a'.repeat(20)} 128\n`;
      node.tools.run = async () => (hasIPsec ? state : Promise.reject(new Error('refused')));
      await node.clock.advance(30_000);
      assert.match(
        node.reported().join(),
        hasIPsec ? /^ipsec-unverified: .*restart the daemon$/ : /^no-ipsec: .*refused$/,
      );
    });
  }

  it('end within the start timeout of the systemd unit if every command hangs for its 20 s', async () => {
    const node = nodeWith({ timeouts: 1_000 });
    await node.start();
    await detectEncryptionSupport(node.tools, node);
    const unit = readFileSync(new URL('../../../../../deploy/shoal.service', import.meta.url), 'utf8');
    assert.ok((1_000 - node.faults.timeouts!) * 20 < Number(/^TimeoutStartSec=(\d+)$/m.exec(unit)?.[1]));
  });

  for (const refused of [undefined, /@ih/]) {
    it(`continue after the start while they time out, and then report ${refused ? 'what is missing' : 'nothing'}`, async () => {
      const node = nodeWith({ timeouts: 4, ...(refused && { refused }) });
      assert.equal((await node.start()).kernelPlane?.hasLongOffsets, false);
      await node.clock.advance(30_000);
      assert.deepEqual(node.reported(), ['kernel-unverified: timed out']);
      await node.clock.advance(30_000);
      assert.deepEqual(node.reported(), refused ? ['kernel-unverified: refused'] : []);
    });
  }
});

describe('a kernel that fails after its probes', () => {
  const destinations = new Map([['10.0.1.2', { taskID: 'a', keepsHttpUntouched: false, countedFor: 'web' }]]);

  it('reports that it cannot count, instead of no requests', async () => {
    const node = nodeWith({ refused: /^nft/ });
    const traffic = new KernelTraffic(node);
    const plan = () => traffic.plan(destinations, { peers: new Map(), networks: new Map(), services: new Map() }, []);
    await plan();
    await assert.rejects(traffic.takeTraffic(new Set()), /not counted: refused/);
    await node.clock.advance(15_000);
    assert.deepEqual(node.reported(), ['request-rules-failed: refused']);
    delete node.faults.refused;
    await plan();
    assert.deepEqual(node.reported(), []);
  });

  it('holds back a task whose connections cannot be listed, and reports that', async () => {
    const node = nodeWith({ refused: /^conntrack/ });
    const draining = new ConnectionDraining(node);
    await draining.destinationsChanged(destinations, new Map());
    await node.clock.advance(15_000);
    assert.deepEqual([draining.drainingTasks(), node.reported()], [['a'], ['connections-unlisted: refused']]);
    delete node.faults.refused;
    await node.clock.advance(1_000);
    assert.deepEqual([draining.drainingTasks(), node.reported()], [[], []]);
  });
});
