import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoal, shoalOutput } from '../helpers/lab.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { converged, nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

describe("a test restore from the cluster's repository on S3", function () {
  this.timeout(300_000);
  const servers = useBackupServers(() => lab());
  const lab = useSharedLab(1);
  const host = () => lab().hosts[0]!;
  const run = (line: string) => shoalOutput(host(), ...splitWords(line));
  const onEngine = async (line: string) => (await docker(host(), 'engine', ...splitWords(line))).stdout.trim();
  const inTask = async (script: string) => onEngine(`exec ${await onEngine('ps -q -f name=app.1')} sh -c '${script}'`);
  const verify = (flags: string) => shoal(host(), ...splitWords(`volume verify ${flags} app`));
  const files = '/data/file /anonymous/file /bound/file';

  before(async () => {
    const [s3] = await Promise.all([servers.s3(), formCluster(lab(), 1), loadImage([host()], 'restic/restic:0.18.1')]);
    await nodesReady(host(), 1);
    for (const [name, text] of Object.entries({ password: 'known-to-its-owner-alone', keys: s3.credentials })) {
      writeFileSync(servers.at(name), text);
      await run(`secret create ${name} ${servers.at(name)}`);
    }
    await run(
      `swarm update --backup manual --backup-repository ${s3.location} --backup-password password --backup-credentials keys`,
    );
    const binds = ['bound', 'unsaved'].map((name) => {
      mkdirSync(servers.at(name));
      return `--mount type=bind,source=${servers.at(name)},target=/${name}`;
    });
    const mounts = `--mount source=data,target=/data --mount target=/anonymous ${binds.join(' ')}`;
    await run(
      `service create -d --name app -e SLOT={{.Task.Slot}} ${mounts} --volume-backup-exclude /unsaved --label shoal.volume.directories=${servers.at('bound')} shoal/web:1`,
    );
    await converged(host(), 'app', 1);
    await inTask(`for file in ${files}; do echo $file >$file; done`);
    await run('volume backup data');
    await inTask(`echo live | tee ${files}`);
  });

  afterEach('leaves no container and no volume', () =>
    eventually(
      async () =>
        (await onEngine('ps -aq -f name=shoal-copier-verify')) + (await onEngine('volume ls -q -f name=shoal-copy-')) ||
        undefined,
    ),
  );

  it("has volumes and directories at the service's paths, and neither the live data nor a network", async () => {
    const script = `cat ${files} && rm ${files} && test ! -e /unsaved && test ! -e /sys/class/net/eth0 && echo slot $SLOT`;
    const { code, stdout, stderr } = await verify(`--command '${script}'`);
    assert.equal(code, 0, stdout + stderr);
    assert.match(stdout, /^\/data\/file\n\/anonymous\/file\n\/bound\/file\nslot 1\nVerified .*the command succeeded/m);
    assert.equal(await inTask(`cat ${files}`), 'live\nlive\nlive');
    assert.equal(readFileSync(servers.at('bound/file'), 'utf8'), 'live\n');
    assert.match(await run('volume check'), /^Checked s3:.*no damage found/m);
  });

  for (const [what, flags, expected] of [
    ['fails', "--command 'echo bad rows >&2; exit 3'", /bad rows\n.*exited with code 3/],
    ['hangs', "--command 'echo begun; sleep 999'", /begun\n.*exceeded its time limit/],
    ['does not exist', '--command no-such-program', /no-such-program.*not found/],
  ] as const) {
    it(`fails if its command ${what}`, async () => {
      await run(
        `service update -d --volume-backup cluster --volume-backup-verify-timeout ${what === 'hangs' ? '3s' : '1h'} app`,
      );
      const { code, stdout, stderr } = await verify(flags);
      assert.equal(code, 1);
      assert.match(stdout + stderr, expected);
    });
  }

  it('ends its command when it is cancelled', async () => {
    const verifying = verify("--command 'sleep 999'");
    await eventually(async () => ((await onEngine('ps -q -f name=shoal-copier-verify')) ? undefined : 'no container'));
    await run('volume verify --cancel app');
    assert.match((await verifying).stderr, /cancelled/);
  });

  it('has the dump of a service without volumes at /backup/dump', async () => {
    const commands = "--volume-backup-command 'echo all rows' --volume-backup-verify-command 'cat /backup/dump'";
    await run(`service create -d --name db --volume-backup cluster ${commands} shoal/web:1`);
    await converged(host(), 'db', 1);
    await run('volume backup db');
    assert.match(await run('volume verify db'), /^all rows\nVerified/m);
  });
});
