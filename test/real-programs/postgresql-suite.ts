import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, shoalOutput } from '../helpers/lab.js';
import { database, databaseStack, operations, unfinishedUpdate } from '../helpers/real-programs/database-operations.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { NumberedRows } from '../helpers/real-programs/numbered-rows.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { hasAllCases } from '../helpers/seeds.js';
import { converged, nodesReady, tasksOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { locateTask } from '../helpers/task-shell.js';

/** The body of a `describe`. Each order has a test file, since both together fill a shard. */
export function databaseSuite(this: Mocha.Suite, order: 'stop-first' | 'start-first'): void {
  this.timeout(300_000);
  const programs = useProgram('postgresql');
  const lab = useSharedLab();
  const manager = () => lab().hosts[0] as Host;
  const run = (line: string) => shoalOutput(manager(), ...line.split(' '));
  let rows: NumberedRows | undefined;
  let home: Host;

  before(async () => {
    await Promise.all([formCluster(lab(), 1), loadImage(lab().hosts.slice(1), 'postgres:18')]);
    await nodesReady(manager(), 3);
    rows = new NumberedRows(lab(), programs, manager().address);
    await deploy();
    rows.start();
    await atRest();
    home = (await locateTask(lab(), (await converged(manager(), database, 1))[0]!)).host;
  });
  after(() => rows?.stop());

  async function deploy(environment?: Record<string, string>): Promise<string> {
    const folder = mkdtempSync(join(tmpdir(), 'shoal-postgresql-'));
    try {
      writeFileSync(join(folder, 'stack.yml'), JSON.stringify(databaseStack(order, environment)));
      return await run(`stack deploy --detach --resolve-image=never -c ${join(folder, 'stack.yml')} shop`);
    } finally {
      rmSync(folder, { recursive: true });
    }
  }

  async function atRest(): Promise<void> {
    await nodesReady(manager(), 3);
    await converged(manager(), database, 1);
    await eventually(() => unfinishedUpdate(manager()));
    await rows!.awaitRow();
  }

  async function replacing(work: () => Promise<unknown>): Promise<void> {
    const { length } = await rows!.starts();
    const earlier = (await tasksOf(manager(), database)).map(({ ID }) => ID);
    await work();
    await eventually(async () => ((await rows!.starts()).length > length ? undefined : 'no other server has started'));
    assert.ok(!(await rows!.starts()).includes('second'), 'a second server has started');
    await converged(manager(), database, 1, ({ ID }) => !earlier.includes(ID));
    await atRest();
  }

  describe(`and the order ${order} keeps its rows, and has one server at a time, through`, () => {
    for (const [name, operate] of Object.entries(operations).slice(0, hasAllCases ? undefined : 1)) {
      it(name, async () => {
        await operate({ lab: lab(), manager: manager(), home, order, run, deploy, replacing });
        await atRest();
        assert.deepEqual(await rows!.lostRows(), []);
        assert.deepEqual([...new Set(await rows!.starts())], ['only']);
      });
    }
  });

  if (order === 'stop-first') return;

  // After the others, for which it shows that the lock tells of a second server.
  describe('and the label that allows the overlap', () => {
    it('gets a second container beside the first', async () => {
      const { length } = await rows!.starts();
      console.log(`      ${rows!.confirmed.length} rows confirmed by ${length} servers`);
      await run(`service update -d --force --update-order start-first --volume-overlap allow ${database}`);
      await eventually(async () => ((await rows!.starts())[length] === 'second' ? undefined : 'no second container'));
    });
  });
}
