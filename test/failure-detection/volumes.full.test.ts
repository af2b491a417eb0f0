import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoal, useTestLab } from '../helpers/lab.js';
import { converged, createService, nodesReady, tasksOf, webSpec } from '../helpers/service.js';

describe('a database with a local volume on three nodes', function () {
  this.timeout(240_000);
  const lab = useTestLab(3);
  const hosts = () => lab().hosts as readonly Host[];
  const home = () => hosts()[2] as Host;
  const first = () => hosts()[0] as Host;

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(first(), 3);
  });

  /** Runs a command in the container of the service's only task, which must run on `host`. */
  async function inTask(host: Host, name: string, command: string): Promise<string> {
    const [task] = await converged(first(), name, 1);
    const id = task?.Status.ContainerStatus?.ContainerID ?? '';
    const { code, stdout, stderr } = await docker(host, 'engine', 'exec', id, 'sh', '-c', command);
    assert.equal(code, 0, stderr);
    return stdout.trim();
  }

  async function waits(name: string, why: string): Promise<void> {
    const reason = `waits for ${home().name}, which has the volume shop_data (${why}); `;
    await eventually(async () => {
      const tasks = await tasksOf(first(), name);
      const isWaiting = tasks.some(({ Status }) => Status.State === 'pending' && Status.Err?.startsWith(reason));
      const runs = tasks.some((task) => task.DesiredState === 'running' && task.Status.State === 'running');
      return isWaiting && !runs ? undefined : JSON.stringify(tasks.map(({ Status }) => Status));
    });
  }

  it('waits for its node when that is lost, and finds its data when it is back', async () => {
    const Mounts = [{ Type: 'volume', Source: 'shop_data', Target: '/data' }];
    const spec = webSpec('shop_db', 1);
    const Placement = { Constraints: [`node.hostname==${home().name}`] };
    const ContainerSpec = { ...spec.TaskTemplate.ContainerSpec, Mounts };
    await createService(first(), { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec, Placement } });
    await inTask(home(), 'shop_db', 'echo orders > /data/table; sync');
    const freed = await shoal(first(), 'service', 'update', '--constraint-rm', Placement.Constraints[0]!, 'shop_db');
    assert.equal(freed.code, 0, freed.stderr);
    const [lost] = await converged(first(), 'shop_db', 1);
    await home().crash();
    await waits('shop_db', 'down');
    const { stdout } = await shoal(first(), 'service', 'ps', '--no-trunc', 'shop_db');
    assert.match(stdout, /shoal service update --start-empty shop_db/);
    await home().start();
    await converged(first(), 'shop_db', 1, ({ ID }) => ID !== lost!.ID); // that one counts as running until its node has looked
    assert.equal(await inTask(home(), 'shop_db', 'cat /data/table'), 'orders');
  });

  it('keeps its container when its node stands still until it is taken for lost', async () => {
    const [before] = await converged(first(), 'shop_db', 1);
    await home().signalDaemon('SIGSTOP');
    await waits('shop_db', 'down').finally(() => home().signalDaemon('SIGCONT'));
    const [after] = await converged(first(), 'shop_db', 1);
    assert.deepEqual([after!.ID, after!.Status.ContainerStatus], [before!.ID, before!.Status.ContainerStatus]);
    assert.equal(await inTask(home(), 'shop_db', 'cat /data/table'), 'orders');
  });

  it('waits when the engine starts without the volume, and goes on when that is back', async () => {
    const inspect = () => docker(home(), 'engine', 'volume', 'inspect', '--format', '{{.Mountpoint}}', 'shop_data');
    const folder = dirname((await inspect()).stdout.trim());
    const elsewhere = join(folder, '../../unmounted');
    const move = async (from: string, to: string) => {
      const { code, stderr } = await home().exec(['mv', '--no-target-directory', from, to]);
      assert.equal(code, 0, stderr);
    };
    await move(folder, elsewhere);
    await home().crash();
    await home().start();
    await eventually(async () => {
      const reasons = (await tasksOf(first(), 'shop_db')).map(({ Status }) => Status.Err ?? '');
      const reason = `waits, because the volume shop_data has disappeared from ${home().name}`;
      return reasons.some((one) => one.startsWith(reason)) ? undefined : reasons.join('\n');
    });
    assert.notEqual((await inspect()).code, 0);
    await move(elsewhere, folder);
    assert.equal((await docker(home(), 'engine', 'volume', 'create', 'shop_data')).code, 0); // the engine finds the folder
    assert.equal(await inTask(home(), 'shop_db', 'cat /data/table'), 'orders');
  });

  it('brings a backup to the data, and finds it after the stack was removed', async () => {
    const create = ['service', 'create', '--mount', 'source=shop_data,target=/data'];
    const backup = await shoal(first(), ...create, '--name', 'backup', 'shoal/web:1');
    assert.equal(backup.code, 0, backup.stderr);
    assert.equal(await inTask(home(), 'backup', 'cat /data/table'), 'orders');
    assert.equal((await shoal(first(), 'service', 'rm', 'backup', 'shop_db')).code, 0);
    const again = await shoal(first(), ...create, '--name', 'shop_db', 'shoal/web:1');
    assert.equal(again.code, 0, again.stderr);
    assert.equal(await inTask(home(), 'shop_db', 'cat /data/table'), 'orders');
  });

  it('is announced to wait when its node is drained, and starts empty when told to', async () => {
    const drain = ['node', 'update', '--availability', 'drain'];
    const preview = await shoal(first(), ...drain, '--dry-run', home().name);
    assert.match(preview.stdout, /shop_db\.1 +wait .*waits for .*, which has the volume shop_data \(drained\)/);
    const drained = await shoal(first(), ...drain, home().name);
    const [hint, cost = ''] = drained.stderr.split('\n');
    assert.match(hint!, new RegExp(`^this moves no data: .* shoal node drain ${home().name}$`));
    assert.match(cost, /^shop_db\.1 waits for .*, which has the volume shop_data \(drained\); /);
    await waits('shop_db', 'drained');
    const update = await shoal(first(), 'service', 'update', '--start-empty', 'shop_db');
    assert.equal(update.code, 0, update.stderr);
    const [task] = await converged(first(), 'shop_db', 1);
    const { stdout } = await shoal(first(), 'node', 'inspect', '--format', '{{.Description.Hostname}}', task!.NodeID);
    assert.notEqual(stdout.trim(), home().name);
    const host = hosts().find(({ name }) => name === stdout.trim()) as Host;
    assert.equal(await inTask(host, 'shop_db', 'ls /data'), '');
  });

  it('learns at once of a volume that a prune has removed', async () => {
    const listed = (expected: string) =>
      eventually(async () => {
        const flags = ['--no-size', '--filter', 'name=pruned', '--format', '{{.Name}}'];
        const { code, stdout, stderr } = await shoal(first(), 'volume', 'ls', ...flags);
        return code === 0 && stdout.trim() === expected ? undefined : stdout + stderr;
      });
    await docker(home(), 'engine', 'volume', 'create', '--label', 'pruned', 'pruned');
    await listed('pruned');
    const version = await docker(home(), 'engine', 'version', '--format', '{{.Server.APIVersion}}');
    const all = Number(version.stdout) >= 1.42 ? ['--all'] : [];
    await docker(home(), 'engine', 'volume', 'prune', '--force', '--filter', 'label=pruned', ...all);
    await listed('');
  });
});
