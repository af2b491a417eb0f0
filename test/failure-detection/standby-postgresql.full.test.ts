import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Host } from '../../src/lab/hosts/host.js';
import type { VolumeCopyDetails, VolumeMove } from '../../src/model/types.js';
import { copyVolumeName } from '../../src/model/volume/copies.js';
import { eventually } from '../helpers/eventually.js';
import { api, docker, formCluster, shoalOutput } from '../helpers/lab.js';
import { readCopiedDatabase } from '../helpers/real-programs/copied-database.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { dataFolder, lockingServer, NumberedRows } from '../helpers/real-programs/numbered-rows.js';
import { Pgbench } from '../helpers/real-programs/pgbench.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { hasAllCases, itInFull, scaled } from '../helpers/seeds.js';
import { converged, nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { locateTask } from '../helpers/task-shell.js';

const copies = scaled(2);
const maxLoss_s = 300;

describe('PostgreSQL under pgbench, with a standby copy', function () {
  this.timeout(300_000 + copies * 30_000);
  const programs = useProgram('postgresql');
  const lab = useSharedLab();
  /** It never has the database, and clients connect to it. */
  const entrance = () => lab().hosts[0] as Host;
  const run = (line: string) => shoalOutput(entrance(), ...line.split(' '));
  let rows: NumberedRows;
  let pgbench: Pgbench;
  /** The rows that promotions have left behind. */
  const givenUp = new Set<number>();

  before(async () => {
    await Promise.all([formCluster(lab(), hasAllCases ? 3 : 1), loadImage(lab().hosts.slice(1), 'postgres:18')]);
    await nodesReady(entrance(), 3);
    await shoalOutput(
      entrance(),
      ...'service create -d --no-resolve-image --name db -p 5432:5432 --constraint node.hostname!=node1'.split(' '),
      ...`--volume-copies 1 --volume-interval 5s --volume-failover auto --volume-max-loss ${maxLoss_s}s`.split(' '),
      ...['--mount', `source=data,target=${dataFolder}`, 'postgres:18', 'sh', '-c', lockingServer],
    );
    rows = new NumberedRows(lab(), programs, entrance().address);
    rows.start();
    await rows.awaitRow();
    pgbench = new Pgbench(lab(), programs, entrance().address);
    await pgbench.fill(1);
    pgbench.start(20);
    await eventually(async () => ((await pgbench.sums()).includes('') ? 'pgbench has not begun' : undefined));
  });
  after(() => Promise.all([rows?.stop(), pgbench?.stop()]));

  async function copiesFor(purpose: string): Promise<VolumeCopyDetails[]> {
    const { body } = await api<{ Copies: VolumeCopyDetails[] }>(entrance(), 'GET', '/shoal/volume-copies');
    return body.Copies.filter(({ Purpose, IsDiscarded }) => Purpose === purpose && !IsDiscarded);
  }

  /** Waits for a standby that has every write before the time. */
  async function standbyOf(time_ms: number): Promise<VolumeCopyDetails> {
    let found: VolumeCopyDetails | undefined;
    await eventually(async () => {
      found = (await copiesFor('standby')).find(({ StateAt }) => Date.parse(StateAt) > time_ms);
      return found ? undefined : `no copy is new enough: ${await run('volume ls')}`;
    });
    return found!;
  }

  /** Once the copy has all that was written so far. */
  async function places(): Promise<{ source: Host; target: Host }> {
    const { host: source } = await locateTask(lab(), (await converged(entrance(), 'db', 1))[0]!);
    await rows.awaitRow();
    return { source, target: lab().host((await standbyOf(Date.now())).Node) };
  }

  const commitOf = (number: number) => rows.commits.get(number)!;

  /** Waits until a client's row is confirmed by another server than its latest. Resolves with the time of that. */
  async function servedAnew(): Promise<number> {
    const { server } = commitOf(rows.confirmed.at(-1)!);
    const known = rows.confirmed.length;
    const first = () => rows.confirmed.slice(known).find((number) => commitOf(number).server !== server);
    await eventually(async () => (first() ? undefined : `no other server has begun: ${await run('service ps db')}`));
    return commitOf(first()!).at_ms;
  }

  async function lastMove(): Promise<VolumeMove> {
    return (await api<{ Moves: VolumeMove[] }>(entrance(), 'GET', '/shoal/volume-moves')).body.Moves.at(-1)!;
  }

  /** The database is sound on the target, and lacks no row but those of the time that the promotion names. Resolves with these. */
  async function checkPromotion(target: Host): Promise<number[]> {
    const { Kind, Phase, ToNode, StateAt, LossMilliseconds } = await lastMove();
    assert.deepEqual([Kind, Phase, ToNode], ['promotion', 'done', target.name]);
    const lost = (await rows.lostRows()).filter((number) => !givenUp.has(number));
    const isStated = (number: number) => {
      const after_ms = commitOf(number).at_ms - Date.parse(StateAt);
      return after_ms >= 0 && after_ms <= LossMilliseconds;
    };
    assert.deepEqual(lost.filter(isStated), lost);
    assert.ok(LossMilliseconds <= maxLoss_s * 1000, `${LossMilliseconds}`);
    const sums = await pgbench.sums();
    assert.equal(new Set(sums).size, 1, `${sums}`);
    assert.deepEqual([...new Set(await rows.starts())], ['only']);
    const real_ms = lost.length === 0 ? 0 : commitOf(lost.at(-1)!).at_ms - commitOf(lost[0]!).at_ms;
    console.log(`      lost ${lost.length} rows of ${Math.round(real_ms)} ms; stated: ${LossMilliseconds} ms`);
    for (const number of lost) givenUp.add(number);
    return lost;
  }

  /** The node that is back has put its data aside, and runs nothing on it. That has the lost rows, until it is discarded. */
  async function checkReturn(source: Host, lost: readonly number[]): Promise<void> {
    const has = async (name: string) => (await docker(source, 'engine', 'volume', 'inspect', name)).code === 0;
    await nodesReady(entrance(), 3);
    await eventually(async () => ((await has('data')) ? 'the outdated volume is still in place' : undefined));
    const [outdated, ...others] = await copiesFor('outdated');
    assert.deepEqual([outdated?.Node, outdated?.ExpiresAt, others], [source.name, undefined, []]);
    const name = copyVolumeName(outdated!.ID, 'data');
    const kept = await readCopiedDatabase(source, outdated!.ID, false);
    assert.deepEqual(
      lost.filter((number) => !kept.rows.has(number)),
      [],
    );
    const newest = rows.confirmed.findLast((number) => kept.rows.has(number))!;
    await rows.awaitRow();
    assert.notEqual(commitOf(rows.confirmed.at(-1)!).server, commitOf(newest).server);
    assert.deepEqual(await rows.lostRows(), [...givenUp]);
    await run(`volume discard ${outdated!.ID}`);
    await eventually(async () => ((await has(name)) ? 'the outdated copy is still there' : undefined));
  }

  itInFull(
    `has ${copies} copies in a row that start, with the right sums and rows, while checkpoints are forced`,
    async () => {
      let isChecking = true;
      const checkpoints = (async () => {
        for (; isChecking; await sleep(300)) await pgbench.ask('checkpoint');
      })();
      const check = async () => {
        for (let [count, after_ms] = [0, Date.now()]; count < copies; count++) {
          const { ID, Node, StateAt } = await standbyOf(after_ms);
          const copy = await readCopiedDatabase(lab().host(Node), ID, true);
          assert.equal(new Set(copy.sums).size, 1, `${copy.sums}`);
          const last = Math.max(...copy.rows);
          const isDue = (number: number) => number <= last || commitOf(number).at_ms < Date.parse(StateAt);
          assert.deepEqual(
            rows.confirmed.filter((number) => isDue(number) && !copy.rows.has(number)),
            [],
          );
          // The clone may be of a later round than the one that was listed.
          after_ms = Math.max(Date.parse(StateAt), rows.commits.get(last)?.at_ms ?? 0);
        }
      };
      await Promise.all([checkpoints, check().finally(() => (isChecking = false))]);
    },
  );

  it('serves again after a power cut, within the stated loss, and the node that returns keeps its outdated data aside', async () => {
    const { source, target } = await places();
    await rows.awaitRow();
    const cut_ms = Date.now();
    await source.crash();
    console.log(`      serving after ${(((await servedAnew()) - cut_ms) / 1000).toFixed(1)} s`);
    const lost = await checkPromotion(target);
    await source.start();
    await checkReturn(source, lost);
  });

  if (!hasAllCases) return;

  /** A daemon that hangs during a copy leaves the task paused beyond its lease. Only a task that writes puts the lease to the test. */
  function awaitWriteAfter(time_ms: number, client: NumberedRows, source: Host): Promise<void> {
    return eventually(async () => {
      if (client.commits.get(client.confirmed.at(-1)!)!.at_ms > time_ms) return undefined;
      const paused = (await docker(source, 'engine', 'ps', '--quiet', '--filter', 'status=paused')).stdout.trim();
      if (paused !== '') await docker(source, 'engine', 'unpause', paused);
      return 'the old task does not write';
    });
  }

  const faults = {
    'is cut off': [(host: Host) => host.partition(), (host: Host) => host.heal()],
    'has a daemon that hangs': [
      (host: Host) => host.signalDaemon('SIGSTOP'),
      (host: Host) => host.signalDaemon('SIGCONT'),
    ],
  } as const;
  for (const [fault, [begin, end]] of Object.entries(faults)) {
    it(`lets the old task confirm no write after the new one's first when its node ${fault}`, async () => {
      const { source, target } = await places();
      const local = new NumberedRows(lab(), programs, source.address, source);
      local.start();
      try {
        await local.awaitRow();
        const { server } = local.commits.get(local.confirmed.at(-1)!)!;
        await begin(source);
        const fault_ms = Date.now();
        await awaitWriteAfter(fault_ms, local, source);
        const first_ms = await servedAnew();
        const lost = await checkPromotion(target);
        await end(source);
        await checkReturn(source, lost);
        await local.awaitRow();
        const commits = [...local.commits.values(), ...rows.commits.values()];
        const last_ms = Math.max(...commits.filter((one) => one.server === server).map(({ at_ms }) => at_ms));
        const [last, first] = [last_ms, first_ms].map((at_ms) => ((at_ms - fault_ms) / 1000).toFixed(1));
        console.log(`      the old task's last write after ${last} s, the new one's first after ${first} s`);
        // The new server's start is before any write of it, also of pgbench.
        const started_ms = Date.parse(commitOf(rows.confirmed.at(-1)!).server.replace(/\+00$/, 'Z'));
        assert.ok(fault_ms < last_ms && last_ms < started_ms, `${[fault_ms, last_ms, started_ms]}`);
        const { StateAt, LossMilliseconds } = await lastMove();
        assert.ok(last_ms <= Date.parse(StateAt) + LossMilliseconds, `${[last_ms, StateAt, LossMilliseconds]}`);
      } finally {
        await Promise.all([end(source), local.stop()]);
      }
    });
  }

  it('waits for its owner without the label, says how old the copy is, and continues from it by volume promote', async () => {
    await run('service update --quiet --volume-failover manual db');
    const { source, target } = await places();
    await source.crash();
    const message = new RegExp(`${target.name} has a copy from .*shoal volume promote data`);
    await eventually(async () => {
      const listed = await run('service ps --no-trunc db');
      return message.test(listed) ? undefined : listed;
    });
    await run(`node update --label-add shoal.powered-off=${new Date().toISOString()} ${source.name}`);
    const [, output] = await Promise.all([servedAnew(), run('volume promote data')]);
    assert.match(output, /Promoted the copy of data on node\d .* at most .* of writes are lost/);
    const lost = await checkPromotion(target);
    await source.start();
    await checkReturn(source, lost);
  });

  it('has a sound copy again after a move to the node of its copy, and after a kill of either daemon', async () => {
    const { source: former, target: home } = await places();
    const steps = [
      () => run(`volume move data ${home.name}`),
      ...[home, former].map((host) => () => host.signalDaemon('SIGKILL').then(() => host.startDaemon())),
    ];
    for (const step of steps) {
      await step();
      await rows.awaitRow();
      const { ID, Node } = await standbyOf(Date.now());
      assert.equal(Node, former.name);
      assert.equal(new Set((await readCopiedDatabase(former, ID, true)).sums).size, 1);
      await eventually(async () => ((await copiesFor('standby')).length === 1 ? undefined : 'a former one is left'));
    }
    assert.deepEqual(await rows.lostRows(), [...givenUp]);
  });

  it('leaves no standby and no copier behind when it is removed', async () => {
    const { source, target } = await places();
    const { ID } = await standbyOf(0);
    await run('service rm db');
    for (const host of [source, target])
      await eventually(async () => {
        const listed = await Promise.all([
          docker(host, 'engine', 'ps', '--all'),
          docker(host, 'engine', 'volume', 'ls'),
        ]);
        return listed.find(({ stdout }) => stdout.includes(ID))?.stdout;
      });
    assert.equal((await docker(source, 'engine', 'volume', 'inspect', 'data')).code, 0);
  });
});
