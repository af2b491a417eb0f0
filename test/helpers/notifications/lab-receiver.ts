import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Lab } from '../../../src/lab/lab.js';
import { eventually } from '../eventually.js';
import { getFromClient, startClient } from '../lab.js';

const [address, port] = ['10.99.0.100', 8099];
export const receiverURL = `http://${address}:${port}`;
/** Notes each request in a file before it answers. */
const receiverProgram = `require('http').createServer(async (request, response) => {
  const { url, headers, socket } = request;
  const body = await require('stream/consumers').text(request);
  require('fs').appendFileSync(process.argv[1], JSON.stringify({ url, headers, body, from: socket.remoteAddress }) + '\\n');
  response.end('ok');
}).listen(${port}, '${address}')`;

interface Received {
  url: string;
  headers: Record<string, string>;
  body: string;
  from: string;
}

/** Runs a web server on the lab's client. The result lists its requests for a path. */
export function useLabReceiver(lab: () => Lab) {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-notify-'));
  const file = join(folder, 'requests');
  let receiver: ReturnType<typeof startClient> | undefined;
  const receivedAt = (path: string) =>
    readFileSync(file, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Received)
      .filter(({ url }) => url === path);

  before(async () => {
    writeFileSync(file, '');
    receiver = startClient(lab(), [process.execPath, '-e', receiverProgram, file]);
    await eventually(async () => ((await getFromClient(lab(), address, port)) ? undefined : 'the receiver is not up'));
  });
  after(async () => {
    await receiver?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  return receivedAt;
}
