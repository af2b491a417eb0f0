import assert from 'node:assert/strict';
import type { Daemon } from '../../../../src/daemon/daemon.js';
import { StateDirectory } from '../../../../src/daemon/state/state-directory.js';
import type { ManagerRuntime } from '../../../../src/manager/runtime/manager-runtime.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { Node } from '../../../../src/model/types.js';
import { Daemons, initRequest, joinRequest } from '../../../helpers/daemons.js';
import { eventually } from '../../../helpers/eventually.js';
import { freePort } from '../../../helpers/net.js';

describe('managers that start at new addresses', function () {
  this.timeout(180_000);
  let daemons: Daemons;

  beforeEach(() => {
    daemons = new Daemons();
  });
  afterEach(() => daemons.close());

  const addressOf = (daemon: Daemon) => daemons.optionsOf(daemon).listenAddress;
  const statusOf = (daemon: Daemon) => daemon.manager()!.managers();

  /** A manager, and nodes that joined it with these tokens. */
  async function cluster(...roles: ('Manager' | 'Worker')[]): Promise<Daemon[]> {
    const first = await daemons.start(await daemons.options());
    const spec = complete('SwarmSpec', { Dispatcher: { HeartbeatPeriod: 5e9 } }); // a busy machine misses none
    await first.init(initRequest({ spec }));
    const { JoinTokens } = (await first.manager()!.read()).cluster()!;
    const all = [first];
    for (const role of roles) {
      const daemon = await daemons.start(await daemons.options());
      await daemon.join(joinRequest(JoinTokens![role], addressOf(first)));
      all.push(daemon);
    }
    const hasSession = (daemon: Daemon) => daemons.workerOf(daemons.directoryOf(daemon)).hasSession;
    await eventually(() => all.every(hasSession), 'all have sessions');
    return all;
  }

  /** Starts a daemon that was stopped, with the state that it has once it has found its new address. */
  async function startMoved(stopped: Daemon): Promise<Daemon> {
    const address = `127.0.0.1:${await freePort()}`;
    const directory = new StateDirectory(daemons.directoryOf(stopped));
    const state = (await directory.load())!;
    const managers = state.managers.map((one) => (one.Addr === addressOf(stopped) ? { ...one, Addr: address } : one));
    await directory.save({ ...state, listenAddress: address, advertiseAddress: address, managers });
    return daemons.start({ ...daemons.optionsOf(stopped), listenAddress: address });
  }

  const knowEachOther = (...managers: Daemon[]) =>
    eventually(
      () =>
        managers.every((one) =>
          managers.every((other) => statusOf(one).get(other.local().nodeID)?.address === addressOf(other)),
        ),
      'the managers know each other’s addresses',
    );

  it('find a leader that has moved too, through a manager that has not', async () => {
    const [stayed, second, third] = (await cluster('Manager', 'Manager')) as [Daemon, Daemon, Daemon];
    await third.stop();
    await second.stop();
    const leader = await startMoved(second);
    await knowEachOther(stayed, leader);
    await eventually(async () => {
      await (stayed.manager() as ManagerRuntime).transferLeadership();
      return statusOf(stayed).get(leader.local().nodeID)!.leader;
    }, 'the manager that moved leads');

    await knowEachOther(stayed, leader, await startMoved(third));
  });

  it('call the nodes that know only the former address, and do not take them for down meanwhile', async () => {
    const [first, worker] = (await cluster('Worker')) as [Daemon, Daemon];
    await first.stop();
    const moved = await startMoved(first);
    const states = new Set<string | undefined>();
    moved.manager()!.watch(({ changes }) => {
      for (const { id, after } of changes) if (id === worker.local().nodeID) states.add((after as Node).Status?.State);
    });

    await eventually(() => worker.local().remoteManagers[0]?.Addr === addressOf(moved), 'the worker has found it');
    assert.ok(!states.has('down'));
  });

  it('wait for a lost listen address if they have workers, until the daemon is given another', async () => {
    const [manager] = (await cluster('Worker')) as [Daemon];
    await manager.stop();
    const directory = new StateDirectory(daemons.directoryOf(manager));
    const listenAddress = addressOf(manager).replace('127.0.0.1', '203.0.113.7');
    await directory.save({ ...(await directory.load())!, listenAddress, configuredListenHost: '203.0.113.7' });
    let managerStarts = 0;
    daemons.raftOpened = () => void managerStarts++;
    const waiting = await daemons.start({ ...daemons.optionsOf(manager), listenAddress });
    assert.match(waiting.local().error, /cannot listen on 203\.0\.113\.7/);
    await waiting.start(); // another attempt
    assert.deepEqual([waiting.local().state, managerStarts], ['error', 1]);
    await waiting.stop();
    const moved = await daemons.start(daemons.optionsOf(manager));
    await eventually(() => moved.local().state === 'active');
  });
});
