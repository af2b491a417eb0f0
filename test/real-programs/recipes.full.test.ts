import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { eventually } from '../helpers/eventually.js';
import { formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import { type ProjectDirectory, useProjects } from '../helpers/project-directory.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { nodesReady } from '../helpers/service.js';
import { GuideReader } from '../package/guide-reader.js';
import { guidePage, stepsIn } from '../package/guide-steps.js';

describe("the guide's recipes, with real PostgreSQL and restic", function () {
  this.timeout(600_000);
  this.bail(true); // each test continues on the page where the previous one stopped
  const lab = useTestLab(1);
  const newProject = useProjects();
  const host = () => lab().hosts[0]!;
  const ownValues: Record<string, string> = { 'example/web': 'shoal/web:1' };
  let unread = guidePage('recipes.md');
  let project: ProjectDirectory;
  let reader: GuideReader;

  const shoal = (line: string) => shoalOutput(host(), ...line.split(' '));
  const run = (command: string) => reader.follow({ command, shown: '' });
  const rows = "SELECT string_agg(id || item, ' ' ORDER BY id) FROM orders";
  const order = (item: string) => `INSERT INTO orders (item) VALUES ('${item}')`;

  async function sql(service: string, query: string): Promise<string> {
    await eventually(() => shoal(`exec ${service} pg_isready`).then(() => undefined));
    return (await shoalOutput(host(), 'exec', service, 'psql', '-U', 'postgres', '-qAtc', query, 'app')).trim();
  }

  /** Returns the page from where the last call stopped. Without `words`, all the rest. */
  function readUntil(words?: string): string {
    const text = unread.slice(0, words === undefined ? undefined : unread.indexOf(words));
    assert.ok(unread.includes(words ?? ''), `the page lacks "${words}"`);
    unread = unread.slice(text.length);
    return text;
  }

  /** Runs the commands, saves the files, and applies the diffs to compose.yml. */
  async function followUntil(words?: string): Promise<void> {
    for (const part of readUntil(words).split(/^(```diff\n[^`]*```)$/m)) {
      for (const [, old = '', added = ''] of part.startsWith('```diff') ? part.matchAll(/^-(.*\n)((?:\+.*\n)+)/gm) : [])
        project.write({ 'compose.yml': readFileSync(project.file, 'utf8').replace(old, added.replace(/^\+/gm, '')) });
      for (const step of stepsIn(part)) await reader.follow(step);
    }
  }

  before(async () => {
    project = newProject({ '.env': 'DB_PASSWORD=word', '.gitignore': 'data\ndata-18\n' });
    ownValues['/srv/shop'] = project.path;
    const env = ['env', `DOCKER_HOST=unix://${host().engineSocket}`];
    const tryRun = (...command: string[]) => host().exec([...env, ...command]);
    reader = new GuideReader({ path: (path) => path, tryRun }, ownValues);
    await formCluster(lab(), 1);
    await nodesReady(host(), 1);
    for (const image of ['postgres:17', 'postgres:18', 'restic/restic:0.18.1'] as const)
      await loadImage([host()], image);
    await run(`cd ${project.path}`);
    await followUntil('## Restore');
    project.track();
    await run('echo word | shoal secret create password - && shoal deploy');
    await shoal(`swarm update --backup manual --backup-repository ${newProject({}).path} --backup-password password`);
    await sql('shop_db', `CREATE TABLE orders (id serial PRIMARY KEY, item text); ${order('a')}; ${order('b')}`);
    await sql('shop_db', 'CREATE TABLE visits AS SELECT 1 AS count');
    ownValues.SNAPSHOT = (await shoal('volume backup --quiet shop_db')).trim();
  });

  it('restore one table, or its missing rows, and leave other tables alone', async () => {
    await sql('shop_db', `DELETE FROM orders WHERE id = 1; ${order('c')}; UPDATE visits SET count = 2`);
    await shoal('volume backup shop_db');
    await followUntil('To roll back');
    assert.equal(await sql('shop_db', `${rows}; TABLE visits`), '1a 2b\n2');
    await followUntil('If a view');
    await sql('shop_db', 'CREATE TABLE parcels (id int REFERENCES orders)');
    await assert.rejects(
      run('shoal exec shop_db psql -U postgres -1 -v ON_ERROR_STOP=1 -f - app <orders.sql'),
      /depend/,
    );
    assert.equal(await sql('shop_db', rows), '2b 3c');
    await followUntil('## Copy');
    assert.equal(await sql('shop_db', `${order('d')}; ${rows}`), '1a 2b 3c 4d');
  });

  it('copy production to a staging stack that has data of its own', async () => {
    await followUntil("Save staging's");
    await sql('staging_db', 'CREATE TABLE visits AS SELECT 7 AS count');
    await followUntil('To roll back');
    assert.equal(await sql('staging_db', `${order('x')}; ${rows}; TABLE visits`), '1a 2b 3c 4d 5x\n2');
    await followUntil('## Rename');
    assert.equal(await sql('staging_db', 'TABLE visits'), '7');
    assert.equal(await sql('shop_db', `${rows}; TABLE visits`), '1a 2b 3c 4d\n2');
  });

  it('rename a stack, which keeps its rows and can restore its old snapshots', async () => {
    await sql('shop_db', "UPDATE orders SET item = 'e' WHERE id = 4");
    await followUntil('To roll back');
    assert.equal(await sql('store_db', `${order('y')}; ${rows}`), '1a 2b 3c 4e 5y');
    assert.match(await shoal('volume backups store_db'), / store_db\.1:store_data@/);
    await shoal('service create -d --name old --mount source=old-data,target=/var/lib/postgresql/data postgres:17');
    assert.equal(await sql('old', rows), '1a 2b');
    await followUntil('## Upgrade');
    assert.equal(await sql('shop_db', rows), '1a 2b 3c 4e');
  });

  it('upgrade PostgreSQL from 17 to 18 while the application is stopped, and roll back', async () => {
    const state = `SELECT current_setting('server_version_num')::int / 10000; ${rows}`;
    const web = () => shoal('service ls --filter name=shop_web --format {{.Replicas}}');
    await followUntil('Start the application');
    assert.equal(await web(), '0/0\n');
    await followUntil('To roll back');
    assert.equal(await web(), '1/1\n');
    assert.equal(await sql('shop_db', state), '18\n1a 2b 3c 4e');
    await sql('shop_db', order('f'));
    await followUntil();
    assert.equal(await sql('shop_db', state), '17\n1a 2b 3c 4e');
  });
});
