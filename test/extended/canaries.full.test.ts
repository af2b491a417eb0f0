import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { run } from '../../src/lab/run.js';
import type { Service } from '../../src/model/types.js';
import { TestBrowser } from '../helpers/dashboard/browser.js';
import { SocketProxy } from '../helpers/dashboard/socket-proxy.js';
import { eventually } from '../helpers/eventually.js';
import { api, dockerOutput, formCluster, networkDifferences, shoal, shoalOutput } from '../helpers/lab.js';
import { itInFull } from '../helpers/seeds.js';
import { converged, nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { runInTask } from '../helpers/task-shell.js';

/** Answers with $VERSION; the version `bad` does so with status 500. */
const server = `trap 'exit 0' TERM; mkdir -p /tmp/www/cgi-bin; cd /tmp/www
if [ "$VERSION" = bad ]; then
  printf '#!/bin/sh\\necho "HTTP/1.1 500 Failed"; echo; echo bad' > cgi-bin/index.cgi; chmod +x cgi-bin/index.cgi
else echo "$VERSION" > index.html; fi
httpd -f -p 80 & wait`;
const requests = 400;

describe('canaries on real engines', function () {
  this.timeout(240_000);
  const lab = useSharedLab(2);
  const manager = () => lab().hosts[0] as Host;
  const must = (...args: string[]) => shoalOutput(manager(), ...args);
  const inspect = async () => (await api<Service>(manager(), 'GET', '/services/web')).body;
  const fromOutside = async (count = requests) => {
    const url = `http://${lab().hosts[1]!.address}:8080/?[1-${count}]`;
    const [program, ...prefix] = lab().clientPrefix();
    return run(program!, [...prefix, 'curl', '--silent', '--noproxy', '*', '--max-time', '30', url]);
  };
  const countOf = (version: string, answers: string) => answers.split('\n').filter((line) => line === version).length;
  const allAnswer = (version: string) =>
    eventually(async () => {
      const answers = await fromOutside(60);
      return countOf(version, answers) === 60 ? undefined : answers;
    });
  const isUpdate = (state: string) =>
    eventually(async () => {
      const { UpdateStatus, CanaryStatus } = await inspect();
      return UpdateStatus?.State === state ? undefined : JSON.stringify([UpdateStatus, CanaryStatus]);
    });
  const rulesAreApplied = async () => {
    for (const host of lab().hosts) await eventually(() => networkDifferences(host));
  };

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    await must('network', 'create', '--driver', 'overlay', 'inner');
    const create = 'service create --detach --network inner --update-monitor 1s --rollback-monitor 1s'.split(' ');
    const canaries = '--canary-replicas 1 --canary-share 15% --canary-duration 5s --canary-promote manual';
    const web = `--name web --replicas 2 -p 8080:80 --env VERSION=one ${canaries} shoal/web:1`.split(' ');
    await must(...create, ...web, 'sh', '-c', server);
    await must(...create, '--name', 'client', 'shoal/web:1');
    await converged(manager(), 'web', 2);
  });

  it('get their share at the published port and the virtual IP, though they are half of the tasks', async () => {
    assert.match(
      await must('service', 'update', '--env-add', 'VERSION=two', 'web'),
      /canaries have passed .* shoal service promote web/,
    );
    await rulesAreApplied();
    const [client] = await converged(manager(), 'client', 1);
    const inside = await runInTask(lab(), client!, `for i in $(seq ${requests}); do wget -qO- http://web/; done`);
    for (const answers of [await fromOutside(), inside]) {
      const count = countOf('two', answers);
      assert.equal(countOf('one', answers) + count, requests);
      assert.ok(count > 17 && count < 110, `${count} of ${requests}`); // 60, give or take six standard deviations
    }
    assert.match(await must('service', 'inspect', '--pretty', 'web'), /Canaries:\n State:\s+passed/);
  });

  it('keep sticky clients with one version', async () => {
    await must('service', 'update', '--detach', '--label-add', 'shoal.lb.sticky=ip', 'web');
    await eventually(async () =>
      [0, 100].includes(countOf('two', await fromOutside(100))) ? undefined : 'both answer',
    );
    await rulesAreApplied();
    await must('service', 'update', '--detach', '--label-rm', 'shoal.lb.sticky', 'web');
  });

  it('are promoted in the dashboard, which says that they wait', async () => {
    const proxy = new SocketProxy(manager().apiSocket);
    const browser = await TestBrowser.start();
    try {
      const page = await browser.open(await proxy.start());
      await page.getByRole('link', { name: 'The update of web is waiting for manual promotion' }).click();
      await page.getByText('They get 15% of new traffic').waitFor();
      await page.getByRole('button', { name: 'Promote canaries' }).click();
      await page.getByRole('dialog').getByText('1 task will be replaced').waitFor();
      await page.getByRole('dialog').getByRole('button', { name: 'Promote' }).click();
      await isUpdate('completed');
    } finally {
      await browser.close();
      await proxy.stop();
    }
    await allAnswer('two');
    assert.match((await shoal(manager(), 'service', 'promote', 'web')).stderr, /nothing to promote/);
  });

  itInFull('that answer with errors pause the update, and get no more requests', async () => {
    await dockerOutput(
      manager(),
      'service',
      'update',
      '--detach',
      '--no-resolve-image',
      '--env-add',
      'VERSION=bad',
      'web',
    );
    await eventually(async () => {
      await fromOutside(50);
      const { UpdateStatus, CanaryStatus } = await inspect();
      return UpdateStatus?.State === 'paused' ? undefined : JSON.stringify(CanaryStatus);
    });
    assert.match(
      (await inspect()).UpdateStatus!.Message,
      /\d+ of \d+ requests to canaries failed, 0 of \d+ to the others/,
    );
    await allAnswer('two');
    assert.match((await shoal(manager(), 'service', 'promote', 'web')).stderr, /have failed .* --force/);
  });

  itInFull('of the next version go on by themselves, and a rollback leads past the bad one', async () => {
    await must('service', 'update', '--env-add', 'VERSION=three', '--canary-promote', 'auto', 'web');
    await isUpdate('completed');
    await allAnswer('three');
    await must('service', 'rollback', 'web');
    await isUpdate('rollback_completed');
    await allAnswer('two');
  });

  itInFull('are promoted by a command', async () => {
    await must('service', 'update', '--env-add', 'VERSION=four', '--update-order', 'start-first', 'web');
    await must('service', 'promote', 'web');
    await allAnswer('four');
  });
});
