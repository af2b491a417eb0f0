import assert from 'node:assert/strict';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';

describe('the data in anonymous volumes, on a real engine', function () {
  this.timeout(180_000);
  const lab = useTestLab(1);
  const host = () => lab().hosts[0]!;
  const wordsOf = (line: string) =>
    line
      .replace(/^shoal /, '')
      .replaceAll("'", '')
      .split(' ');
  const run = (line: string) => shoalOutput(host(), ...wordsOf(line));
  const said = async (line: string) => {
    const { stdout, stderr } = await shoal(host(), ...wordsOf(line));
    return stdout + stderr;
  };
  const inTask = async (service: string, script: string) =>
    (await shoalOutput(host(), 'exec', service, 'sh', '-c', script)).trim();
  const create = (name: string, rest: string) =>
    run(`service create -q --no-resolve-image --init --restart-delay 0s --update-monitor 1s --name ${name} ${rest}`);
  const release = (name: string) => `service update -q --no-resolve-image --image app:2 ${name}`;

  async function engine(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await docker(host(), 'engine', ...args);
    assert.equal(code, 0, stderr);
    return stdout.trim();
  }

  /** What matches, once the command prints it. */
  async function printed(line: string, pattern: RegExp): Promise<string> {
    let text = '';
    await eventually(async () => {
      text = await said(line);
      return pattern.test(text) ? undefined : text;
    });
    return pattern.exec(text)![0];
  }

  before(async () => {
    await formCluster(lab(), 1);
    for (const number of [1, 2]) {
      const id = await engine('run', '-d', 'shoal/web:1');
      const files = `echo ${number} | tee /code/lib/release /app/node_modules/release /db/.profile; ln -s lib /code/link`;
      await engine('exec', id, 'sh', '-c', `mkdir -p /code/lib /db /app/node_modules; ${files}`);
      await engine('commit', '-c', 'VOLUME /code /db', id, `app:${number}`);
      await engine('rm', '-f', id);
    }
  });

  it("outlasts a crash, a release and a removal, while the code is the new image's", async () => {
    await create('db', '--mount target=/app/node_modules app:1');
    await inTask('db', 'echo rows | tee /db/rows /app/node_modules/cache /code/lib/main.pyc');
    await engine('kill', await engine('ps', '-qf', 'name=^db'));
    await printed('exec db cat /db/rows', /^rows/);
    await run(release('db'));
    assert.equal(await inTask('db', 'cat /db/rows /code/lib/release /app/node_modules/release'), 'rows\n2\n2');
    await run('service rm db');
    await eventually(async () => (await engine('ps', '-aqf', 'name=^db')) || undefined);
    await engine('volume', 'prune', '-f');
    await create('db', 'app:2');
    assert.equal(await inTask('db', 'cat /db/rows'), 'rows');
    const [discard] = /shoal trash empty .*/.exec(await said('service rm db'))!;
    await printed('volume ls --no-size', /db.1.anon.db \(copy\)/);
    await run(discard);
    await eventually(async () => (await engine('volume', 'ls', '-q')) || undefined);
    await create('db', 'app:2');
    assert.equal(await inTask('db', 'ls /db'), '');
    await run('service rm db');
  });

  it('is copied into the named volume that a refused release suggests', async () => {
    await create('blog', '--update-order start-first app:1');
    await inTask('blog', 'echo photo >/code/upload; chown 33 /code /code/upload');
    await printed(`${release('blog')} --dry-run`, /the change was refused/);
    await run(await printed(release('blog'), /shoal service update --mount-add .*/));
    await inTask('blog', 'echo later >>/code/upload');
    await run(release('blog'));
    assert.equal(await inTask('blog', 'cat /code/upload; stat -c %u /code /code/upload'), 'photo\nlater\n33\n33');
    await run('service rm blog');
  });

  it("is replaced by Docker's client only with the label that the refusal names", async () => {
    await create('wiki', 'app:1');
    await inTask('wiki', 'echo page | tee /code/page /db/rows');
    await printed(`${release('wiki')} --dry-run`, /the change was refused/);
    const byDocker = async (line: string) => (await docker(host(), 'cluster', ...wordsOf(line))).stderr;
    const [label] = /shoal\.accept-data-loss=\S+/.exec(await byDocker(release('wiki')))!;
    assert.equal(await inTask('wiki', 'cat /code/page'), 'page');
    assert.match(await byDocker(`${release('wiki')} --label-add ${label}`), /start without the data in \/code/);
    assert.equal(await inTask('wiki', 'cat /code/lib/release'), '2');
    assert.match(await byDocker('service update -q --mount-add type=tmpfs,dst=/db wiki'), /the change was refused/);
    assert.equal(await inTask('wiki', 'cat /db/rows'), 'page');
    await run('service rm wiki');
  });

  it('of a global service can be copied out, as its refused restart suggests', async () => {
    await create('agent', '--mode global app:1');
    await inTask('agent', 'echo state >/db/state');
    const copy = await printed('service update --force --dry-run agent', /shoal cp \S+/);
    assert.match(await run(`${copy} -`), /state/);
    await run('service restart --accept-data-loss agent');
    await printed('volume ls --no-size', /[\da-f]{64} \(copy\)/);
  });

  it('is kept by the update that asks for copies', async () => {
    await create('old', 'app:1');
    await inTask('old', 'echo rows >/db/rows');
    assert.doesNotMatch(await said('service update -q --volume-copies 1 --env-add A=1 old'), /without the data/);
    assert.equal(await inTask('old', 'echo $A; cat /db/rows'), '1\nrows');
  });
});
