import assert from 'node:assert/strict';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { Daemon } from '../../../../src/daemon/daemon.js';
import type { DaemonOptions } from '../../../../src/daemon/options.js';
import { NodeKeyStore } from '../../../../src/daemon/state/node-key-store.js';
import { StateDirectory } from '../../../../src/daemon/state/state-directory.js';
import { createBackup } from '../../../../src/manager/backup/create-backup.js';
import { systemClock, timestamp } from '../../../../src/model/async/clock.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { Node } from '../../../../src/model/types.js';
import { Credentials } from '../../../../src/security/credentials.js';
import { Daemons, initRequest, joinRequest } from '../../../helpers/daemons.js';
import { eventually } from '../../../helpers/eventually.js';
import { freePort } from '../../../helpers/net.js';
import { expiredValidity, replaceCertificate } from '../../../helpers/security/certificates.js';

const day_ms = 24 * 3600 * 1000;

describe('a cluster that was off until its certificates had expired', function () {
  this.timeout(90_000);
  let daemons: Daemons;
  beforeEach(() => {
    daemons = new Daemons();
  });
  afterEach(() => daemons.close());

  const admit = async (founder: Daemon, role: 'manager' | 'worker') => {
    const daemon = await daemons.start(await daemons.options());
    const cluster = (await founder.manager()!.read()).cluster()!;
    const token = role === 'manager' ? cluster.JoinTokens!.Manager : cluster.JoinTokens!.Worker;
    await daemon.join(joinRequest(token, daemons.optionsOf(founder).listenAddress));
    return daemon;
  };
  const nodeOf = async (manager: Daemon, nodeID: string) => (await manager.manager()!.read()).get('Node', nodeID);
  const update = async (manager: Daemon, nodeID: string, change: (node: Node) => Partial<Node>) => {
    const node = (await nodeOf(manager, nodeID))!;
    await manager.manager()!.propose({
      Origin: 'test',
      Time: timestamp(systemClock),
      Operations: [{ Action: 'update', ID: nodeID, Node: { ...node, ...change(node) } }],
    });
  };

  /** Stops all of them, each with a certificate of this validity, which the state knows as its last one. */
  const stopWith = async (all: readonly Daemon[], validity = expiredValidity): Promise<DaemonOptions[]> => {
    const [founder] = all as [Daemon];
    const { RootCA } = (await founder.manager()!.read()).cluster()!;
    const authority = { certificatePEM: RootCA!.CertificatePEM, keyPEM: RootCA!.KeyPEM };
    const { UnlockKey } = (await founder.manager()!.read()).cluster()!;
    const CertificateExpiry = new Date(validity.now_ms + validity.expiry_ms).toISOString();
    for (const daemon of all) await update(founder, daemon.local().nodeID, () => ({ CertificateExpiry }));
    for (const daemon of [...all].reverse()) await daemon.stop();
    const options = all.map((daemon) => daemons.optionsOf(daemon));
    for (const { stateDirectory } of options) {
      await replaceCertificate(stateDirectory, authority, { validity, unlockKey: UnlockKey });
    }
    return options;
  };
  const isActive = (daemon: Daemon) => daemon.local().state === 'active' && daemon.local().error === '';
  const expiryOnDisk = async ({ stateDirectory }: DaemonOptions) =>
    new Credentials((await NodeKeyStore.open(join(stateDirectory, 'certificates'))).material).validity.to_ms;

  /** Stops a manager and its worker with expired certificates. `restore` brings the cluster up at another address. */
  const loseManager = async () => {
    const founder = await daemons.start(await daemons.options());
    await founder.init(initRequest());
    const worker = await admit(founder, 'worker');
    const { nodeID } = worker.local();
    const { view } = founder.manager()!;
    const [manager, options] = (await stopWith([founder, worker])) as [DaemonOptions, DaemonOptions];
    const restore = async () => {
      const backup = Readable.from([await buffer(createBackup(view, 'phrase', systemClock))]);
      const heir = await daemons.start(await daemons.options());
      const { listenAddress } = daemons.optionsOf(heir);
      await heir.restore({ listenAddress, advertiseAddress: '', dataPathAddress: '', passphrase: 'phrase', backup });
      return heir;
    };
    return { manager, options, nodeID, token: view.cluster()!.JoinTokens!.Worker, restore };
  };
  /** Gives a stopped node the state that it has once it has found its new address. */
  const move = async (options: DaemonOptions): Promise<DaemonOptions> => {
    const address = `127.0.0.1:${await freePort()}`;
    const directory = new StateDirectory(options.stateDirectory);
    await directory.save({ ...(await directory.load())!, listenAddress: address, advertiseAddress: address });
    return { ...options, listenAddress: address };
  };

  it('is restored at another address from a backup of that time, and its worker comes back by itself', async () => {
    const { options, nodeID, restore } = await loseManager();
    const worker = await daemons.start(options);
    await restore();
    await eventually(() => isActive(worker), 'the worker is back');
    assert.equal(worker.local().nodeID, nodeID);
    assert.ok((await expiryOnDisk(options)) > Date.now());
  });

  it('is forced to go on at another address, and its worker comes back by itself', async () => {
    const { manager, options } = await loseManager();
    const worker = await daemons.start(options);
    const forced = await daemons.start(await move(manager));
    await forced.init(initRequest({ forceNewCluster: true }));
    await eventually(() => isActive(worker), 'the worker is back');
  });

  it('is restored at another address, which a worker that has moved too is told to join', async () => {
    const { options, nodeID, token, restore } = await loseManager();
    const worker = await daemons.start(await move(options));
    await worker.join(joinRequest(token, daemons.optionsOf(await restore()).listenAddress));
    await eventually(() => isActive(worker), 'the worker is back');
    assert.equal(worker.local().nodeID, nodeID);
  });

  it('is restored at another address, and takes no older copy of a disk that answers its call', async () => {
    const { options, nodeID, restore } = await loseManager();
    const heir = await restore();
    await update(heir, nodeID, () => ({ CertificateExpiry: new Date(Date.now() - day_ms).toISOString() }));
    const copy = await daemons.start(options);
    await eventually(() => /not the latest one issued to this node/.test(copy.local().error), 'it is refused');
    assert.ok((await expiryOnDisk(options)) < Date.now());
  });

  it('forms again by itself, whichever node starts first', async () => {
    const founder = await daemons.start(await daemons.options());
    await founder.init(initRequest());
    const all = [founder, await admit(founder, 'manager'), await admit(founder, 'worker')];
    const ids = all.map((daemon) => daemon.local().nodeID);
    const options = await stopWith(all);

    const worker = await daemons.start(options[2]!);
    assert.equal(worker.local().state, 'pending');
    await eventually(
      () => /expired at .* could not be renewed yet/.test(worker.local().error),
      'it says what it waits for',
    );
    const managers = [await daemons.start(options[0]!), await daemons.start(options[1]!)];
    const back = [...managers, worker];
    await eventually(() => back.every(isActive), 'all are back');
    assert.deepEqual(
      back.map((daemon) => daemon.local().nodeID),
      ids,
    );
    for (const each of options) assert.ok((await expiryOnDisk(each)) > Date.now());
  });

  it('goes on from one manager that is unlocked and forced to be the only one', async () => {
    const founder = await daemons.start(await daemons.options());
    const spec = complete('SwarmSpec', { EncryptionConfig: { AutoLockManagers: true } });
    await founder.init(initRequest({ spec }));
    const key = (await founder.manager()!.read()).cluster()!.UnlockKey;
    const second = await admit(founder, 'manager');
    const worker = await admit(founder, 'worker');
    const options = await stopWith([founder, second, worker]);
    const forced = await daemons.start(options[0]!);
    await forced.unlock(key);
    await forced.init(initRequest({ forceNewCluster: true }));
    await eventually(() => isActive(forced), 'it is the only manager');
    const back = await daemons.start(options[2]!);
    await eventually(() => isActive(back), 'the worker is back');
  });

  it('keeps out who was removed and who was demoted meanwhile, and lets nobody in as a manager', async () => {
    const founder = await daemons.start(await daemons.options());
    await founder.init(initRequest());
    const all = [
      founder,
      await admit(founder, 'manager'),
      await admit(founder, 'manager'),
      await admit(founder, 'worker'),
      await admit(founder, 'worker'),
    ];
    const [, removedManager, demoted, removed, promoted] = all.map((daemon) => daemon.local().nodeID);
    const options = await stopWith(all);
    const manager = await daemons.start(options[0]!);
    await manager.init(initRequest({ forceNewCluster: true })); // the others are demoted by that
    for (const id of [removedManager, removed]) {
      await manager.manager()!.removeNode((await nodeOf(manager, id!))!, true);
    }
    await update(manager, promoted!, ({ Spec }) => ({ Spec: complete('NodeSpec', { ...Spec, Role: 'manager' }) }));

    for (const each of [options[1]!, options[3]!]) {
      const daemon = await daemons.start(each);
      await eventually(() => daemon.local().state === 'error', 'it is refused');
      assert.match(daemon.local().error, /was removed from the cluster/);
      await daemon.stop(); // two of the three former managers would be a majority of their own
    }
    const late = await daemons.start(options[4]!);
    await eventually(() => late.local().error.includes(`docker node demote ${promoted}`), 'it says what to do');
    await update(manager, promoted!, ({ Spec }) => ({ Spec: complete('NodeSpec', { ...Spec, Role: 'worker' }) }));
    const former = await daemons.start(options[2]!);
    await eventually(() => isActive(former) && isActive(late), 'both are back');
    await eventually(() => former.manager() === undefined, 'it is a worker now');
    assert.equal((await nodeOf(manager, demoted!))!.Spec!.Role, 'worker');
    assert.equal(manager.manager()!.managers().size, 1);
  });

  it('takes no copy of a disk whose node has renewed its certificate since', async () => {
    const founder = await daemons.start(await daemons.options());
    await founder.init(initRequest());
    const worker = await admit(founder, 'worker');
    const options = await stopWith([founder, worker]);
    const copy = { ...(await daemons.options()), listenAddress: options[1]!.listenAddress };
    await cp(options[1]!.stateDirectory, copy.stateDirectory, { recursive: true });
    await daemons.start(options[0]!);
    const back = await daemons.start(options[1]!);
    await eventually(() => isActive(back), 'the node is back');
    await back.stop();
    const impostor = await daemons.start(copy);
    await eventually(() => /not the latest one issued to this node/.test(impostor.local().error), 'it is refused');
  });

  it('is not initialised while the clock is certainly wrong, and says what to do', async () => {
    daemons.clock = { ...systemClock, now: () => 86_400_000 };
    const daemon = await daemons.start(await daemons.options());
    await assert.rejects(daemon.init(initRequest()), {
      code: 'failed-precondition',
      message: /the clock of this machine says 1970-01-02.*: set it first/,
    });
    assert.equal(daemon.local().state, 'inactive');
  });

  it('waits for a clock that starts in 1970 to be set', async () => {
    const founder = await daemons.start(await daemons.options());
    await founder.init(initRequest());
    await founder.stop();
    let behind_ms = Date.now();
    daemons.clock = { ...systemClock, now: () => Date.now() - behind_ms };
    const back = await daemons.start(daemons.optionsOf(founder));
    assert.match(back.local().error, /the clock of this machine says 1970-.*: waiting until it is set/);
    behind_ms = 0;
    await eventually(() => isActive(back), 'it goes on');
  });

  it('renews certificates that were issued while a clock was ahead', async () => {
    const founder = await daemons.start(await daemons.options());
    await founder.init(initRequest());
    const worker = await admit(founder, 'worker');
    const options = await stopWith([founder, worker], { now_ms: Date.now() + 400 * day_ms, expiry_ms: 90 * day_ms });
    const back = [await daemons.start(options[0]!), await daemons.start(options[1]!)];
    await eventually(() => back.every(isActive), 'both are back');
    for (const each of options) assert.ok((await expiryOnDisk(each)) < Date.now() + 100 * day_ms);
  });
});
