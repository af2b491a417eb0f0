import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { eventually } from '../../../../helpers/eventually.js';
import { useProxies } from '../../../../helpers/https/proxy-fixture.js';

describe('a proxy without clients', () => {
  const start = useProxies();

  it('closes its keep-alive connections, and then has no timer until the next client comes', async () => {
    const at = await start();
    const sockets: Socket[] = [];
    await at.serve(({ socket }, response) => {
      sockets.push(socket);
      response.end();
    });
    for (const visit of [0, 1]) {
      assert.equal((await at.ask()).status, 200);
      assert.equal(at.clock.waiting, 1);
      at.agent.destroy();
      await eventually(() => at.pass(30_000).then(() => at.clock.waiting === 0), 'the last timer');
      await eventually(() => sockets[visit]!.destroyed);
    }
  });
});
