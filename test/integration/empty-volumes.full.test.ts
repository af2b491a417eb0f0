import assert from 'node:assert/strict';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';

describe('an empty anonymous volume, on real engines', function () {
  this.timeout(180_000);
  const lab = useTestLab(2);
  const run = (line: string, ...rest: string[]) => shoalOutput(lab().hosts[0]!, ...line.split(' '), ...rest);
  const create = 'service create -q --no-resolve-image --update-monitor 1ms --restart-delay 0s --mount target=/db';
  const hasTask = (name: string, pattern: RegExp) =>
    eventually(async () => {
      const tasks = await run(`service ps --no-trunc ${name} --format`, '{{.Node}} {{.CurrentState}} {{.Error}}');
      return pattern.test(tasks) ? undefined : tasks;
    });
  const isKept = (name: string, node: string) =>
    eventually(async () => {
      const volumes = await run('volume ls --no-size --format', '{{.Name}} {{.Node}}');
      return volumes.includes(`${name}.1.anon.db ${node}`) ? undefined : volumes;
    });
  before(() => formCluster(lab(), 1));

  it('lets its task follow a new constraint, and return', async () => {
    await run(`${create} --name web --constraint node.hostname==node1 shoal/web:1`);
    for (const [from, to] of [
      ['node1', 'node2'],
      ['node2', 'node1'],
    ] as const) {
      await isKept('web', from);
      await run(`service update -d --constraint-rm node.hostname==${from} --constraint-add node.hostname==${to} web`);
      await hasTask('web', new RegExp(`${to} Running`));
    }
    await run('service rm web');
  });

  it('holds a drained task only if that writes to it while it stops', async () => {
    await run('node update --availability pause node1');
    for (const [name, last] of Object.entries({ db: 'echo rows >/db/rows', idle: 'true' })) {
      await run(
        `${create} --name ${name} --entrypoint sh shoal/web:1 -c`,
        `trap '${last}; exit' TERM; sleep 999 & wait`,
      );
      await isKept(name, 'node2');
    }
    await run('node update --availability active node1');
    await run('node update --availability drain node2');
    await hasTask('idle', /node1 Running/);
    await hasTask('db', /Pending.*node2 Shutdown/s);
    await run('node update --availability active node2');
    await hasTask('db', /node2 Running/);
    assert.match(await run('exec db cat /db/rows'), /^rows/);
  });

  async function followAdvice(name: string): Promise<void> {
    let command: string | undefined;
    await eventually(async () => {
      const { stdout } = await shoal(lab().hosts[0]!, 'status');
      command = new RegExp(`${name} runs without the files.*?[$] shoal ([^\n]*)`, 's').exec(stdout)?.[1];
      return command ? undefined : stdout;
    });
    await shoalOutput(lab().hosts[0]!, ...splitWords(command!));
    await hasTask(name, /node2 Running/);
    assert.match(await run(`exec ${name} cat /db/rows`), /^rows/);
    assert.ok(!(await shoal(lab().hosts[0]!, 'status')).stdout.includes(`${name} runs without`));
  }

  it('is recovered as the status advises, if a drained start-first task writes to it while it stops', async () => {
    await run('node update --availability pause node1');
    await run(
      `${create} --name late --update-order start-first --entrypoint sh shoal/web:1 -c`,
      `trap 'echo rows >/db/rows; exit' TERM; sleep 999 & wait`,
    );
    await run('node update --availability active node1');
    await run('node update --availability drain node2');
    await hasTask('late', /node1 Running.*node2 Shutdown/s);
    await run('node update --availability active node2');
    await followAdvice('late');
  });

  it('is recovered as the status advises, if its node fails before it reports the first write', async () => {
    const host = lab().hosts[1]!;
    await run('node update --availability pause node1');
    await run(`${create} --name cut shoal/web:1`);
    await run(`${create} --name first --update-order start-first shoal/web:1`);
    await isKept('cut', 'node2');
    await run('node update --availability active node1');
    await host.partition();
    for (const name of ['cut', 'first']) {
      const { stdout } = await docker(host, 'engine', 'ps', '-qf', `name=^${name}.1`);
      await docker(host, 'engine', 'exec', stdout.trim(), 'sh', '-c', 'echo rows >/db/rows; sync');
    }
    await host.crash();
    await eventually(async () => {
      const { stdout } = await shoal(lab().hosts[0]!, 'status');
      return /nothing to .db of cut.*db of first/.test(stdout) ? undefined : stdout;
    });
    await isKept('cut', 'node1');
    await host.start();
    await host.heal();
    for (const name of ['cut', 'first']) await followAdvice(name);
  });
});
