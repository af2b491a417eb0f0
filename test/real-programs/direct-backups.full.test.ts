import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import type { NamespaceHost } from '../../src/lab/hosts/namespace-host.js';
import { splitWords } from '../../src/model/shell-words.js';
import { copierLabel } from '../../src/model/volume/copies.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { argumentsIn } from '../helpers/suggested-commands.js';

describe('a server whose volumes fill most of its disk', function () {
  this.timeout(300_000);
  const programs = useProgram('restic');
  const lab = useTestLab(2);
  let host: Host;
  const at = (name: string) => join(lab().layout.directory, name);
  const type = (line: string) => shoalOutput(host, ...splitWords(line));
  const follow = (message: string, start: string, ...more: string[]) =>
    shoalOutput(host, ...argumentsIn(message, start), ...more);
  const restic = (line: string) =>
    execFileSync(join(programs, 'bin/restic'), [
      '--no-cache',
      '-r',
      at('backups'),
      '-p',
      at('password'),
      ...splitWords(line),
    ]).toString();

  async function refusal(line: string): Promise<string> {
    const { code, stdout, stderr } = await shoal(host, ...splitWords(line));
    assert.equal(code, 1, stdout);
    return stderr;
  }

  async function inside(script: string, service = 'app'): Promise<string> {
    const container = async () => (await docker(host, 'engine', 'ps', '-qf', `name=^${service}\\.`)).stdout.trim();
    await eventually(async () => (await container()) !== '', `a task of ${service}`);
    return dockerOutput(host, 'exec', await container(), 'sh', '-ec', script);
  }

  before(async () => {
    host = lab().hosts[0]!;
    for (const [position, one] of lab().hosts.entries())
      await one.exec([
        'mount',
        '-t',
        'tmpfs',
        '-o',
        'size=100m',
        'small',
        `${lab().layout.host(position + 1).dataDirectory}/volumes`,
      ]);
    await Promise.all([loadImage(lab().hosts, 'restic/restic:0.18.1'), type('swarm init')]);
    writeFileSync(at('password'), 'for-restic\n');
    await type(`secret create password ${at('password')}`);
    await type(`swarm update --backup manual --backup-repository ${at('backups')} --backup-password password`);
  });
  const create = (line: string) => type(`service create -d --init --no-resolve-image ${line} shoal/web:1`);

  describe('with a database and photos', () => {
    const odd = '/photos/[a]* b:$c\\';

    before(async () => {
      await create(
        '--name app --mount source=db,target=/db --mount source=photos,target=/photos --volume-backup-exclude /db/tmp,/photos/[t]',
      );
      await inside(`mkdir /db/tmp '/photos/[t]' /photos/t '${odd}'; echo row >/db/rows; head -c 25000000 /dev/urandom >/db/tmp/sort
        cd /photos; yes | head -c 50000000 >film; echo thumb >'[t]/one'; echo kept >t/one; ln -s /etc link
        cd '${odd}'; echo 1 >'?'; echo 2 >x; chown 70:71 .`);
    });
    after(() => type('service rm app'));

    it('offers a direct backup of the photos alone, which leaves out the excluded paths', async () => {
      const offer = await refusal('volume backup app');
      assert.match(offer, /not enough disk space.*half changed.*--volume-backup-direct \/photos app"/);
      await follow(offer, 'service update');
      const told = await type('volume backup app');
      assert.match(told, /photos read directly; app paused/);
      const files = restic(`ls ${/snapshot (\w+)/.exec(told)![1]}`);
      assert.match(files, /db\/rows\n.*photos\/t\/one\n/s);
      assert.doesNotMatch(files, /db\/tmp|photos\/\[t\]/);
      assert.match(await type('volume backups photos'), /partly direct/);
    });

    it('reads only the copy and the changed photos again', async () => {
      await inside('touch -r /db/rows /time; echo new >/db/rows; touch -r /time /db/rows');
      const id = (await type('volume backup -q app')).trim();
      const [{ summary }] = JSON.parse(restic(`snapshots --json ${id}`));
      assert.deepEqual([summary.files_unmodified, summary.files_changed, summary.files_new], [4, 1, 0]);
      assert.equal(restic(`dump ${id} /volumes/db/rows`), 'new\n');
    });

    it('verifies the photos by reading them, and says so', async () => {
      assert.match(
        await type('volume verify --command "grep new /db/rows" app'),
        /no room for a second copy of photos.*Verified/s,
      );
    });

    it('lists and restores one file with an odd name, and can undo that', async () => {
      const path = odd.replace('/photos', '');
      assert.equal(
        (await type(`volume files --format {{.Path}} --path '${path}' photos`)).trim(),
        `${path}/?\n${path}/x`,
      );
      await inside(`cd '${odd}'; echo 3 >'?'; echo 4 >x; echo 5 >y`);
      const told = await type(`volume restore -f --path '${path}/?' photos`);
      assert.equal(await inside(`cat '${odd}'/*`), '1\n4\n5');
      await follow(told, 'volume restore', '-f');
      assert.equal(await inside(`cat '${odd}'/*`), '3\n4\n5');
      await inside(`rm -r '${odd}'`);
      await type(`volume restore -f --path '${path}/x' photos`);
      assert.equal(await inside(`cd '${odd}'; ls; stat -c %u:%g .`), 'x\n70:71');
    });

    it('stops no task for a path that is missing, excluded or behind a link', async () => {
      const task = await inside('rm -r /photos/t; ln -s /volumes/photos /photos/t; hostname');
      assert.match(await refusal('volume restore -f --path /nothing photos'), /has no \/nothing in photos/);
      assert.match(await refusal('volume restore -f --path /[t]/one photos'), /is excluded/);
      assert.match(await refusal('volume restore -f --path /t/one photos'), /\/t is now a file or a symbolic link/);
      assert.equal(await inside('hostname'), task);
    });

    it('restores everything in place as the refusal advises, and keeps the excluded paths', async () => {
      await inside('echo bad >/db/rows; echo more >>/photos/film; touch /photos/later');
      await follow(await refusal('volume restore -f app'), 'volume restore', '-f');
      const found = await inside(
        "cd /photos; cat /db/rows t/one '[t]/one'; ls /db/tmp; stat -c %s film; readlink link; test ! -e later -a ! -e one",
      );
      assert.equal(found, 'new\nkept\nthumb\nsort\n50000000\n/etc');
    });

    it('restores hard links in place, and leaves alone those of other paths', async () => {
      await inside(`mkdir /db/in; cd /db/in; head -c 9000000 /dev/urandom >big; ln big twin; ln big ../outside
        echo 1 >same; ln same ../same; echo 2 >one; echo 2 >two`);
      const describeFiles = () => inside('cd /db/in; md5sum *; stat -c %h same one');
      const saved = await describeFiles();
      await type('volume backup app');
      await inside('cd /db/in; printf change | dd of=big bs=1 seek=8900000 conv=notrunc; ln -f one two');
      const changed = await inside('md5sum /db/outside');
      await type('volume restore -f --path /in db');
      assert.equal(await describeFiles(), saved);
      assert.equal(await inside('test /db/in/big -ef /db/in/twin; md5sum /db/outside'), changed);
      await inside('rm -r /db/in /db/outside /db/same');
      await type('volume backup --accept app');
    });

    it('restores a directory, but not over what has been excluded since', async () => {
      await type('service update -d --volume-backup-exclude /db/tmp,/photos/t/new/cache app');
      await inside('cd /photos/t; mkdir new; touch new/cache extra ../beside; echo bad >one');
      assert.match(await refusal('volume restore -f --path /t photos'), /would be removed with its directory/);
      await type('service update -d --volume-backup-exclude /db/tmp,/photos/t/new app');
      await type('volume restore -f --path /t photos');
      assert.equal(await inside('cd /photos/t; cat one; echo * new/* ../bes*'), 'kept\nnew one new/cache ../beside');
    });

    it('stops no task if the repository cannot take the current files', async () => {
      const task = await inside('hostname');
      await host.exec(['mount', '-o', 'bind,ro', at('backups'), at('backups')]);
      const told = await refusal('volume restore -f --path /t photos').finally(() =>
        host.exec(['umount', at('backups')]),
      );
      assert.match(told, /read-only/);
      assert.equal(await inside('hostname'), task);
    });

    it('lists a directory of more than one page', async () => {
      const names = await inside('mkdir /photos/many; cd /photos/many; seq 1000 3000 | xargs touch; echo *');
      await type('volume backup app');
      const listed = await type('volume files --format {{.Path}} --path /many photos');
      assert.deepEqual(listed.match(/\d+/g), names.split(' '));
    });
  });

  describe('with a task that replaces a directory with a symbolic link during a direct backup', () => {
    after(() => type('service rm uploads'));

    it('saves nothing from outside the volume, and then saves and restores the link as a link', async () => {
      await create('--name uploads --mount source=files,target=/data --volume-backup-direct /data');
      // restic lists the directory, and reaches `config` only after the large files. The repository has a file of that name.
      await inside('mkdir /data/d; cd /data/d; truncate -s 500G a1 a2 a3 a4 a5; touch config', 'uploads');
      await eventually(async () => (await type('volume ls')).includes('files'), 'the volume');
      const backup = type('volume backup -q uploads');
      const inHelper = async (script: string) => {
        const helper = (await docker(host, 'engine', 'ps', '-qf', 'name=restic-')).stdout.trim();
        const pid = (await docker(host, 'engine', 'inspect', '-f', '{{.State.Pid}}', helper)).stdout.trim();
        return (await host.exec(['sh', '-c', `cd /proc/${pid}/root && ${script}; true`])).stdout;
      };
      await eventually(
        async () => ((await inHelper('ls -l proc/*/fd')).includes('/d/a1') ? undefined : 'restic reads nothing'),
        120_000,
        1_000,
      );
      const capabilities = await inHelper('grep -h CapPrm proc/*/task/*/status | sort -u');
      await inside('cd /data; mv d old; ln -s /shoal-repository d; truncate -s 0 old/*', 'uploads');
      const files = restic(`ls ${(await backup).trim()}`);
      assert.match(files, /d\/a1/);
      assert.doesNotMatch(files, /d\/config/);
      assert.match(capabilities, /^CapPrm:\s0+2\n$/, 'every thread has only DAC_OVERRIDE');

      const id = (await type('volume backup -q --accept uploads')).trim(); // the large files are empty now
      await inside('ln -sfn old /data/d', 'uploads');
      await type(`volume restore -f --snapshot ${id} --path /d files`);
      assert.equal(await inside('readlink /data/d', 'uploads'), '/shoal-repository');
    });
  });

  describe('with a global service', () => {
    it('restores its volume while the service exists', async () => {
      await create('--name agent --mode global --mount source=metrics,target=/data');
      await inside('echo saved >/data/a', 'agent');
      await eventually(async () => (await type('volume ls')).includes('metrics'), 'the volume');
      await type('volume backup agent');
      await inside('echo lost >/data/a', 'agent');
      await type('volume restore -f metrics');
      assert.equal(await inside('cat /data/a', 'agent'), 'saved');
    });
  });

  describe('with a library on another disk', () => {
    it('backs it up without a pause while files come and go', async () => {
      mkdirSync(at('library'));
      await create(
        `--name library --mount type=bind,source=${at('library')},target=/data --volume-directories ${at('library')} --mount source=index,target=/index --volume-backup-direct /data,/index`,
      );
      const churn = 'while [ ! -e /end ]; do mkdir -p a/b a/c; touch a/b/1 a/c/2 a/3; rm -r a; done >/dev/null 2>&1 &';
      await inside(`echo 1 >/index/a; cd /data; yes | head -c 120000000 >album; ${churn}`, 'library');
      assert.match(await type('volume backup library'), /MiB; read directly\.$/m);
      await inside('touch /end', 'library');
    });

    it('reports another secret at once, and rotates the password so that the old one opens nothing', async () => {
      await type('swarm backup');
      writeFileSync(at('new'), 'another one');
      await type(`secret create new ${at('new')}`);
      await type('swarm update --backup-password new');
      const status = async () => (await shoal(host, 'status')).stdout;
      await eventually(async () => (await status()).includes('the password is wrong'), 'the failed test');
      await follow(await status(), 'swarm update --backup-password');
      restic(`key add --new-password-file ${at('password')}`);
      assert.match(await type(`volume rotate-password password ${at('new')}`), /Changed the password/);
      assert.throws(() => restic('key list'), /wrong password/);
      writeFileSync(at('password'), 'another one');
      assert.equal(JSON.parse(restic('key list --json')).length, 2, 'the new password, and its key for workers');
      assert.doesNotMatch(await status(), /password/);
    });

    it('comes back on a machine whose engine has no room for a copy, together with the global service', async () => {
      await host.crash();
      rmSync(at('library'), { recursive: true });
      host = lab().hosts[1]!;
      const { stdout, stderr } = await shoal(
        host,
        ...splitWords(`swarm restore --force --repository ${at('backups')} --password-file ${at('password')}`),
      );
      await follow(stdout + stderr, 'service update');
      assert.match(stdout + stderr, /index was backed up directly/);
      assert.match(await refusal('volume rotate-password'), /no rotation has begun/);
      assert.equal(await inside('cat /data/a', 'agent'), 'saved');
      assert.equal(await inside('stat -c %s /data/album; cat /index/a', 'library'), '120000000\n1');
    });
  });

  describe('whose engine restarts during a backup', () => {
    it('removes the scratch volumes by itself', async () => {
      await create("--name slow --volume-backup cluster --volume-backup-command 'sleep 600'");
      await inside('true', 'slow');
      await eventually(async () => (await shoal(host, 'volume', 'backup', '-d', 'slow')).code === 0, 'a backup');
      await eventually(async () => (await inside('ps', 'slow')).includes('sleep 600'), 'its command');
      const helper = (await docker(host, 'engine', 'ps', '-qf', 'name=restic-')).stdout.trim();
      const pid = (await docker(host, 'engine', 'inspect', '-f', '{{.State.Pid}}', helper)).stdout.trim();
      const secrets = await host.exec(['ls', '-a', `/proc/${pid}/root/shoal-secrets`]);
      assert.equal(secrets.stdout, '.\n..\n', 'no secret has a path that a task could lead restic to');
      const volumes = async () => (await docker(host, 'engine', 'volume', 'ls', '-qf', `label=${copierLabel}`)).stdout;
      assert.notEqual(await volumes(), '');
      // Not every restart leaves one, so this stands for it.
      const label = `${copierLabel}=${(await type('node inspect --format {{.ID}} self')).trim()}`;
      assert.equal((await docker(host, 'engine', 'volume', 'create', '--label', label)).code, 0);
      await (host as NamespaceHost).stopEngine();
      await (host as NamespaceHost).startEngine();
      await eventually(async () => (await volumes()) || undefined, 120_000, 1_000);
    });
  });
});
