import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { parseHostCounters, readHostCounters } from '../../../../src/network/reachability/host-counters.js';
import { sendTcpProbe } from '../../../../src/network/reachability/probe.js';
import type { ProbeTarget } from '../../../../src/network/reachability/watched-peers.js';

async function probe(target: ProbeTarget): Promise<string> {
  let close = () => {};
  const result = await new Promise<string>((resolve) => {
    close = sendTcpProbe(target, resolve);
  });
  close();
  return result;
}

describe('a probe of a peer', () => {
  it('is answered by an open and by a closed port, and unsent without its source address', async () => {
    const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const target = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
    const results = [await probe(target), await probe({ ...target, from: '198.51.100.77' })];
    await once(server.close(), 'close');
    assert.deepEqual([...results, await probe(target)], ['answered', 'unsent', 'answered']);
  });
});

describe('the counters of the host', () => {
  it('are found by their names', () => {
    const text =
      'Ip: Forwarding ForwDatagrams InDiscards\nIp: 1 42 0\nTcp: MaxConn RetransSegs InErrs\nTcp: -1 7 0\nUdp: NoPorts\nUdp: 3\n';
    assert.deepEqual(parseHostCounters(text), { forwarded: 42, retransmitted: 7 });
    assert.equal(parseHostCounters('Ip: Forwarding\nIp: 1\n'), undefined);
    assert.deepEqual(Object.keys(readHostCounters() ?? {}), ['forwarded', 'retransmitted']);
  });
});
