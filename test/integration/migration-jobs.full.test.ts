import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formCluster, shoal } from '../helpers/lab.js';
import { runningOf, tasksOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

describe('a migration job on a real engine', function () {
  this.timeout(180_000);
  const lab = useSharedLab(1);
  const host = () => lab().hosts[0]!;
  before(() => formCluster(lab(), 1));

  function deploy(tag: number, migration: string) {
    const file = join(lab().layout.directory, 'migration.yml');
    writeFileSync(
      file,
      `services:
        db: {image: "shoal/web:1", init: true, command: [sh, -c, "sleep 8; exec httpd -f -p 5432 -h /www"]}
        migrate: {image: "shoal/web:${tag}", depends_on: [db], command: [sh, -c, "${migration}"]}
        web: {image: "shoal/web:${tag}", depends_on: {migrate: {condition: service_completed_successfully}}}`,
    );
    return shoal(host(), 'stack', 'deploy', '--resolve-image=never', '-c', file, 'shop');
  }
  const serving = async () => (await runningOf(host(), 'shop_web')).map(({ ID }) => ID);

  it('waits for a new database to listen, and when it fails later shows its log and leaves the old task running', async () => {
    const first = await deploy(1, 'wget -O- http://db:5432/');
    assert.equal(first.code, 0, first.stdout + first.stderr);
    const old = await serving();
    const { code, stderr } = await deploy(2, 'echo no such column; exit 3');
    assert.match(`${code} ${stderr}`, /^1 .*no such column.*shop_web now runs 1 task of the previous version/s);
    const failed = (await tasksOf(host(), 'shop_migrate')).filter(({ Status }) => Status.State === 'failed');
    assert.deepEqual([failed.length, await serving()], [1, old]);
  });
});
