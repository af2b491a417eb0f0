import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { splitWords } from '../../src/model/shell-words.js';
import { TestBrowser } from '../helpers/dashboard/browser.js';
import { SocketProxy } from '../helpers/dashboard/socket-proxy.js';
import { destroyVolume } from '../helpers/data-lab.js';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { converged, nodesOf, nodesReady } from '../helpers/service.js';

describe('a service with backups by restic', function () {
  this.timeout(240_000);
  const lab = useTestLab(2);
  const [manager, worker] = [() => lab().hosts[0]!, () => lab().hosts[1]!];
  const run = (line: string) => shoalOutput(manager(), ...splitWords(line));
  let directory: string;

  async function inTask(script: string): Promise<string> {
    await converged(manager(), 'db', 1);
    const task = (await run('service ps -q --filter desired-state=running db')).trim();
    const container = await dockerOutput(
      manager(),
      'inspect',
      '--type=task',
      '-f',
      '{{.Status.ContainerStatus.ContainerID}}',
      task,
    );
    return dockerOutput(manager(), 'exec', container, 'sh', '-c', script);
  }

  async function followAdvice(error: string): Promise<void> {
    let command: string | undefined;
    await eventually(async () => {
      const { stdout } = await shoal(manager(), 'status');
      command = new RegExp(`^error: ${error}.*\n.*\n {2}\\$ (.*)`, 'm').exec(stdout)?.[1];
      return command ? undefined : stdout;
    });
    for (const part of command!.split(' && ')) await run(part.replace('shoal ', ''));
  }

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-lost-'));
    await Promise.all([formCluster(lab(), 1), loadImage(lab().hosts, 'restic/restic:0.18.1')]);
    await nodesReady(manager(), 2);
    writeFileSync(join(directory, 'password'), 'known-to-its-owner-alone');
    await run(`secret create password ${directory}/password`);
    await run(
      `service create -d --no-resolve-image --name db --mount source=data,target=/data --constraint node.hostname==${worker().name} ` +
        `--volume-backup manual --volume-backup-repository ${directory}/backups --volume-backup-password password shoal/web:1`,
    );
    await inTask('echo kept >/data/file');
  });
  after(() => rmSync(directory, { recursive: true, force: true }));

  it('is backed up and restored in the dashboard, whose events show the restore', async () => {
    const [proxy, browser] = [new SocketProxy(manager().apiSocket), await TestBrowser.start()];
    try {
      const page = await browser.open(`${await proxy.start()}#/volumes`);
      page.setDefaultTimeout(90_000);
      const row = (name: string, hasText: RegExp) =>
        page.getByRole('table', { name, exact: true }).getByRole('row').filter({ hasText }).waitFor();
      await page.getByRole('button', { name: `Back up data on ${worker().name}` }).click();
      await row('volumes', /data.* ago/);
      await inTask('echo mistake >/data/file');
      await page.getByRole('button', { name: `Restore data of ${worker().name}` }).click();
      await page.getByRole('dialog').getByLabel('Snapshot').selectOption({ index: 1 });
      await page.getByText(/from the backup of .*Later writes will be missing/).waitFor();
      await page.getByRole('button', { name: `Restore on ${worker().name}` }).click();
      await row('moves', /data.*restored/);
      assert.equal(await inTask('cat /data/file'), 'kept');
      await page.getByRole('link', { name: 'Events' }).click();
      await page.getByText(`restore done on ${worker().name}`).waitFor();
      assert.deepEqual(browser.errors, []);
    } finally {
      await browser.close();
      await proxy.stop();
    }
    const events = await dockerOutput(manager(), ...'events --since 1 --until 0s --filter event=restore'.split(' '));
    assert.match(events, /volume restore data .*state=started.*\n.*state=done/);
  });

  it('gets its data back on a reinstalled machine, by the command that status prints', async () => {
    await worker().crash();
    for (const part of ['shoal', 'docker/volumes', 'docker/containers'])
      rmSync(join(dirname(worker().apiSocket), part), { recursive: true });
    await worker().start();
    const token = (await run('swarm join-token -q worker')).trim();
    await shoalOutput(worker(), 'swarm', 'join', '--token', token, `${manager().address}:2377`);
    await followAdvice(`${worker().name} has joined again without data`);
    assert.equal(await inTask('cat /data/file'), 'kept');
    await run(`volume restore --dry-run --from ${worker().name} --node ${worker().name} data`);
  });

  it('waits after node rm, and is restored on another node although a constraint names the lost one', async () => {
    await worker().crash();
    for (const { ID, Spec } of await nodesOf(manager())) if (Spec.Role === 'worker') await run(`node rm --force ${ID}`);
    await followAdvice(`${worker().name} was removed with data`);
    assert.equal(await inTask('cat /data/file'), 'kept');
  });

  it('waits after its volume is removed, and is restored in place', async () => {
    await run('service scale db=0');
    await destroyVolume(manager(), 'data');
    await run('service scale -d db=1');
    await followAdvice(`${manager().name} no longer has data`);
    assert.equal(await inTask('cat /data/file'), 'kept');
  });
});
