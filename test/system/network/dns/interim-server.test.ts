import assert from 'node:assert/strict';
import { endInterimServer, startInterimServer } from '../../../../src/network/dns/interim-server.js';

describe('the program that answers names while a daemon restarts', () => {
  const socket = `\0shoal-interim-test-${process.pid}`;
  const records = {
    topology: { peers: new Map(), networks: new Map(), services: new Map() },
    networks: [],
    clients: [],
    port: 53,
  };

  it('runs until the next daemon ends it, and only once', async function () {
    this.timeout(60_000);
    await startInterimServer(records, socket);
    await assert.rejects(startInterimServer(records, socket));
    await endInterimServer(socket);
    await startInterimServer(records, socket);
    await endInterimServer(socket);
  });

  it('may be ended when none runs', () => endInterimServer(socket));
});
