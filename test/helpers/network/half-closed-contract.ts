import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import type { DataPlane } from '../../../src/network/data-plane.js';
import { systemTools } from '../../../src/network/tools/kernel-tools.js';
import { eventually } from '../eventually.js';
import { freePort, TestClient, TestServer } from '../net.js';
import { route } from './data-plane-contract.js';

const settings = ['fin_wait', 'close_wait'].map((state) => `net/netfilter/nf_conntrack_tcp_timeout_${state}`);

/** Changes settings of connection tracking: only for a network namespace that the test has made. */
export function halfClosedContract(make: () => Promise<DataPlane>, place: { asked: string; servers: string }): void {
  let plane: DataPlane;
  let server: TestServer;
  let former: string[];
  const halfClosed: Socket[] = [];

  before(async () => {
    plane = await make();
    server = await TestServer.start(
      (socket) => socket.resume().on('end', () => halfClosed.push(socket)),
      place.servers,
    );
  });
  after(async () => {
    for (const [at, value] of former.entries()) await systemTools.setSysctl(settings[at]!, value);
    server.end();
    await plane.close();
  });

  it("get an answer that comes after the host's own timeouts", async () => {
    const published = await freePort();
    await plane.apply([route(published, [{ task: 'a', port: server.port }], {}, place.servers)]);
    former = settings.map((path) => systemTools.sysctl(path)!);
    for (const path of settings) await systemTools.setSysctl(path, '1');
    const closeSide = async (port: number, address: string) => {
      const client = new TestClient(port, address);
      await once(client.socket, 'connect');
      const count = halfClosed.length;
      client.socket.end('request');
      await eventually(() => halfClosed.length > count);
      return client;
    };
    const client = await closeSide(published, place.asked);
    // A later connection that is none of Shoal's shows when the timeouts are over.
    const other = await closeSide(server.port, place.servers);
    const listOther = () => systemTools.run('conntrack', ['-L', '-p', 'tcp', '--dport', String(server.port)]);
    await eventually(async () => (await listOther()) === '', 'the list is empty');
    halfClosed[0]!.end('late');
    assert.equal(await client.rest(), 'late');
    other.socket.destroy();
  });
}
