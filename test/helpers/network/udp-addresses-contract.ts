import assert from 'node:assert/strict';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { isIPv6 } from 'node:net';
import { createLogger } from 'winston';
import { systemTools } from '../../../src/network/tools/kernel-tools.js';
import { UserSpaceDataPlane } from '../../../src/network/user-space/user-space-data-plane.js';
import { eventually } from '../eventually.js';
import { ManualClock } from '../manual-clock.js';
import { route } from './data-plane-contract.js';

/** Adds addresses to loopback: only for a network namespace that the test has made, with these two addresses of IPv4. */
export function udpAddressesContract(ipv4: readonly [string, string]): void {
  const ipv6 = ['fd00:77::1', 'fd00:77::2'] as const;
  const sockets: Socket[] = [];
  let clock: ManualClock;
  let plane: UserSpaceDataPlane;
  let echoPort: number;

  /** The kernel adds the local route in the background. A datagram that is sent before then is lost. */
  async function addAddress(address: string): Promise<void> {
    await systemTools.run('ip', ['addr', 'replace', `${address}/128`, 'dev', 'lo', 'nodad']);
    const isLocal = async () => (await systemTools.run('ip', ['route', 'get', address])).startsWith('local');
    await eventually(isLocal, `a local route to ${address}`);
  }
  async function bound(address: string, port = 0): Promise<Socket> {
    const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
    sockets.push(socket);
    await once(socket.bind(port, address), 'listening');
    return socket;
  }
  /** The address that answers. */
  async function ask(client: Socket, address: string, port: number): Promise<string> {
    client.send('?', port, address);
    return (await once(client, 'message'))[1].address;
  }
  const routes = (count: number) =>
    Array.from({ length: count }, (_, at) => route(7_000 + at, [{ task: 'a', port: echoPort }], { Protocol: 'udp' }));

  beforeEach(async () => {
    for (const address of ipv6) await addAddress(address);
    const echo = await bound('127.0.0.1');
    echo.on('message', (bytes, from) => echo.send(bytes, from.port, from.address));
    echoPort = echo.address().port;
    clock = new ManualClock();
    plane = new UserSpaceDataPlane({ log: createLogger({ silent: true }), clock });
  });
  afterEach(async () => {
    await plane.close();
    for (const socket of sockets.splice(0)) socket.close();
  });

  it('come from the address that was asked, also when one client asks two', async () => {
    await plane.apply(routes(1));
    for (const [one, other] of [ipv6, ipv4]) {
      const client = await bound(one);
      assert.deepEqual([await ask(client, other, 7_000), await ask(client, one, 7_000)], [other, one]);
    }
  });

  it('come from an address that was added since the port was published', async () => {
    await plane.apply(routes(1));
    await addAddress('fd00:77::3');
    await clock.advance(1_000);
    assert.equal(await ask(await bound(ipv6[0]), 'fd00:77::3', 7_000), 'fd00:77::3');
  });

  it('of a range come from the address that was asked once the port has had a datagram', async () => {
    await plane.apply(routes(300));
    await ask(await bound('127.0.0.1'), '127.0.0.1', 7_299);
    for (const [one, other] of [ipv6, ipv4]) assert.equal(await ask(await bound(one), other, 7_299), other);
  });

  it('are left to a program that has the port, even if it would share it', async () => {
    const other = createSocket({ type: 'udp4', reuseAddr: true });
    sockets.push(other);
    await once(other.bind(7_000), 'listening');
    assert.match((await plane.apply(routes(1))).failed[0]?.reason ?? '', /EADDRINUSE/);
  });
}
