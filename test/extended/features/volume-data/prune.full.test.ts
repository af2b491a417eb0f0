import assert from 'node:assert/strict';
import { ProtectionContainer } from '../../../../src/features/volume-data/protection/protection-container.js';
import type { Host } from '../../../../src/lab/hosts/host.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { seededRandom } from '../../../../src/model/random.js';
import { DockerEngine } from '../../../../src/worker/engine/docker-engine.js';
import {
  addStandby,
  awaitProblem,
  createDatabase,
  inDatabase,
  onEngine,
  problemsOf,
  protectionOn,
} from '../../../helpers/data-lab.js';
import { eventually } from '../../../helpers/eventually.js';
import { docker, formCluster, shoal, shoalOutput, useTestLab } from '../../../helpers/lab.js';
import { nodesReady } from '../../../helpers/service.js';

describe('the protection from docker system prune', function () {
  this.timeout(240_000);
  const lab = useTestLab(2);
  const manager = () => lab().hosts[0]!;
  const worker = () => lab().hosts[1]!;
  const run = (line: string) => shoalOutput(manager(), ...line.split(' '));
  const dataVolumes = (host: Host) => onEngine(host, 'volume', 'ls', '--quiet', '--filter=name=data');
  const awaitProtection = (host: Host) =>
    eventually(
      async () => (await protectionOn(host, '--filter=volume=data')).length === 1,
      'data is protected',
      60_000,
    );

  /** Prunes all that can be, and checks that only an unused volume has gone. */
  async function prune(host: Host, at: 'engine' | 'cluster'): Promise<void> {
    const before = await dataVolumes(host);
    const image = await onEngine(host, 'images', '--quiet', 'shoal/web:1');
    await onEngine(host, 'volume', 'create', 'unused-data');
    const [version] = await onEngine(host, 'version', '--format={{.Server.APIVersion}}');
    for (const line of ['system prune -af --volumes', ...(Number(version) >= 1.42 ? ['volume prune -af'] : [])]) {
      const { code, stderr } = await docker(host, at, ...line.split(' '));
      assert.equal(code, 0, stderr);
    }
    assert.deepEqual(await dataVolumes(host), before);
    await onEngine(host, 'tag', ...image, 'shoal/web:1'); // an image in use keeps only one of its tags
  }

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    // No registry has the image, so a container keeps it from the prunes.
    for (const host of lab().hosts)
      await onEngine(host, 'run', '-d', '--restart=always', '--network=none', 'shoal/web:1');
    await createDatabase(manager(), worker());
    await inDatabase(worker(), 'echo kept >/data/file; sync');
    await awaitProtection(worker());
  });

  it('keeps the volume of a task that waits for its drained node', async () => {
    await run(`node drain --keep-data ${worker().name}`);
    await prune(worker(), 'engine');
    await run(`node update --availability=active ${worker().name}`);
    assert.equal(await inDatabase(worker(), 'cat /data/file'), 'kept');
  });

  it('lasts through a reboot, without managers and without a daemon', async () => {
    await manager().signalDaemon('SIGSTOP');
    await worker().crash();
    await worker().start();
    await prune(worker(), 'engine');
    await worker().signalDaemon('SIGKILL');
    await prune(worker(), 'engine');
    await worker().startDaemon();
    await manager().signalDaemon('SIGCONT');
    assert.equal(await inDatabase(worker(), 'cat /data/file'), 'kept');
  });

  it('is not paused for a copy, and keeps the standby of a lost node', async () => {
    await addStandby(manager());
    const paused = await onEngine(
      worker(),
      'events',
      '--since=1h',
      `--until=${(Date.now() / 1000).toFixed(3)}`,
      '--filter=event=pause',
      '--format={{.Actor.Attributes.name}}',
    );
    assert.deepEqual([...new Set(paused.map((name) => name.split('.')[0]))], ['db']);
    await worker().crash();
    await eventually(
      async () => (await onEngine(manager(), 'ps', '-q', '--filter=name=copier-receive')).length === 0,
      'the copier ends',
      90_000,
    );
    await prune(manager(), 'cluster');
    await eventually(
      async () => (await shoal(manager(), 'volume', 'promote', '--dry-run', 'data')).code === 0,
      'a promotion is offered',
      60_000,
    );
    await run(`node update --label-add shoal.powered-off=${new Date().toISOString()} ${worker().name}`);
    await run('volume promote data');
    assert.equal(await inDatabase(manager(), 'cat /data/file'), 'kept');
    await run('service update --volume-copies=0 db');
  });

  it('keeps outdated and old copies until they are discarded', async () => {
    const checkCopyOn = async (host: Host) => {
      await eventually(
        async () => /^shoal-copy-\w+-old-data$/.test((await dataVolumes(host)).join()),
        'it is set aside',
        90_000,
      );
      await prune(host, 'engine');
      await run('volume discard data');
      const isClean = async () =>
        [...(await onEngine(host, 'volume', 'ls', '-q')), ...(await protectionOn(host))].length === 0;
      await eventually(isClean, 'nothing is left', 60_000);
    };
    await worker().start();
    await checkCopyOn(worker());
    await run(`volume move data ${worker().name}`);
    await checkCopyOn(manager());
  });

  it('starts no container on the target while a move has stopped the task', async () => {
    const eventsOn = async (host: Host, action: string, name: string) => {
      const format = '--format={{.TimeNano}} {{.Actor.Attributes.name}}';
      const lines = await onEngine(
        host,
        'events',
        '--since=1h',
        `--until=${(Date.now() / 1000).toFixed(3)}`,
        `--filter=event=${action}`,
        format,
      );
      return lines.filter((line) => line.includes(` ${name}`)).map(Number.parseFloat);
    };
    const stopped = (await eventsOn(manager(), 'die', 'db.1')).at(-1)!;
    const started = (await eventsOn(worker(), 'start', 'db.1')).at(-1)!;
    const created = await eventsOn(worker(), 'create', 'shoal-copier-protection');
    assert.ok(stopped < started && created.length > 0);
    assert.deepEqual(
      created.filter((time) => time > stopped && time < started),
      [],
    );
  });

  it('ends at its stop signal, so that no shutdown waits for it, and is started again', async () => {
    await onEngine(worker(), 'stop', '-t', '3600', ...(await protectionOn(worker())));
    await awaitProtection(worker());
  });

  it('is a problem in status while its image is damaged, and repairs itself', async () => {
    await onEngine(worker(), 'tag', 'shoal/web:1', 'shoal-volume-protection:1');
    await onEngine(worker(), 'rm', '--force', ...(await protectionOn(worker())));
    assert.match((await awaitProblem(manager(), 'volumes-unprotected')).Details, /sleep/);
    await eventually(
      async () => (await problemsOf(manager(), 'volumes-unprotected')).length === 0,
      'it is repaired',
      60_000,
    );
    await awaitProtection(worker());
  });

  it('keeps the volume of a service that is scaled to 0, that of a removed one, and one in the trash', async () => {
    const isStopped = async () => (await onEngine(worker(), 'ps', '-aq', '--filter=name=^db')).length === 0;
    for (const line of ['service scale db=0', 'service rm db']) {
      await run(line);
      await eventually(isStopped, 'its containers are gone');
      await prune(worker(), 'engine');
    }
    await run('volume rm data');
    await prune(worker(), 'engine');
    await run('trash restore data');
    await createDatabase(manager(), worker());
    assert.equal(await inDatabase(worker(), 'cat /data/file'), 'kept');
    await run('service rm db');
    await run('volume rm data');
    await run('trash empty');
  });

  it('keeps an anonymous volume that the next task is to get', async () => {
    await createDatabase(manager(), worker(), '--mount=type=volume,target=/tables');
    await inDatabase(worker(), 'echo kept >/tables/file');
    await addStandby(manager());
    await run(`node drain --keep-data ${worker().name}`);
    await prune(worker(), 'engine');
    await run(`node update --availability=active ${worker().name}`);
    assert.equal(await inDatabase(worker(), 'cat /tables/file'), 'kept');
  });

  it('also holds with shoal.volume.on-loss=start-empty', async () => {
    await run('swarm update --volume-on-loss=start-empty --confirm volume-on-loss');
    await run(`node drain --keep-data ${worker().name}`);
    await prune(worker(), 'engine');
    await run(`node update --availability=active ${worker().name}`);
    assert.equal(await inDatabase(worker(), 'cat /tables/file'), 'kept');
    await run('swarm update --volume-on-loss=wait');
  });

  it('ends when the node leaves', async () => {
    await awaitProtection(worker());
    await shoalOutput(worker(), 'swarm', 'leave');
    await onEngine(worker(), 'volume', 'rm', 'data');
  });

  function containerOf(nodeID: string, seed = 1): ProtectionContainer {
    const { access } = new DockerEngine(worker().engineSocket, systemClock);
    return new ProtectionContainer(access, nodeID, seededRandom(seed));
  }

  it('never creates a volume that has just been removed, and still protects the others', async () => {
    await onEngine(worker(), 'volume', 'create', 'other');
    const container = containerOf('former');
    await container.protect(['data', 'other']);
    assert.deepEqual([await dataVolumes(worker()), await container.protectedNames()], [[], ['other']]);
  });

  it('replaces the container of a former node, but then leaves those of daemons that share its engine', async () => {
    const [first, second] = [containerOf('first', 2), containerOf('second', 3)];
    await first.protect(['other']);
    assert.equal((await protectionOn(worker())).length, 1);
    for (const container of [second, first, second]) await container.protect(['other']);
    assert.equal((await protectionOn(worker())).length, 2);
  });
});
