import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../../helpers/eventually.js';
import { formCluster, shoal, shoalOutput, startClient } from '../../helpers/lab.js';
import { useSharedLab } from '../../helpers/shared-lab.js';

/** Only visitors ask for /cart. It logs every hundredth of their requests. */
const server = `const { ERRORS, CRASH, VERSION } = process.env;
let count = 0;
require('http').createServer(({ url }, response) => {
  if (url === '/cart' && ++count % 100 === 0) console.log('version', VERSION, 'served', count);
  response.writeHead(url === '/cart' && count % 10 < ERRORS * 10 ? 500 : 200).end();
}).listen(80);
if (CRASH) setTimeout(() => { throw new Error('out of widgets'); }, CRASH * 1000);
process.on('SIGTERM', () => process.exit());`;

const visitors = `const [host, ...stacks] = process.argv.slice(1);
setInterval(() => {
  for (const stack of stacks)
    require('http').get({ host, path: '/cart', headers: { host: stack + '.test' } }, (one) => one.resume()).on('error', () => {});
}, 50);`;

/** Runs `SQL`, prints the columns, and then serves or exits. */
const sqliteServer = `import http.server, os, socketserver, sqlite3
open('/mnt/app.pid', 'w').write('1')
db = sqlite3.connect('/mnt/app.db')
db.executescript('pragma journal_mode=wal; create table if not exists orders (total);' + os.getenv('SQL', ''))
print('columns:', db.execute('select * from orders').description[0][0], flush=True)
db.close()
if os.getenv('EXITS'): exit(1)
os.chdir('/mnt')
socketserver.TCPServer(('', 80), http.server.SimpleHTTPRequestHandler).serve_forever()`;

describe('the watch of releases behind a real proxy', function () {
  this.timeout(400_000);
  const lab = useSharedLab(1);
  const run = (line: string) => shoalOutput(lab().hosts[0]!, ...line.split(' '));
  const until = (line: string, expected: RegExp) =>
    eventually(
      async () => {
        const output = await run(line);
        return expected.test(output) ? undefined : output;
      },
      240_000,
      3_000,
    );

  async function deploy(stack: string, environment: object, more = {}): Promise<void> {
    const directory = mkdtempSync(join(tmpdir(), 'release-watch-'));
    const labels = { 'shoal.http.host': `${stack}.test`, 'shoal.http.port': '80', 'shoal.http.plain': 'serve' };
    const command = ['chroot', '/host', process.execPath, '-e', server];
    const web = { image: 'shoal/web:1', command, environment, volumes: ['/:/host:ro'], deploy: { labels }, ...more };
    writeFileSync(join(directory, 'compose.yml'), JSON.stringify({ services: { web }, volumes: { data: {} } }));
    await run(`stack deploy --resolve-image never -c ${directory}/compose.yml ${stack}`).finally(() =>
      rmSync(directory, { recursive: true }),
    );
  }

  before(() => formCluster(lab(), 1));

  it('rolls back a release that has only read its SQLite database, but not one that has migrated it', async () => {
    const command = ['chroot', '/host', '/usr/bin/python3', '-c', sqliteServer];
    const release = (environment: object) =>
      deploy('orders', environment, { command, init: true, volumes: ['/:/host:ro', 'data:/host/mnt'] });
    await release({});
    await assert.rejects(release({ EXITS: 1 }), /orders_web now runs 1 task of the previous version/);
    await assert.rejects(
      release({ EXITS: 1, SQL: 'alter table orders rename total to cents' }),
      /columns: cents.*orders_web stays, because.*shoal service rollback orders_web/s,
    );
    await run('service rm orders_web');
  });

  it('rolls back crashes and new errors, and keeps a release that fails as often as the old one', async () => {
    const client = startClient(lab(), [process.execPath, '-e', visitors, lab().hosts[0]!.address, 'flaky', 'half']);
    try {
      await deploy('flaky', { VERSION: 1, ERRORS: 0.4 });
      for (const stack of ['half', 'crash']) await deploy(stack, { VERSION: 1 });
      await until('service logs half_web', /version 1 served 100/);
      await deploy('crash', { VERSION: 2, CRASH: 40 });
      await deploy('flaky', { VERSION: 2, ERRORS: 0.4 });
      await deploy('half', { VERSION: 2, ERRORS: 0.5 });
      for (const stack of ['half', 'crash'])
        await until(`stack history --format {{.State}} ${stack}`, /^succeeded\nfailed/);
      await until('service logs flaky_web', /version 2 served 800/);
      const { stdout } = await shoal(lab().hosts[0]!, 'status');
      assert.match(stdout, /high error rate: .* compared with 0 of \d+/);
      assert.match(stdout, /out of widgets/);
      assert.match(await run('service inspect --pretty flaky_web'), /being watched/);
    } finally {
      await client.stop();
    }
  });
});
