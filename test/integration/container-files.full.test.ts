import assert from 'node:assert/strict';
import { splitWords } from '../../src/model/shell-words.js';
import { onEngine } from '../helpers/data-lab.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { useProjects } from '../helpers/project-directory.js';
import { nodesReady } from '../helpers/service.js';

const compose = (target: string) => `
services:
  db:
    image: shoal/web:1
    stop_grace_period: 1s
    volumes: ["data:${target}"]
    secrets: [key]
    deploy:
      placement: { constraints: [node.hostname==node2] }
volumes:
  data:
secrets:
  key: { file: ./key }
`;

describe("a container's own files on a worker with a real engine", function () {
  this.timeout(300_000);
  const lab = useTestLab(2);
  const newProject = useProjects();
  const [manager, worker] = [() => lab().hosts[0]!, () => lab().hosts[1]!];
  const run = (line: string) => shoalOutput(manager(), ...splitWords(line));
  const deploy = (target: string, flags = '') =>
    run(
      `stack deploy --resolve-image never ${flags} -c ${newProject({ 'compose.yml': compose(target), key: 'k' }).file} shop`,
    );
  const inTask = (script: string) => shoal(manager(), 'exec', 'shop_db', 'sh', '-c', script);
  const awaitOutput = (script: string, expected: string) =>
    eventually(async () => {
      const { stdout, stderr } = await inTask(script);
      return stdout.trim() === expected ? undefined : stdout + stderr + (await run('status').catch(String));
    }, 90_000);
  const entries = async () =>
    (await run('trash ls --format {{.Kind}}:{{.Name}}:{{.ID}}')).match(/(?<=^container:).*/gm) ?? [];

  /** Engines before 23.0 prune named volumes without `-a`, and do not know it. */
  async function prune(): Promise<void> {
    for (const line of ['system prune -af --volumes', 'volume prune -af'])
      await docker(worker(), 'engine', ...line.split(' '));
  }

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    await deploy('/srv/dbb');
  });

  it('are not saved if they do not look like data', async () => {
    await inTask('mkdir -p /tmp /srv/empty; echo scratch | tee /tmp/a /etc/generated.conf /app.log');
    await run('service update --force shop_db');
    assert.deepEqual(await onEngine(worker(), 'volume', 'ls', '-q', '--filter=label=shoal.saved-files'), []);
  });

  it('come back into the volume whose path was wrong, although prunes ran all the time', async () => {
    const fill =
      'echo rows > a; ln a hard; ln -s a soft; head -c 20000000 /dev/zero > large; chown -R 70:71 .; chmod 700 .';
    assert.equal((await inTask(`mkdir -p /srv/db/empty; cd /srv/db; ${fill}; echo note > /note`)).code, 0);
    let isDeployed = false;
    const pruning = (async () => {
      const stopped = () => onEngine(worker(), 'ps', '-q', '--filter=status=exited', '--filter=name=shop_db');
      await prune();
      while (!isDeployed) if ((await stopped()).length > 0) await prune();
    })();
    await deploy('/srv/db', '--accept-data-loss').finally(() => {
      isDeployed = true;
    });
    await pruning;
    await prune();
    await inTask('echo since > /srv/db/new');
    await eventually(async () => (await entries()).length === 1, 'one entry');
    assert.match(await run('trash restore shop_db.1.files'), /Restored container shop_db\.1\.files on node2/);
    await awaitOutput(
      'cd /srv/db; echo $(ls) $(cat a hard soft) $(stat -c "%u:%g %a" .) $(stat -c "%u %h" a) $(wc -c < large)',
      'a empty hard large soft rows rows rows 70:71 700 70 2 20000000',
    );
  });

  it('come back as a volume after their stack was removed, and free the disk when the trash is emptied', async () => {
    // The export has the photo under its first name, which is not saved for its own sake.
    await inTask('mkdir -p /srv/uploads /srv/.cache; echo photo > /srv/.cache/a; ln /srv/.cache/a /srv/uploads/a');
    await onEngine(worker(), 'kill', ...(await onEngine(worker(), 'ps', '-q', '--filter=name=^shop_db')));
    await awaitOutput('cat /srv/uploads/a', 'photo');
    assert.equal((await entries()).length, 1, 'a container that starts again is not saved');
    await run('stack rm --volumes shop');
    await eventually(
      async () => (await entries()).length === 2 && (await entries())[0]!.endsWith('-files'),
      'the last copy',
    );
    await prune();
    await run('trash restore shop_db.1.files');
    const find = () => docker(worker(), 'engine', 'volume', 'inspect', '--format={{.Mountpoint}}', 'shop_db.1.files');
    await eventually(
      async () => (await worker().exec(['cat', `${(await find()).stdout.trim()}/srv/uploads/a`])).stdout === 'photo\n',
      'the file',
    );
    await run('trash empty');
    const copies = () => onEngine(worker(), 'volume', 'ls', '-q', '--filter=label=shoal.copy');
    await eventually(async () => (await copies()).join() || undefined);
  });
});
