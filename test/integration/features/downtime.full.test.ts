import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../../helpers/eventually.js';
import { runOnClient } from '../../helpers/https/lab-site.js';
import { formCluster, shoalOutput, useTestLab } from '../../helpers/lab.js';

/** `/` responds with the number of other requests in progress. */
const server = `let open = 0;
require('http').createServer((request, response) => {
  if (request.url === '/') return response.end('open: ' + open);
  open++;
  if (request.url === '/upload') return request.resume().on('end', () => response.end('uploaded'));
  response.setHeader('content-type', 'text/event-stream');
  setInterval(() => response.write(':'), 200);
}).listen(80);
process.on('SIGTERM', () => process.exit());`;

const services = {
  web: {
    image: 'shoal/web:1',
    command: ['chroot', '/host', process.execPath, '-e', server],
    volumes: ['/:/host:ro'],
    ports: ['8080:80'],
    depends_on: ['db'],
    stop_grace_period: '1s',
    deploy: { labels: { 'shoal.http.host': 'shop.test', 'shoal.http.port': '80' } },
  },
  db: { image: 'shoal/web:1', init: true, volumes: ['/db'] },
};

describe('draining and planned downtime, on a real engine', function () {
  this.timeout(180_000);
  const lab = useTestLab(1);
  const host = () => lab().hosts[0]!;
  const directory = mkdtempSync(join(tmpdir(), 'shoal-downtime-'));
  const shoal = (line: string) => shoalOutput(host(), ...line.split(' '));
  const onClient = (script: string) => runOnClient(lab(), 'sh', '-c', script).catch(String);
  const curl = () => `curl -sSk --noproxy '*' --connect-to ::${host().address}:`;
  const visit = () => onClient(`${curl()} -i https://shop.test/`);
  const siteShows = (pattern: RegExp) =>
    eventually(() => visit().then<string | undefined>((text) => (pattern.test(text) ? undefined : text)), 60_000, 300);

  before(async () => {
    await formCluster(lab(), 1);
    writeFileSync(join(directory, 'compose.yml'), JSON.stringify({ services }));
    await shoal(`stack deploy --resolve-image never -c ${directory}/compose.yml shop`);
    await siteShows(/open: 0/);
  });
  after(() => rmSync(directory, { recursive: true, force: true }));

  it('completes an update while uploads go on, lets them finish, and does not wait for event streams', async () => {
    const origins = ['https://shop.test', 'http://shop.test:8080'];
    const body = `while [ -d ${directory} -a ! -e ${directory}/end ]; do echo data; sleep 0.2; done`;
    const uploads = origins.map((origin) => onClient(`${body} | ${curl()} -T - ${origin}/upload`));
    const streams = origins.map((origin) => onClient(`${curl()} ${origin}/events`));
    await siteShows(/open: 4/);
    await shoal('service restart shop_web');
    await shoal('service restart shop_web');
    await streams[0];
    writeFileSync(join(directory, 'end'), '');
    assert.deepEqual(await Promise.all(uploads), ['uploaded', 'uploaded']);
    await streams[1];
  });

  it('shows the maintenance page while the stack is stopped, and starts with the data of an anonymous volume', async () => {
    await shoal('exec shop_db cp /etc/hostname /db/rows');
    await shoal('stack stop shop');
    assert.match(await visit(), /503.*retry-after: 60.*Down for maintenance/is);
    assert.match(await shoal('status'), /Stack shop is stopped/);
    await shoal('stack start shop');
    assert.match(await visit(), /open: 0/);
    await shoal('stack restart shop');
    assert.match(await shoal('exec shop_db ls /db'), /rows/);
  });

  it("shows the owner's page while the stack runs", async () => {
    writeFileSync(join(directory, 'page.html'), 'Back at noon');
    await shoal(`stack maintenance on --page ${directory}/page.html shop`);
    await shoal('service update --env-add A=1 shop_web');
    assert.match(await visit(), /503.*Back at noon/s);
    await shoal('stack maintenance off shop');
    await siteShows(/open: 0/);
  });
});
