import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Daemon } from '../../../../src/daemon/daemon.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import { Daemons, initRequest } from '../../../helpers/daemons.js';
import { eventually } from '../../../helpers/eventually.js';
import { freePort, TestClient } from '../../../helpers/net.js';
import { RaftGroup } from '../../../helpers/raft/raft-group.js';

describe('a port that is served in user space', function () {
  this.timeout(120_000);
  let daemons: Daemons;
  let daemon: Daemon;
  let port: number;
  const force = () => daemon.init(initRequest({ forceNewCluster: true }));

  async function isOpen(): Promise<boolean> {
    const client = new TestClient(port);
    await once(client.socket, 'connect').catch(() => {});
    client.socket.destroy();
    return client.error !== 'ECONNREFUSED';
  }

  beforeEach(async () => {
    daemons = new Daemons(new RaftGroup());
    daemon = await daemons.start(await daemons.options());
    await daemon.init(initRequest());
    port = await freePort();
    const EndpointSpec = { Ports: [{ TargetPort: 80, PublishedPort: port }] };
    const spec = {
      Name: 'web',
      Mode: { Replicated: { Replicas: 0 } },
      TaskTemplate: { ContainerSpec: { Image: 'web' } },
    };
    const Spec = withStoredDefaults(complete('ServiceSpec', { ...spec, EndpointSpec }));
    const Operations = [{ Action: 'create', Service: { ID: 'web'.padEnd(25, '0'), Spec } }];
    await daemon.manager()!.propose({ Operations, Time: new Date().toISOString() });
    await eventually(isOpen, 'the port is open');
  });
  afterEach(() => daemons.close());

  it('stays open while the manager is forced to go on alone, and closes with the daemon', async () => {
    const checks: Promise<boolean>[] = [];
    daemons.raftOpened = () => checks.push(isOpen());
    await force();
    await eventually(() => daemons.workerOf(daemons.directoryOf(daemon)).hasAppliedRoutes, 'the new worker serves');
    assert.deepEqual([...(await Promise.all(checks)), await isOpen()], [true, true]);
    await daemon.stop();
    assert.equal(await isOpen(), false);
  });

  it('closes when that fails', async () => {
    daemons.raftOpened = () => assert.fail('the disk is full');
    await assert.rejects(force(), /the disk is full/);
    assert.equal(await isOpen(), false);
  });
});
