import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../helpers/eventually.js';
import { formCluster, useTestLab } from '../helpers/lab.js';
import { previousRelease as release, useRelease } from '../helpers/upgrades/releases.js';
import { upgrade } from '../helpers/upgrades/upgrade-node.js';

describe(`a release that ${release.version} is still watching`, function () {
  this.timeout(300_000);
  const lab = useTestLab(1, { installation: useRelease(release) });
  const host = () => lab().hosts[0]!;
  let directory: string;

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'open-release-'));
    await formCluster(lab(), 1);
  });
  after(() => rmSync(directory, { recursive: true }));

  /** With the command line that the host has installed. */
  async function run(line: string): Promise<string> {
    const { code, stdout, stderr } = await host().exec(['shoal', ...line.split(' ')]);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  function deploy(stack: string, VERSION: string, script: string): Promise<string> {
    const service = (command: string) => ({ image: 'shoal/web:1', init: true, environment: { VERSION }, command });
    const services = {
      web: service('httpd -f'),
      worker: { ...service(`sh -c "${script}"`), volumes: [`${directory}:/flags:ro`] },
    };
    writeFileSync(join(directory, 'compose.yml'), JSON.stringify({ services }));
    return run(`stack deploy --resolve-image never -c ${directory}/compose.yml ${stack}`);
  }

  const versionsOf = (stack: string) =>
    run(`service inspect --format {{.Spec.TaskTemplate.ContainerSpec.Env}} ${stack}_web ${stack}_worker`);

  it('is rolled back as a whole if it keeps crashing after the upgrade, and stays if it works', async () => {
    for (const stack of ['good', 'bad']) await deploy(stack, '1', 'sleep 9999');
    await deploy('good', '2', 'sleep 9999');
    await deploy('bad', '2', 'until [ -e /flags/crash ]; do sleep 1; done; sleep 6; exit 1');
    await upgrade(host());
    writeFileSync(join(directory, 'crash'), '');
    await eventually(async () => {
      const states = await run('stack history --format {{.State}} bad');
      return states === 'succeeded\nfailed\n' ? undefined : states;
    }, 150_000);
    assert.equal(await versionsOf('bad'), '[VERSION=1]\n[VERSION=1]\n');
    assert.equal(await versionsOf('good'), '[VERSION=2]\n[VERSION=2]\n');
    assert.match(await run('service inspect --pretty good_web'), /being watched/);
  });
});
