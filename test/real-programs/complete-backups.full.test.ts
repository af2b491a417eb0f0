import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { nodesReady } from '../helpers/service.js';

const compose = `
x-common: &common {image: 'shoal/web:1', stop_grace_period: 1s}
services:
  api: {<<: *common, volumes: ['/srv/pages:/pages', 'cache:/cache', './app.conf:/app.conf:ro']}
  web: {<<: *common, volumes: ['cache:/cache:ro', './app.conf:/app.conf:ro', './site:/site:ro']}
volumes: {cache: {}}
`;

describe('a cluster backup without any labels, with real engines and restic', function () {
  this.timeout(400_000);
  const { at } = useBackupServers(() => lab());
  const lab = useTestLab(2);
  const node = (number: number) => lab().hosts[number - 1]!;
  const run = (line: string, number = 1) => shoalOutput(node(number), ...splitWords(line));

  async function onHost(number: number, script: string): Promise<string> {
    const { code, stdout, stderr } = await node(number).exec(['sh', '-ec', script]);
    assert.equal(code, 0, stderr);
    return stdout.trim();
  }

  async function inTask(service: string, number: number, script: string): Promise<string> {
    const find = async () => (await docker(node(number), 'engine', 'ps', '-qf', `name=^${service}`)).stdout.trim();
    await eventually(async () => ((await find()) ? undefined : run(`service ps --no-trunc ${service}`, number)));
    return dockerOutput(node(number), 'exec', await find(), 'sh', '-ec', script);
  }

  async function failure(line: string): Promise<string> {
    const { code, stdout, stderr } = await shoal(node(1), ...splitWords(line));
    assert.equal(code, 1, stdout + stderr);
    return stdout + stderr;
  }

  before(async () => {
    await Promise.all([formCluster(lab(), 1), loadImage(lab().hosts, 'restic/restic:0.18.1')]);
    await nodesReady(node(1), 2);
    await run('node update --availability pause node2');
    writeFileSync(at('password'), 'word');
    writeFileSync(at('compose.yml'), compose);
    await run(`secret create password ${at('password')}`);
    await onHost(
      1,
      `mkdir -p /opt/shop/site; cd /opt/shop; echo conf >app.conf; echo page >site/index; cp ${at('compose.yml')} .
      shoal stack deploy --resolve-image never -c compose.yml shop`,
    );
    await inTask('shop_api', 1, 'echo handbook >/pages/one; echo row >/cache/rows');
    await run(`swarm update --backup manual --backup-repository ${at('repository')} --backup-password password`);
  });

  it('fails for mounts that are saved at different moments, until the owner calls them independent', async () => {
    assert.match(await failure('swarm backup'), /shop_api may be inconsistent: .srv.pages and its other data/m);
    await run('service update --detach --label-add shoal.volume.backup.covers=/pages shop_api');
  });

  it('fails for a directory that is too large, and saves the rest', async () => {
    await inTask('shop_api', 1, 'truncate -s 11G /pages/film');
    const told = await failure('swarm backup');
    assert.match(told, /backup of .srv.pages has failed: it has more than 10GiB/);
    assert.match(told, /^Backed up shop_cache: /m);
    await run('service update --detach --volume-backup-exclude /pages/film shop_api');
    assert.match(await run('volume backup /srv/pages'), /^Backed up .srv.pages: /m);
    await inTask('shop_api', 1, 'rm /pages/film');
  });

  it("fails for a repository on the data's disk", async () => {
    for (const name of ['shop_cache', '/srv/pages']) {
      const told = await failure(`volume backup --repository /srv/backups --password-secret password ${name}`);
      assert.match(told, /repository .srv.backups is on the same disk of node1 as the data/);
    }
  });

  it('succeeds for a repository on another disk', async () => {
    await onHost(1, 'mkdir /opt/disk; mount -t tmpfs other /opt/disk');
    await run('volume backup --repository /opt/disk/backups --password-secret password /srv/pages');
  });

  it("saves all of a service's data for its name", async () => {
    const told = await run('volume backup shop_api');
    assert.deepEqual(told.match(/(?<=^Backed up )[^:]+/gm), ['shop_cache', '/srv/pages', '/opt/shop/app.conf'], told);
  });

  it('saves everything once, and pauses no reader', async () => {
    // The engine remembers too few events to ask it afterwards.
    const watch = `docker -H unix://${node(1).engineSocket} events --filter event=pause >/opt/pauses 2>&1`;
    const told = await onHost(1, `${watch} & trap "kill $!" EXIT; shoal swarm backup`);
    for (const name of ['/srv/pages', 'shop_cache', '/opt/shop/app.conf', '/opt/shop/site'])
      assert.equal(
        told.split('\n').filter((line) => line.startsWith('Backed up') && line.includes(name)).length,
        1,
        told,
      );
    const pauses = await onHost(1, 'cat /opt/pauses');
    assert.deepEqual(
      ['name=shop_api', 'name=shop_web'].map((name) => pauses.includes(name)),
      [true, false],
    );
  });

  it('restores each host path by itself', async () => {
    await onHost(1, 'echo wrong | tee /opt/shop/site/index /opt/shop/app.conf /srv/pages/one');
    await inTask('shop_api', 1, 'echo newer >/cache/rows');
    for (const path of ['/opt/shop/site', '/opt/shop/app.conf', '/srv/pages'])
      await run(`volume restore --force ${path}`);
    assert.equal(await inTask('shop_web', 1, 'cat /site/index /app.conf'), 'page\nconf');
    assert.equal(await inTask('shop_api', 1, 'cat /pages/one /cache/rows'), 'handbook\nnewer');
  });

  it('brings all of it back on an empty machine', async () => {
    await run('swarm leave --force', 2);
    await node(1).crash();
    const restore = `swarm restore --force --repository ${at('repository')} --password-file ${at('password')}`;
    await run(restore, 2);
    assert.equal(await inTask('shop_api', 2, 'cat /pages/one /cache/rows /app.conf'), 'handbook\nrow\nconf');
    assert.equal(await inTask('shop_web', 2, 'cat /site/index /app.conf'), 'page\nconf');
  });
});
