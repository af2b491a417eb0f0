import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { docker, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { engineOutput, formBothClusters, takeoverArguments } from '../helpers/swarm-in-use.js';

describe('a takeover from Docker Swarm with a standalone proxy, a bind mount and an anonymous volume', function () {
  this.timeout(300_000);
  const lab = useTestLab(2);
  const [manager, worker] = [() => lab().hosts[0] as Host, () => lab().hosts[1] as Host];
  const takeOver = (...flags: string[]) => shoal(manager(), ...takeoverArguments(manager(), '--delay=1s', ...flags));
  const onEngine = (host: Host, line: string) => engineOutput(host, ...splitWords(line));
  const inTask = async (script: string) =>
    onEngine(worker(), `exec -u 0 ${await onEngine(worker(), 'ps -q -f name=^db')} sh -c '${script}'`);
  const proxyWorks = () =>
    eventually(async () => {
      const { code, stderr } = await docker(
        worker(),
        'engine',
        ...splitWords('exec proxy timeout 4 wget -qO- http://db/'),
      );
      return code === 0 ? undefined : stderr;
    });

  /** Runs the takeover between the two commands that its refusal names. */
  async function followAdvice(refusal: string, ...flags: string[]): Promise<void> {
    const run = async (verb: string) => {
      const [, socket, line] = new RegExp(`"docker (-H \\S+ )?(network ${verb} .*?)"`).exec(refusal)!;
      const { code, stderr } = await docker(worker(), socket ? 'cluster' : 'engine', ...splitWords(line!));
      assert.equal(code, 0, stderr);
    };
    await run('disconnect');
    const { code, stderr } = await takeOver(...flags);
    assert.equal(code, 0, stderr);
    await run('connect');
    await proxyWorks();
  }

  before(async () => {
    await formBothClusters(lab(), 1);
    for (const host of lab().hosts) await host.exec(['sh', '-c', `mkdir /srv/db; echo ${host.name} >/srv/db/owner`]);
    await onEngine(manager(), 'network create -d overlay --attachable front');
    const mounts = '--mount type=bind,src=/srv/db,dst=/data --mount dst=/index';
    await onEngine(
      manager(),
      `service create -q --no-resolve-image --name db --network front --endpoint-mode dnsrr --constraint node.hostname==node2 ${mounts} shoal/web:1`,
    );
    await onEngine(worker(), 'run -d --name proxy --network front shoal/web:1');
    await inTask('echo kept >/index/word');
    await proxyWorks();
  });

  it('names both before it changes anything, and its advice keeps them', async () => {
    const { code, stderr } = await takeOver();
    assert.equal(code, 1);
    assert.match(stderr, /nothing was changed.*container proxy on node2.*anonymous volume at \/index on node2/s);
    assert.equal(await shoalOutput(manager(), 'service', 'ls', '-q'), '');
    await onEngine(manager(), /docker (service update .*)/.exec(stderr)![1]!);
    await onEngine(manager(), 'service update -q --constraint-rm node.hostname==node2 db');
    await followAdvice(stderr);
    await shoalOutput(manager(), 'service', 'update', '--force', 'db');
    assert.equal((await inTask('cat /data/owner /index/word')).trim(), 'node2\nkept');
  });

  it('names the proxy before a rollback too', async () => {
    const { stderr } = await takeOver('--rollback');
    assert.match(stderr, /nothing was changed.*container proxy on node2/s);
    await followAdvice(stderr, '--rollback');
  });
});
