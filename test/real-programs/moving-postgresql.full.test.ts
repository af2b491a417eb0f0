import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import type { VolumeMove } from '../../src/model/types.js';
import { eventually } from '../helpers/eventually.js';
import { api, docker, formCluster, shoal, shoalOutput } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { dataFolder, lockingServer, NumberedRows } from '../helpers/real-programs/numbered-rows.js';
import { Pgbench } from '../helpers/real-programs/pgbench.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { hasAllCases } from '../helpers/seeds.js';
import { converged, leaderOf, nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { locateTask } from '../helpers/task-shell.js';

const phases = ['waiting', 'filling', 'preparing', 'stopping', 'finishing', 'installing', 'done'];
const victims = ['source', 'target', 'leader'];
/** All cases: each victim in each phase, which takes several minutes. */
const faults = hasAllCases ? phases.slice(1).flatMap((phase) => victims.map((victim) => [victim, phase])) : [];

describe('PostgreSQL under pgbench, whose volume moves', function () {
  this.timeout(300_000);
  const programs = useProgram('postgresql');
  const lab = useSharedLab();
  /** It never has the database, and clients connect to it. */
  const entrance = () => lab().hosts[0] as Host;
  const run = (line: string) => shoalOutput(entrance(), ...line.split(' '));
  let rows: NumberedRows | undefined;
  let pgbench: Pgbench | undefined;

  before(async () => {
    await Promise.all([formCluster(lab(), 3), loadImage(lab().hosts.slice(1), 'postgres:18')]);
    await nodesReady(entrance(), 3);
    await shoalOutput(
      entrance(),
      ...'service create -d --no-resolve-image --name db -p 5432:5432 --constraint node.hostname!=node1'.split(' '),
      ...['--mount', `source=data,target=${dataFolder}`, 'postgres:18', 'sh', '-c', lockingServer],
    );
    rows = new NumberedRows(lab(), programs, entrance().address);
    rows.start();
    await rows.awaitRow();
    pgbench = new Pgbench(lab(), programs, entrance().address);
    await pgbench.fill(1);
    pgbench.start(20);
  });
  after(() => Promise.all([rows?.stop(), pgbench?.stop()]));

  async function moves(seenBy = entrance()): Promise<VolumeMove[]> {
    const { status, body } = await api<{ Moves: VolumeMove[] }>(seenBy, 'GET', '/shoal/volume-moves');
    return status === 200 ? body.Moves : [];
  }

  async function places(): Promise<{ source: Host; target: Host }> {
    const { host: source } = await locateTask(lab(), (await converged(entrance(), 'db', 1))[0]!);
    return { source, target: lab().hosts.find((host) => host !== source && host !== entrance())! };
  }

  /** Waits until one engine has a volume of that name, and the database serves from it with all its transactions. */
  async function soundOn(home: Host): Promise<void> {
    await nodesReady(entrance(), 3);
    await eventually(async () => {
      const listed = await Promise.all(lab().hosts.map((host) => docker(host, 'engine', 'volume', 'inspect', 'data')));
      const having = lab().hosts.filter((_, at) => listed[at]!.code === 0);
      return having.length === 1 && having[0] === home ? undefined : `it is on ${having.map(({ name }) => name)}`;
    });
    await rows!.awaitRow();
    assert.equal((await places()).source.name, home.name);
    assert.deepEqual(await rows!.lostRows(), []);
    assert.deepEqual([...new Set(await rows!.starts())], ['only']);
    const sums = await pgbench!.sums();
    assert.equal(new Set(sums).size, 1, `${sums}`);
  }

  it('goes along when its node is drained, and comes back by volume move', async () => {
    const { source, target } = await places();
    await run(`node drain ${source.name}`);
    await soundOn(target);
    await run(`node update --availability active ${source.name}`);
    await run(`volume move data ${source.name}`);
    await soundOn(source);
  });

  it('runs on where it is if a container that is no task has the volume, also on a drained node', async () => {
    const { source } = await places();
    const [before] = await converged(entrance(), 'db', 1);
    await docker(source, 'engine', 'create', '--name', 'by-hand', '-v', 'data:/data', 'postgres:18');
    const { code, stderr } = await shoal(entrance(), 'node', 'drain', source.name);
    assert.equal(code, 1);
    assert.match(stderr, /by-hand .* is not a task/);
    await soundOn(source);
    assert.equal((await converged(entrance(), 'db', 1))[0]!.ID, before!.ID);
    await docker(source, 'engine', 'rm', 'by-hand');
    await run(`node update --availability active ${source.name}`);
  });

  for (const [victim, phase = ''] of faults) {
    it(`loses nothing when the ${victim} is killed in the phase ${phase}`, async () => {
      const { source, target } = await places();
      const host =
        victim === 'leader' ? await leaderOf(lab().hosts, entrance()) : victim === 'source' ? source : target;
      const earlier = new Set((await moves()).map(({ ID }) => ID));
      const move = async () => (await moves()).find(({ ID }) => !earlier.has(ID));
      await run(`volume move --detach data ${target.name}`);
      let seen: VolumeMove | undefined;
      const reaching = (isReached: (Phase: string) => boolean) => async () => {
        seen = await move();
        return seen && isReached(seen.Phase) ? undefined : `the move is ${seen?.Phase}: ${seen?.Message}`;
      };
      await eventually(
        reaching((Phase) => Phase === 'failed' || phases.indexOf(Phase) >= phases.indexOf(phase)),
        120_000,
        5,
      );
      assert.notEqual(seen!.Phase, 'failed', seen!.Error);
      const killedIn = seen!.Phase;
      if (victim === 'leader') await host.signalDaemon('SIGKILL').then(() => host.startDaemon());
      else await host.crash().then(() => host.start());
      await eventually(reaching((Phase) => Phase === 'done' || Phase === 'failed'));
      console.log(`      killed in ${killedIn}: ${seen!.Phase} ${seen!.Error ?? ''}`);
      await soundOn(seen!.Phase === 'done' ? target : source);
    });
  }
});
