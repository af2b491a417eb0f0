import assert from 'node:assert/strict';
import { splitWords } from '../../src/model/shell-words.js';
import { onEngine } from '../helpers/data-lab.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { useProjects } from '../helpers/project-directory.js';
import { nodesReady } from '../helpers/service.js';

const compose = `
x-shoal: { files: [./uploads] }
services:
  db:
    image: shoal/web:1
    stop_grace_period: 1s
    volumes: ["data:/named", "./uploads:/uploads", /anonymous, "bound:/bound"]
    deploy:
      placement: { constraints: [node.hostname==node2] }
      labels: { shoal.volume.unpinned: /srv/bound }
volumes:
  data:
  bound:
    driver_opts: { type: none, o: bind, device: /srv/bound }
`;

describe("a stack's data on a worker with a real engine", function () {
  this.timeout(300_000);
  const lab = useTestLab(2);
  const newProject = useProjects();
  const [manager, worker] = [() => lab().hosts[0]!, () => lab().hosts[1]!];
  const run = (line: string) => shoalOutput(manager(), ...splitWords(line));
  const deploy = () =>
    run(
      `stack deploy --resolve-image never -c ${newProject({ 'compose.yml': compose, 'uploads/logo': 'logo\n' }).file} shop`,
    );
  const write = (text: string) =>
    run(`exec shop_db sh -c 'echo ${text} | tee /named/a /uploads/a /anonymous/a /bound/a'`);
  const read = () => shoal(manager(), ...splitWords("exec shop_db sh -c 'cat /uploads/logo /*/a | xargs'"));
  const awaitFiles = (expected: string) =>
    eventually(async () => {
      const { stdout, stderr } = await read();
      return stdout.trim() === expected ? undefined : stdout + stderr + (await run('service ps --no-trunc shop_db'));
    });
  const trash = async () =>
    (await run('trash ls --format {{.Kind}}:{{.Name}}')).match(/(?<=^volume:).*/gm)?.sort() ?? [];

  /** Engines before 23.0 prune named volumes without the flag, and do not know it. */
  async function prune(): Promise<void> {
    for (const line of ['container prune -f', 'volume prune -f', 'volume prune -af'])
      await docker(worker(), 'engine', ...line.split(' '));
  }

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    await worker().exec(['mkdir', '-p', '/srv/bound']);
    await deploy();
    await write('first');
  });

  it('survives the removal of the stack and a prune', async () => {
    await run('stack rm --detach=false shop');
    await prune();
    await deploy();
    await awaitFiles('logo first first first first');
  });

  it('goes to the trash with --volumes, except for the files that a volume only mounts', async () => {
    await run('stack rm --volumes shop');
    assert.deepEqual(await trash(), ['/srv/shoal/shop/project/uploads', 'shop_data', 'shop_db.1.anon.anonymous']);
    await eventually(async () =>
      (await onEngine(worker(), 'volume', 'ls', '-q')).find((name) => name.startsWith('shop')),
    );
  });

  it('comes back with the stack after a prune', async () => {
    await prune();
    await run('trash restore shop');
    await awaitFiles('logo first first first first');
    assert.deepEqual(await trash(), []);
  });

  it('is missing in a new deployment, until it is restored by name', async () => {
    await run('stack rm --volumes shop');
    await deploy();
    await awaitFiles('logo first');
    await write('second');
    await run('trash restore shop_data');
    await awaitFiles('logo second second first second');
  });

  it('goes to the trash by docker volume rm on the manager, and is deleted from there', async () => {
    await run('stack rm shop');
    await dockerOutput(manager(), 'volume', 'rm', 'shop_data');
    assert.ok(!(await onEngine(worker(), 'volume', 'ls', '-q')).includes('shop_data'));
    await run('trash empty');
    await eventually(async () =>
      (await onEngine(worker(), 'volume', 'ls', '-q')).find((name) => name.includes('copy')),
    );
  });

  it('stays with a global service through crashes, and comes back from the trash with it', async () => {
    await dockerOutput(
      manager(),
      ...splitWords(
        'service create -d --no-resolve-image --name agent --mode global --constraint node.hostname==node2 --restart-delay 1s --stop-grace-period 1s --mount dst=/spool shoal/web:1',
      ),
    );
    const awaitSpool = (line: string, expected: string) =>
      eventually(async () => {
        const { stdout, stderr } = await shoal(manager(), 'exec', 'agent', 'sh', '-c', line);
        return stdout.trim() === expected ? undefined : stdout + stderr + (await run('service ps --no-trunc agent'));
      });
    await awaitSpool('echo queued | tee /spool/a', 'queued');
    await eventually(async () =>
      /without the data/.test((await shoal(manager(), ...splitWords('service update --dry-run --force agent'))).stderr)
        ? undefined
        : 'the write is not noticed',
    );
    for (let crashes = 0; crashes < 2; crashes++) {
      await onEngine(worker(), 'kill', ...(await onEngine(worker(), 'ps', '-qf', 'name=^agent')));
      await awaitSpool('cat /spool/a', 'queued');
      await eventually(async () => (await trash())[0]);
    }
    await run('service rm agent');
    await eventually(async () => (await onEngine(worker(), 'ps', '-aqf', 'name=^agent'))[0]);
    await prune();
    assert.equal((await trash()).length, 1);
    await run('trash restore agent');
    await awaitSpool('cat /spool/a', 'queued');
    await eventually(async () => (await trash())[0]);
  });

  it("goes to the trash from a global service's project directory on each node, and comes back", async () => {
    const text =
      'x-shoal: { files: [./spool] }\nservices: {agent: {image: "shoal/web:1", stop_grace_period: 1s, volumes: ["./spool:/spool"], deploy: {mode: global}}}';
    await run(
      `stack deploy --resolve-image never -c ${newProject({ 'compose.yml': text, 'spool/logo': '' }).file} logs`,
    );
    const path = '/srv/shoal/logs/project/spool';
    const inTask = async (host: ReturnType<typeof worker>, line: string) => {
      await eventually(async () =>
        (await onEngine(host, 'ps', '-qf', 'name=^logs_agent')).length === 1
          ? undefined
          : run('stack ps --no-trunc logs'),
      );
      return onEngine(host, 'exec', ...(await onEngine(host, 'ps', '-qf', 'name=^logs_agent')), 'sh', '-c', line);
    };
    for (const [at, host] of lab().hosts.entries()) await inTask(host, `echo ${at} >/spool/a`);
    await run('stack rm --volumes logs');
    assert.deepEqual(await trash(), [path, path]);
    for (const host of lab().hosts) assert.equal((await host.exec(['ls', path])).stdout, '');
    await run('trash restore logs');
    for (const [at, host] of lab().hosts.entries()) assert.deepEqual(await inTask(host, 'cat /spool/a'), [String(at)]);
  });
});
