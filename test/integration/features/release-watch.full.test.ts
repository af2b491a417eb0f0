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
      120_000,
      3_000,
    );

  async function deploy(stack: string, environment: object): Promise<void> {
    const directory = mkdtempSync(join(tmpdir(), 'release-watch-'));
    const labels = { 'shoal.http.host': `${stack}.test`, 'shoal.http.port': '80', 'shoal.http.plain': 'serve' };
    const command = ['chroot', '/host', process.execPath, '-e', server];
    const web = { image: 'shoal/web:1', command, environment, volumes: ['/:/host:ro'], deploy: { labels } };
    writeFileSync(join(directory, 'compose.yml'), JSON.stringify({ services: { web } }));
    await run(`stack deploy --resolve-image never -c ${directory}/compose.yml ${stack}`).finally(() =>
      rmSync(directory, { recursive: true }),
    );
  }

  it('rolls back crashes and new errors, and keeps a release that fails as often as the old one', async () => {
    await formCluster(lab(), 1);
    const client = startClient(lab(), [process.execPath, '-e', visitors, lab().hosts[0]!.address, 'flaky', 'half']);
    try {
      await deploy('flaky', { VERSION: 1, ERRORS: 0.4 });
      for (const stack of ['half', 'crash']) await deploy(stack, { VERSION: 1 });
      await until('service logs half_web', /version 1 served 100/);
      await deploy('crash', { VERSION: 2, CRASH: 40 });
      await deploy('flaky', { VERSION: 2, ERRORS: 0.4 });
      await deploy('half', { VERSION: 2, ERRORS: 0.5 });
      for (const stack of ['half', 'crash'])
        await until(`service inspect -f {{.UpdateStatus.State}} ${stack}_web`, /rollback_completed/);
      await until('service logs flaky_web', /version 2 served 800/);
      const { stdout } = await shoal(lab().hosts[0]!, 'status');
      assert.match(stdout, /high error rate: .* compared with 0 of \d+/);
      assert.match(stdout, /out of widgets/);
      assert.equal((await run('stack history --format {{.State}} half')).trim(), 'succeeded\nfailed');
      assert.match(await run('service inspect --pretty flaky_web'), /being watched/);
    } finally {
      await client.stop();
    }
  });
});
