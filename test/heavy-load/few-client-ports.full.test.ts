import assert from 'node:assert/strict';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, formCluster, getFromClient, startClient, useTestLab } from '../helpers/lab.js';
import { converged, nodesReady } from '../helpers/service.js';
import { nodeProgram } from '../helpers/task-shell.js';

const requests = 100_000;

const server = `require('net').createServer((socket) => socket.on('error', () => {}).once('data', () => socket.end('HTTP/1.0 200 OK\\r\\n\\r\\nanswer'))).listen(80);
process.on('SIGTERM', () => process.exit());`;

/** Opens a connection for each request, from 1,000 ports, and ends at the first failure. The server closes first, which frees the port at once. */
const clientOf = (address: string) => `
require('fs').writeFileSync('/proc/sys/net/ipv4/ip_local_port_range', '40000 40999');
let [sent, answered] = [0, 0];
const end = (failure) => {
  console.log(answered + ' responses, ' + failure);
  process.exit();
};
function request() {
  if (answered === ${requests}) end('no failure');
  if (sent++ >= ${requests}) return;
  let response = '';
  const socket = require('net').connect({ host: '${address}', port: 8080, timeout: 20000 });
  socket.on('error', (error) => end(error.message)).on('timeout', () => end('timeout'));
  socket.on('data', (chunk) => (response += chunk)).write('GET / HTTP/1.0\\r\\n\\r\\n');
  socket.on('end', () => {
    if (!response.endsWith('answer')) end('response "' + response + '"');
    answered += 1;
    request();
  });
}
for (let count = 0; count < 16; count++) request();`;

describe('a client that reuses its ports quickly', function () {
  this.timeout(600_000);
  const lab = useTestLab(2, { daemonFlags: ['--data-plane', 'kernel'] });

  it('loses none of 100,000 requests to a published port during updates', async () => {
    const host = lab().hosts[0]!;
    await formCluster(lab(), 1);
    await nodesReady(host, 2);
    // With the delay, clients are no longer waiting for a new task to listen when the next one stops.
    const flags = [
      '--name',
      'web',
      '--replicas',
      '4',
      '-p',
      '8080:80',
      '--update-delay',
      '2s',
      '--update-monitor',
      '1s',
    ];
    await dockerOutput(host, 'service', 'create', '-d', ...flags, ...nodeProgram(server));
    await converged(host, 'web', 4);
    await eventually(async () => ((await getFromClient(lab(), host.address, 8080)) ? undefined : 'no response'));
    const client = startClient(lab(), [process.execPath, '-e', clientOf(host.address)]);
    let isDone = false;
    void client.started.then(() => {
      isDone = true;
    });
    let output: string;
    try {
      while (!isDone) await dockerOutput(host, 'service', 'update', '--detach=false', '--force', 'web');
    } finally {
      output = await client.stop();
    }
    assert.equal(output, `${requests} responses, no failure\n`);
  });
});
