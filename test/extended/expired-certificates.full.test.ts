import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { api, dockerOutput, formCluster, getFromClient, useTestLab } from '../helpers/lab.js';

describe('a cluster of two managers and a worker whose machines are off for longer than certificates live', function () {
  this.timeout(180_000);
  const lab = useTestLab(3, { clock: '+0d' });
  const host = (at: number) => lab().hosts[at] as Host;
  const stateOf = async (on: Host) => {
    const { body } = await api<{ Swarm: { LocalNodeState: string; Error: string } }>(on, 'GET', '/info');
    return body.Swarm;
  };
  const powerCut = async (offset: string) => {
    for (const each of lab().hosts) await each.crash();
    for (const each of lab().hosts) await each.setClock(offset);
  };
  const unlock = async (on: Host, UnlockKey: string) => {
    const { status, body } = await api<{ message: string }>(on, 'POST', '/swarm/unlock', { UnlockKey });
    assert.equal(status, 200, body?.message);
  };
  const serves = () =>
    eventually(async () => {
      const answers = [];
      for (const { address } of lab().hosts) answers.push(await getFromClient(lab(), address, 8080));
      return answers.every((answer) => answer?.includes('v1')) ? undefined : JSON.stringify(answers);
    });

  it('forms again by itself, the worker first and the managers one after the other', async () => {
    await formCluster(lab(), 2);
    await dockerOutput(
      host(0),
      'service',
      'create',
      '-q',
      '--name',
      'web',
      '--mode',
      'global',
      '-p',
      '8080:80',
      'shoal/web:1',
    );
    await serves();
    await powerCut('+400d');

    await host(2).start();
    await eventually(async () => {
      const { LocalNodeState, Error: error } = await stateOf(host(2));
      return LocalNodeState === 'pending' && /expired at/.test(error) ? undefined : `${LocalNodeState}: ${error}`;
    });
    await host(1).start();
    await host(0).start();
    await serves();
  });

  it('does so when its managers are locked, and from one manager alone when that is forced', async () => {
    await dockerOutput(host(0), 'swarm', 'update', '--autolock');
    const key = await dockerOutput(host(0), 'swarm', 'unlock-key', '-q');
    await eventually(async () => {
      const { stdout } = await host(0).exec([
        'grep',
        '-c',
        'manager keys are encrypted with a new unlock key',
        host(0).daemonLog,
      ]);
      return Number(stdout) > 0 ? undefined : 'it is not locked yet';
    });
    await powerCut('+800d');

    await host(0).start();
    await eventually(async () => {
      const { LocalNodeState: state } = await stateOf(host(0));
      return state === 'locked' ? undefined : state;
    });
    await unlock(host(0), key);
    const forced = await api<{ message: string }>(host(0), 'POST', '/swarm/init', { ForceNewCluster: true });
    assert.equal(forced.status, 200, JSON.stringify(forced.body));
    await host(2).start();
    await eventually(async () => {
      const state = await dockerOutput(host(0), 'node', 'inspect', '-f', '{{.Status.State}}', host(2).name);
      const answer = await getFromClient(lab(), host(2).address, 8080);
      return state === 'ready' && answer?.includes('v1') ? undefined : `${state}, ${answer}`;
    });
  });
});
