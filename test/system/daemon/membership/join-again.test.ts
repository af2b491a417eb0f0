import assert from 'node:assert/strict';
import { copyFile, readFile, rm, writeFile } from 'node:fs/promises';
import { resolveReference } from '../../../../src/api/objects/resolve-reference.js';
import type { Daemon } from '../../../../src/daemon/daemon.js';
import { loadFormerNode } from '../../../../src/daemon/state/former-node-file.js';
import { StateDirectory } from '../../../../src/daemon/state/state-directory.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { joinCluster } from '../../../../src/security/join/join.js';
import { Daemons, initRequest, joinRequest } from '../../../helpers/daemons.js';

describe('a node that is told to join its own cluster', function () {
  this.timeout(120_000);
  const daemons = new Daemons();
  afterEach(() => daemons.close());
  const join = async (daemon: Daemon, manager: Daemon, role: 'Worker' | 'Manager' = 'Worker') => {
    const { JoinTokens } = manager.manager()!.view.cluster()!;
    await daemon.join(joinRequest(JoinTokens![role], daemons.optionsOf(manager).listenAddress));
  };

  it('refuses that right after it began the cluster, and right after its daemon started', async () => {
    const first = await daemons.start(await daemons.options());
    await first.init(initRequest());
    await assert.rejects(join(first, first, 'Manager'), { code: 'already-in-swarm' });

    const worker = await daemons.start(await daemons.options());
    await join(worker, first);
    await worker.stop();
    await assert.rejects(join(await daemons.start(daemons.optionsOf(worker)), first), { code: 'already-in-swarm' });
  });
});

describe('a machine that has left its cluster and joins again', function () {
  this.timeout(120_000);
  const daemons = new Daemons();
  afterEach(() => daemons.close());
  let first: Daemon;
  let worker: Daemon;
  let formerID: string;
  const labels = { disk: 'ssd' };
  const view = () => first.manager()!.view;
  const labelsOf = (nodeID: string) => view().get('Node', nodeID)!.Spec!.Labels;
  /** The host name of these daemons is their address. */
  const nameOf = (daemon: Daemon) => daemons.optionsOf(daemon).listenAddress;
  const fileOf = (daemon: Daemon) => new StateDirectory(daemons.directoryOf(daemon)).formerNodeFile;
  const join = async (daemon: Daemon) => {
    await daemon.join(joinRequest(view().cluster()!.JoinTokens!.Worker, nameOf(first)));
    return daemon.local().nodeID;
  };

  beforeEach(async () => {
    first = await daemons.start(await daemons.options());
    await first.init(initRequest());
    worker = await daemons.start(await daemons.options());
    formerID = await join(worker);
    const node = view().get('Node', formerID)!;
    const Operations = [updateIfUnchanged('Node', { ...node, Spec: { ...node.Spec!, Labels: labels } })];
    await first.manager()!.propose({ Origin: 'api', Time: new Date().toISOString(), Operations });
    await worker.leave();
  });

  it('has its labels and its name, each time', async () => {
    for (const _ of [1, 2]) {
      const nodeID = await join(worker);
      assert.deepEqual([labelsOf(nodeID), labelsOf(formerID)], [labels, {}]);
      assert.equal(resolveReference(view(), 'Node', nameOf(worker)).ID, nodeID);
      await worker.leave();
    }
  });

  it('gets neither by its host name and address alone', async () => {
    await rm(fileOf(worker));
    assert.deepEqual([labelsOf(await join(worker)), labelsOf(formerID)], [{}, labels]);
    assert.throws(() => resolveReference(view(), 'Node', nameOf(worker)), /is ambiguous \(2 matches found\)/);
  });

  it('gets no labels with the node’s certificate, which others have seen, and the signature of another key', async () => {
    const other = await daemons.start(await daemons.options());
    await join(other);
    await other.leave();
    const [own, theirs] = await Promise.all(
      [other, worker].map(async (one) => JSON.parse(await readFile(fileOf(one), 'utf8'))),
    );
    await writeFile(fileOf(other), JSON.stringify({ ...own, CertificatePEM: theirs.CertificatePEM }));
    assert.deepEqual([labelsOf(await join(other)), labelsOf(formerID)], [{}, labels]);
  });

  it('does not share its labels with a copy of its disk', async () => {
    const copy = await daemons.start(await daemons.options());
    await copyFile(fileOf(worker), fileOf(copy));
    const nodeID = await join(worker);
    assert.deepEqual([labelsOf(await join(copy)), labelsOf(nodeID)], [{}, labels]);
  });

  it('has its labels after a join that was given up', async () => {
    const token = view().cluster()!.JoinTokens!.Worker;
    const FormerNode = await loadFormerNode(new StateDirectory(daemons.directoryOf(worker)), token);
    const { identity } = await joinCluster(nameOf(first), token, 'active', { FormerNode });
    assert.deepEqual([labelsOf(await join(worker)), labelsOf(identity.nodeID)], [labels, {}]);
  });

  it('shows its proof to no other cluster', async () => {
    const other = await daemons.start(await daemons.options());
    await other.init(initRequest());
    const token = other.manager()!.view.cluster()!.JoinTokens!.Worker;
    assert.equal(await loadFormerNode(new StateDirectory(daemons.directoryOf(worker)), token), null);
  });
});
