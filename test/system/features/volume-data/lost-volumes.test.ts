import assert from 'node:assert/strict';
import type { Problem } from '../../../../src/model/status/report.js';
import { directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import { bucket } from '../../../helpers/backup-cluster.js';
import { RecoveringCluster } from '../../../helpers/recovering-cluster.js';
import { hasAllCases, itInFull } from '../../../helpers/seeds.js';
import { commandIn } from '../../../helpers/suggested-commands.js';

const backups = (repository = bucket) =>
  `--volume-backup manual --volume-backup-repository ${repository} --volume-backup-password key`;

describe('a lost volume', () => {
  let cluster: RecoveringCluster;
  beforeEach(async () => {
    cluster = await new RecoveringCluster().start();
  });
  afterEach(() => cluster.stop());

  async function deployWithBackup(flags = backups()): Promise<void> {
    await cluster.deploy(flags);
    await cluster.run('shoal volume backup data');
  }

  const followAdvice = async (at = 0) => cluster.run((await cluster.advice()).at(at)!);
  const remove = () => cluster.run('shoal node rm --force node1');
  const losses: Record<string, () => unknown> = {
    'is down with': () => cluster.crash(),
    'has joined again without': () => cluster.reinstall(),
    'was removed with': remove,
    'no longer has': () => cluster.prune(),
  };

  for (const [event, lose] of Object.entries(losses)) {
    for (const [at, content] of ['standby', 'backup 1', 'empty'].entries()) {
      if (!hasAllCases && event !== 'was removed with') continue;
      it(`is an error if its node ${event} it, and printed command ${at + 1} starts the task with: ${content}`, async () => {
        await deployWithBackup(`${backups()} --constraint 'node.hostname == node1'`);
        cluster.addStandby('node2');
        await lose();
        assert.deepEqual(cluster.served(), []);
        assert.match(
          (await cluster.try('shoal status')).out,
          new RegExp(`^error: node1 ${event} data.*\n.*wait.*no data is lost`, 'm'),
        );
        const commands = await cluster.advice();
        assert.equal(commands.length, 3);
        const listed = await cluster.run('shoal service ps --no-trunc --format {{.Error}} db');
        assert.deepEqual(listed.match(/shoal [^;"\n]*/g), commands);
        await cluster.run(commands[at]!);
        assert.deepEqual([cluster.served(), await cluster.problems('volume-lost')], [[content], []]);
        await cluster.run('shoal service update -d --force db');
        assert.deepEqual(cluster.served(), [content]);
      });
    }
  }

  it('is waited for if its node is removed before the source of its move has set the old copy aside', async () => {
    await cluster.deploy('');
    cluster.crash('node2');
    const left = { ID: 'old', NodeID: 'node2', HeirNodeID: 'node1', IsInPlace: true, Volumes: [{ Name: 'data' }] };
    cluster.nodes.commit([{ Action: 'create', VolumeCopy: { ...left, Purpose: 'moved' } }]);
    await cluster.run('shoal node rm --force --accept-data-loss node1');
    assert.deepEqual(cluster.served(), []);
    assert.equal((await cluster.problems('volume-lost')).length, 1);
  });

  itInFull('is not given up when a rollback brings back the constraint to its former node', async () => {
    await deployWithBackup(`${backups()} --constraint node.hostname==node1`);
    await cluster.crash();
    await followAdvice();
    await cluster.run('shoal service rollback -d db');
    for (const task of cluster.nodes.running('db')) cluster.nodes.report(task, 'failed');
    cluster.settle();
    assert.deepEqual(cluster.served(), []);
    await cluster.run((await cluster.try('shoal status')).out.match(/shoal service update [^;\n]*/)![0]);
    assert.deepEqual(cluster.served(), ['backup 1']);
  });

  async function deployWithDirectory(): Promise<void> {
    const mount = '--mount type=bind,source=/srv/app,target=/data --volume-directories /srv/app';
    await cluster.run(`shoal service create -d --no-resolve-image --name db ${mount} ${backups()} db:1`);
    await cluster.run('shoal volume backup /srv/app/');
    assert.match(await cluster.run('shoal volume backups /srv/app'), /11111111/);
    cluster.nodes.addNode('node2');
  }

  itInFull('that is a host directory is backed up again after an empty start on its reinstalled machine', async () => {
    await deployWithDirectory();
    await cluster.reinstall();
    await cluster.run('shoal service update -d --constraint-add node.hostname==node1 --start-empty db');
    await cluster.run('shoal volume backup db');
    assert.deepEqual(
      [...cluster.nodes.store.list('Volume')].map(({ IsGivenUp, Generation }) => [IsGivenUp, Generation! > 0]),
      [[false, true]],
    );
  });

  for (const [event, lose] of Object.entries(losses).slice(0, 3)) {
    itInFull(`that is a host directory is waited for and restored if its node ${event} it`, async () => {
      await deployWithDirectory();
      await lose();
      assert.deepEqual(cluster.nodes.nodesOf('db'), []);
      assert.equal((await cluster.problems('volume-lost'))[0]!.Message, `node1 ${event} /srv/app`);
      await followAdvice();
      const [restore] = cluster.nodes.store.list('VolumeChange');
      assert.deepEqual([cluster.nodes.nodesOf('db'), await cluster.problems('volume-lost')], [[restore!.ToNodeID], []]);
    });
  }

  for (const constraint of ['', 'node.platform.os!=windows', "'node.id == node1'"]) {
    it(`that is a host directory is used as it is once the owner confirms that its machine has kept it, with ${constraint || 'no constraint'}`, async () => {
      await deployWithDirectory();
      if (constraint) await cluster.run(`shoal service update -d --constraint-add ${constraint} db`);
      cluster.reinstall();
      await cluster.run(commandIn((await cluster.problems('volume-lost'))[0]!.Details));
      assert.deepEqual([cluster.nodes.nodesOf('db'), await cluster.problems('volume-lost')], [['new'], []]);
    });
  }

  for (const [choice, commandOf] of Object.entries({
    'as it is': ({ Details }: Problem) => commandIn(Details),
    empty: ({ Alternatives }: Problem) => Alternatives!.at(-1)!.Command,
  })) {
    it(`that is a shared host directory is used ${choice} by all services, although their constraints name the former node`, async () => {
      const flags =
        '--mount type=bind,source=/srv/app,target=/data --volume-directories /srv/app --constraint node.id==node1';
      for (const name of ['db', 'worker'])
        await cluster.run(`shoal service create -d --no-resolve-image --name ${name} ${flags} ${backups()} db:1`);
      cluster.reinstall();
      await cluster.run(commandOf((await cluster.problems('volume-lost'))[0]!));
      assert.deepEqual([cluster.nodes.nodesOf('db'), cluster.nodes.nodesOf('worker')], [['new'], ['new']]);
    });
  }

  it('that is a host directory gets no advice that would pin the other replicas to its machine', async () => {
    await deployWithDirectory();
    await cluster.run('shoal service update -d --replicas 2 --replicas-max-per-node 1 db');
    assert.deepEqual(cluster.nodes.nodesOf('db'), ['node1', 'node2']);
    cluster.reinstall();
    assert.deepEqual(
      (await cluster.problems('volume-lost')).map(({ Details }) => Details),
      [''],
    );
  });

  itInFull('is waited for after the former node of a reinstalled machine is removed', async () => {
    await deployWithBackup();
    cluster.reinstall();
    assert.match(await cluster.run('shoal node rm node1'), /tasks wait until you recover it/);
    assert.deepEqual(cluster.served(), []);
    assert.match(await cluster.run('shoal volume ls --no-size'), /data.*node1.*Missing/);
    await cluster.run('shoal volume restore --node new data');
    assert.deepEqual([cluster.served(), cluster.nodes.store.count('Volume')], [['backup 1'], 1]);
  });

  itInFull('is only a warning on a node that was drained for a reboot', async () => {
    await cluster.deploy('');
    cluster.nodes.setNode('node1', { Availability: 'drain' });
    cluster.crash();
    assert.equal((await cluster.problems('volume-lost'))[0]!.Severity, 'warning');
  });

  it('keeps a standby that may be incomplete, says so, and advises the backup first', async () => {
    await deployWithBackup();
    cluster.addStandby('node2', '');
    await remove();
    const [problem] = await cluster.problems('volume-copy-found');
    assert.equal(problem?.Message, 'node2 has a copy of data that may be incomplete');
    await followAdvice();
    assert.deepEqual(cluster.served(), ['backup 1']);
  });

  itInFull('keeps its copy if a reinstalled machine gets an empty volume of its name', async () => {
    await cluster.deploy('');
    cluster.addStandby('node2');
    cluster.reinstall();
    cluster.nodes.createVolume('new', 'data');
    cluster.settle();
    await cluster.run((await cluster.problems('volume-copy-outdated'))[0]!.Remedy.split('"')[1]!);
    assert.deepEqual(cluster.served(), ['standby']);
  });

  for (const [nodeID, lose] of [
    ['node1', () => cluster.prune()],
    ['new', () => cluster.reinstall()],
  ] as const) {
    for (const [at, content] of ['standby', 'backup 1', 'empty'].entries()) {
      itInFull(
        `is not replaced by an empty one of its name on ${nodeID}, and command ${at + 1} starts with: ${content}`,
        async () => {
          await deployWithBackup();
          cluster.addStandby('node2');
          await lose();
          cluster.nodes.emptied.add('data');
          cluster.nodes.createVolume(nodeID, 'data');
          cluster.settle();
          assert.deepEqual(cluster.served(), []);
          assert.match((await cluster.problems('volume-lost'))[0]!.Message, /^node1 has no data in data/);
          await followAdvice(at);
          assert.deepEqual([cluster.served(), await cluster.problems('volume-lost')], [[content], []]);
          cluster.nodes.emptied.add('data'); // its own task may empty it
          await cluster.run('shoal service update -d --force db');
          assert.equal(cluster.served().length, 1);
        },
      );
    }
  }

  for (const [at, way] of ['a restore', 'an empty start'].entries()) {
    it(`that is an emptied host directory is waited for until ${way}`, async () => {
      await deployWithDirectory();
      cluster.nodes.emptied.add(directoryVolumeName('/srv/app'));
      await cluster.run('shoal service update -d --force --restart-condition none db');
      assert.deepEqual(cluster.nodes.nodesOf('db'), []);
      assert.equal((await cluster.problems('volume-lost'))[0]!.Message, 'node1 has no data in /srv/app');
      await followAdvice(at);
      assert.deepEqual([cluster.nodes.nodesOf('db'), await cluster.problems('volume-lost')], [['node1'], []]);
      await cluster.run('shoal service update -d --force db');
      assert.deepEqual(cluster.nodes.nodesOf('db'), ['node1']);
    });
  }

  it('is not one that a failed move has created on a former node, and removed again', async () => {
    await cluster.deploy('');
    cluster.addStandby('node2');
    await cluster.run('shoal volume promote --copy standby data');
    const [copy] = cluster.nodes.store.list('VolumeCopy');
    const earlier = { ...copy, ID: 'earlier', NodeID: 'node3', HeirNodeID: 'node1' };
    cluster.nodes.commit([{ Action: 'create', VolumeCopy: earlier }]);
    cluster.nodes.createVolume('node1', 'data');
    cluster.settle();
    cluster.nodes.removeVolume('node1', 'data');
    cluster.settle();
    assert.equal(cluster.nodes.store.volumeOn('node1', 'data')?.IsMissing, undefined);
  });

  itInFull('is waited for however long ago its only manual backup was made', async () => {
    await cluster.deploy('');
    await cluster.run(`shoal volume backup --repository ${bucket} --password-secret key data`);
    cluster.nodes.advanceClock(40 * 24 * 3_600_000);
    cluster.settle();
    await remove();
    assert.match((await cluster.advice())[0]!, /volume restore/);
  });

  itInFull('is found when the machine of a removed node joins again with its disk', async () => {
    await deployWithBackup();
    await remove();
    cluster.nodes.rejoin('node1', 'again');
    cluster.settle();
    assert.deepEqual([cluster.served(), await cluster.advice()], [['current'], []]);
  });

  itInFull('is waited for if the managers know a repository, but no backup in it', async () => {
    await deployWithBackup();
    const [record] = cluster.nodes.store.list('VolumeBackup');
    cluster.nodes.commit([{ Action: 'update', VolumeBackup: { ...record, Last: null, LastGood: null } }]);
    await remove();
    await followAdvice();
    assert.deepEqual(cluster.served(), ['backup 1']);
  });

  itInFull('is waited for if it has only a copy, and by a service that is created again', async () => {
    await cluster.deploy('');
    cluster.addStandby('node2');
    await cluster.run('shoal service rm db');
    await remove();
    await cluster.deploy('', []);
    assert.deepEqual(cluster.served(), []);
    await followAdvice();
    assert.deepEqual(cluster.served(), ['standby']);
  });

  itInFull('without a backup or a copy is an error too, and is given up with its node', async () => {
    await cluster.deploy('');
    cluster.crash();
    assert.deepEqual(await cluster.advice(), ['shoal service update --start-empty db']);
    await assert.rejects(remove(), /bring node1 back, and move it/);
    await cluster.run('shoal node rm --force --accept-data-loss node1');
    assert.deepEqual(cluster.served(), ['empty']);
  });

  describe('whose service is constrained to its node, which is down,', () => {
    const startEmpty = (flags = '') => cluster.run(`shoal service update -d --start-empty ${flags} db`);
    const isGivenUp = () => [...cluster.nodes.store.list('Volume')].some(({ IsGivenUp }) => IsGivenUp);
    async function loseNode(): Promise<void> {
      await cluster.deploy(`--constraint 'node.hostname == node1' --constraint node.hostname!=other`);
      cluster.crash();
    }

    it('is not given up by an empty start that would start nothing, and the advised flag starts it', async () => {
      await loseNode();
      const { code, err } = await cluster.try('shoal service update -d --start-empty db');
      assert.deepEqual([code, isGivenUp()], [1, false]);
      const flags = /on another node, add (.*)/.exec(err)![1]!;
      assert.equal(flags, `--constraint-rm 'node.hostname == node1'`);
      await startEmpty(flags);
      assert.deepEqual(cluster.served(), ['empty']);
    });

    it('is not given up while the other nodes are paused', async () => {
      await loseNode();
      for (const node of ['node2', 'node3']) await cluster.run(`shoal node update --availability pause ${node}`);
      await assert.rejects(startEmpty(), /would give up its data and start nothing/);
    });

    it('is given up if the owner accepts the loss', async () => {
      await loseNode();
      assert.match(await startEmpty('--accept-data-loss'), /constraints of db, so its tasks still wait/);
      assert.deepEqual([isGivenUp(), cluster.served()], [true, []]);
    });
  });

  it('is given up with its node under --volume-on-loss start-empty', async () => {
    cluster.nodes.setOnLoss('start-empty');
    await deployWithBackup();
    cluster.crash();
    assert.equal((await cluster.problems('volume-lost'))[0]!.Severity, 'warning');
    await cluster.run('shoal node rm --force --accept-data-loss node1');
    assert.deepEqual(cluster.served(), ['empty']);
  });

  itInFull('is restored from the repository of a manual backup, on a node that has its directory', async () => {
    await cluster.deploy('');
    await cluster.run("shoal volume backup --repository '/mnt/my backups' --password-secret key data");
    cluster.reinstall();
    assert.match((await cluster.problems('volume-lost'))[0]!.Remedy, /once node1 has the directory \/mnt\/my backups/);
    await followAdvice();
    assert.deepEqual([cluster.served(), cluster.nodes.nodesOf('db')], [['backup 1'], ['new']]);
  });

  itInFull('is restored although its service has gained a volume since, which starts empty', async () => {
    await deployWithBackup();
    await cluster.run('shoal service update -d --mount-add source=cache,target=/cache db');
    await remove();
    assert.match(await followAdvice(), /the volume cache is not in this backup, and starts empty/);
    assert.deepEqual([cluster.served(), cluster.served('cache')], [['backup 1'], ['empty']]);
  });

  itInFull('of each replica gets its own backup, even on the reinstalled machine of another', async () => {
    cluster.nodes.addNode('node2');
    await cluster.deploy(`${backups()} --replicas 2`, ['node3']);
    const [first, second] = cluster.nodes.nodesOf('db');
    for (const node of [first, second]) await cluster.run(`shoal volume backup --node ${node} data`);
    cluster.crash(first);
    cluster.reinstall(second);
    await cluster.run(`shoal volume restore --force --from ${first} --node new data`);
    assert.deepEqual(cluster.served(), ['backup 1']);
    await followAdvice();
    assert.deepEqual(cluster.served(), ['backup 1', 'backup 2']);
  });

  itInFull('with dumps gets the dump in a volume of its own', async () => {
    await deployWithBackup(`${backups()} --volume-backup-command pg_dump`);
    cluster.crash();
    for (const command of await cluster.advice()) await cluster.run(command);
    assert.deepEqual([cluster.served(), [...cluster.nodes.store.volumesNamed('data-dump')].length], [['empty'], 1]);
  });

  itInFull('is given up without the volumes that its node still has', async () => {
    await deployWithBackup(`${backups()} --mount source=cache,target=/cache`);
    await cluster.prune('cache');
    assert.match((await cluster.problems('volume-lost'))[0]!.Remedy, /also rolls back the task's other volumes/);
    const { Version } = cluster.nodes.store.volumeOn('node1', 'data')!;
    await followAdvice(-1);
    assert.deepEqual(
      [cluster.served(), cluster.nodes.store.volumeOn('node1', 'data')!.Version],
      [['current'], Version],
    );
  });

  itInFull('that its service no longer mounts holds up neither the task nor its backups', async () => {
    await deployWithBackup(`${backups()} --mount source=cache,target=/cache`);
    await cluster.run('shoal service update -d --accept-data-loss --mount-rm /cache db');
    await cluster.prune('cache');
    await cluster.run('shoal volume backup data');
    assert.deepEqual([cluster.served(), await cluster.advice()], [['current'], []]);
  });

  itInFull('keeps its copy after an empty start: status prints the way back, and no discard', async () => {
    await cluster.deploy('');
    cluster.addStandby('node3');
    await remove();
    await followAdvice(-1);
    assert.deepEqual([cluster.served(), await cluster.advice()], [['empty'], []]);
    await cluster.run((await cluster.problems('volume-copy-outdated'))[0]!.Remedy.split('"')[1]!);
    assert.deepEqual(cluster.served(), ['standby']);
  });

  itInFull('is not advised a backup, however overdue that is', async () => {
    await deployWithBackup(backups().replace('manual', "'* * * * *'"));
    cluster.crash();
    cluster.nodes.advanceClock(3_600_000);
    cluster.settle();
    assert.doesNotMatch((await cluster.advice()).join('\n'), /volume backup/);
  });

  it('has events for the start and the end of its promotion and its restore', async () => {
    await deployWithBackup();
    cluster.addStandby('node2');
    cluster.powerOff();
    await cluster.run('shoal volume promote data && shoal volume restore --force data');
    const events = cluster.events.filter(({ Type }) => Type === 'volume');
    assert.deepEqual(
      events.map(
        ({ Action, Actor: { ID, Attributes } }) => `${Action} ${ID} ${Attributes['node.id']} ${Attributes.state}`,
      ),
      [
        'promote data node2 started',
        'promote data node2 done',
        'restore data node2 started',
        'restore data node2 done',
      ],
    );
  });
});
