import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoal, shoalOutput } from '../helpers/lab.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useSharedLab } from '../helpers/shared-lab.js';

const image = 'restic/restic:0.18.1';

describe('retention with last=1 and no recent period, with the real restic,', function () {
  this.timeout(300_000);
  const servers = useBackupServers(() => lab());
  const lab = useSharedLab(1);
  const attempt = (line: string) => shoal(lab().hosts[0]!, ...line.split(' '));
  const run = async (line: string, ...more: string[]) =>
    (await shoalOutput(lab().hosts[0]!, ...line.split(' '), ...more)).trim();
  const backUp = 'volume backup --keep last=1 data';

  const createService = (name: string, volume: string) =>
    run(
      `service create --no-resolve-image --name ${name} --mount source=${volume},target=/data --stop-signal KILL --volume-backup manual`,
      ...['--volume-backup-repository', servers.at('repository'), '--volume-backup-password', 'password'],
      ...['--entrypoint', 'sh', image, '-c', 'seq 1000 >/data/rows; exec sleep 9999'],
    );

  let good: string;

  before(async () => {
    await Promise.all([formCluster(lab(), 1), loadImage(lab().hosts, image)]);
    writeFileSync(servers.at('password'), 'password');
    await run('secret create password', servers.at('password'));
    await run('swarm update --volume-backup-keep-within 0s --volume-on-loss start-empty');
    await Promise.all([createService('db', 'data'), createService('slow', 'other')]);
    good = await run(`${backUp} -q`);
  });

  it('spares the snapshot of a volume that was created anew, and resumes after its restore', async () => {
    await run('service rm db');
    await run('volume rm data');
    await eventually(async () => (/^data$/m.test(await run('volume ls -q')) ? 'it is still listed' : undefined));
    await createService('db', 'data');
    assert.match((await attempt(backUp)).stderr, new RegExp(`recreated, without the data of snapshot ${good}`));
    const [advice] = /volume restore .*/.exec((await attempt('status')).stdout)!;
    assert.match(await run(advice), new RegExp(`Snapshot ${good}`));
    const output = await run(backUp);
    assert.match(output, new RegExp(`Backed up data: .*\nRemoved snapshot ${good} \\S+$`));
    good = /snapshot (\w+),/.exec(output)![1]!;
  });

  it('removes a snapshot once a dump that hangs has reached its time limit, and backs up meanwhile', async () => {
    await run('volume backup -d other --command', "sh -c 'echo half && sleep 7777 | cat'");
    assert.match(await run(backUp), new RegExp(`Snapshot ${good} .* will be removed later`));
    const onEngine = async (...args: string[]) => (await docker(lab().hosts[0]!, 'engine', ...args)).stdout.trim();
    const container = await onEngine('ps', '-q', '--filter=name=slow.1');
    const processes = () => onEngine('exec', container, 'sh', '-c', 'cat /proc/[0-9]*/cmdline');
    assert.match(await processes(), /7777/);
    await run('service update -d --volume-backup-timeout 1s slow');
    await eventually(async () =>
      (await run('volume backups -q data')).includes(good) ? 'it is still there' : undefined,
    );
    assert.match((await attempt('status')).stdout, /exceeded its time limit/);
    await eventually(async () => ((await processes()).includes('7777') ? 'the dump still runs' : undefined));
    assert.match(await processes(), /9999/);
  });
});
