import assert from 'node:assert/strict';
import { MetricsRegistry } from '../../../../src/api/metrics/metrics-registry.js';
import type { KernelTools } from '../../../../src/network/tools/kernel-tools.js';
import { PortCounters } from '../../../../src/network/traffic/port-counters.js';

describe('connections that the kernel forwards', () => {
  it('are counted by port, also after the table was replaced, and none while there is no table', async () => {
    let counters: Record<string, number> | undefined = { pub_tcp_80: 5, refused_tcp_80: 1, pub_udp_53: 7, other: 9 };
    const tools = {
      run: async () => {
        if (counters === undefined) throw new Error('No such file or directory');
        const listed = Object.entries(counters).map(([name, packets]) => ({ counter: { name, packets } }));
        return JSON.stringify({ nftables: [{ metainfo: {} }, ...listed] });
      },
    } as unknown as KernelTools;
    const metrics = new MetricsRegistry();
    const ports = new PortCounters(tools, metrics, { takePortCounts: async () => new Map() });
    metrics.onRead('port', () => ports.collect());
    const read = async () => {
      const text = await metrics.text();
      return [...text.matchAll(/^shoal_port_(connections|errors)_total\{protocol="(\w+)",port="(\d+)"\} (\d+)$/gm)].map(
        ([, ...values]) => values.join(' '),
      );
    };
    assert.deepEqual(await read(), ['connections tcp 80 5', 'connections udp 53 7', 'errors tcp 80 1']);
    counters = { pub_tcp_80: 8, refused_tcp_80: 1, pub_udp_53: 7 };
    assert.deepEqual(await read(), ['connections tcp 80 8', 'connections udp 53 7', 'errors tcp 80 1']);
    counters = { pub_tcp_80: 2, refused_tcp_80: 0 };
    assert.deepEqual(await read(), ['connections tcp 80 10', 'connections udp 53 7', 'errors tcp 80 1']);
    counters = undefined;
    assert.deepEqual(await read(), ['connections tcp 80 10', 'connections udp 53 7', 'errors tcp 80 1']);
  });
});
