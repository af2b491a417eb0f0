import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import winston from 'winston';
import { ImageOffers } from '../../../../src/manager/images/image-offers.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { serviceDefinition } from '../../../../src/model/encoding/rpc.js';
import type { Node } from '../../../../src/model/types.js';
import { ClusterListener } from '../../../../src/security/access/cluster-listener.js';
import { createAuthority } from '../../../../src/security/certificates/authority.js';
import { Credentials } from '../../../../src/security/credentials.js';
import { unaryHandler } from '../../../../src/security/grpc-calls.js';
import type { View } from '../../../../src/store/view.js';
import { eventually } from '../../../helpers/eventually.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { issueKeyPair, nodeID } from '../../../helpers/security/certificates.js';

describe('a manager that asks nodes for an image', () => {
  const log = winston.createLogger({ silent: true });
  let listener: ClusterListener;
  let offers: ImageOffers;
  let clock: ManualClock;
  let node: Node;
  /** The one node is listed so many times, each under its own ID. */
  let nodeCount: number;
  let connections: number;
  /** The answers that the node holds back. */
  let held: (() => void)[] | undefined;
  let isGone: boolean;
  let questions: number;
  let imageID: string;

  beforeEach(async () => {
    const authority = await createAuthority(Date.now());
    const manager = new Credentials(await issueKeyPair(authority, nodeID(1), 'manager'));
    const credentials = new Credentials(await issueKeyPair(authority, nodeID(2), 'worker'));
    [nodeCount, connections, questions, imageID, held] = [1, 0, 0, 'old', undefined];
    listener = new ClusterListener({ credentials, clock: systemClock, log });
    listener.setAuthorizer({ removalReason: () => undefined, demotionReason: () => undefined });
    const Offer = (_call: unknown, answer: (error: null, response: object) => void) => {
      questions += 1;
      const response = { ImageID: imageID };
      if (held === undefined) answer(null, response);
      else held.push(() => answer(null, response));
    };
    listener.addService({ Offer: serviceDefinition('ImageSource').Offer! }, { Offer });
    const ClusterAddr = `127.0.0.1:${await listener.listen('127.0.0.1', 0)}`;
    node = complete('Node', { Status: { State: 'ready', ClusterAddr, SessionEpoch: 1 } });
    const pinned = { ContainerSpec: { Image: 'app' }, ImagePin: { Images: [{ NodeID: 'node3' }] } };
    const list = (kind: string) =>
      kind === 'Service'
        ? [{ Spec: { TaskTemplate: pinned } }]
        : Array.from({ length: nodeCount }, (_, at) => ({ ...node, ID: `node${at}` }));
    const dial = () => {
      connections += 1;
      return manager.credentials({ nodeID: nodeID(2) });
    };
    clock = new ManualClock();
    isGone = false;
    const get = (_kind: string, ID: string) => (ID === 'manager' ? { ...node, ID, Spec: { Role: 'manager' } } : node);
    const view = { list, get } as unknown as View;
    offers = new ImageOffers({
      view,
      isGone: () => isGone,
      dialer: { credentials: dial },
      dialAddress: (address) => address,
      clock,
      log,
    });
  });
  afterEach(async () => {
    offers.close();
    await listener.close();
  });

  it('uses one connection for the images of a deployment, and closes it afterwards', async () => {
    for (const image of ['web', 'db', 'web']) assert.equal((await offers.search(image)).holders.length, 1);
    assert.deepEqual({ connections, questions }, { connections: 1, questions: 3 });
    await clock.advance(10_000);
    await offers.search('web');
    assert.equal(connections, 2);
  });

  it('connects anew to a node that has restarted, or that did not answer', async () => {
    await offers.search('web');
    node = { ...node, Status: { ...node.Status!, SessionEpoch: 2 } };
    await offers.search('web');
    assert.equal(connections, 2);
    await listener.close();
    for (const _ of [1, 2]) assert.deepEqual((await offers.search('web')).silent, ['node0']);
    assert.equal(connections, 3);
  });

  it('gets the answer to one question though it has given up another while they waited for the connection', async () => {
    const [host, port] = node.Status!.ClusterAddr.split(':');
    const relay = createServer({ pauseOnConnect: true }).listen(0, host);
    await once(relay, 'listening');
    node.Status!.ClusterAddr = `${host}:${(relay.address() as AddressInfo).port}`;
    const first = offers.search('web');
    const [socket] = (await once(relay, 'connection')) as [Socket];
    relay.close();
    await clock.advance(50);
    const second = offers.search('db');
    await new Promise(setImmediate);
    isGone = true;
    await clock.advance(50);
    isGone = false;
    assert.deepEqual((await first).silent, ['node0']);
    pipeline(socket, connect(Number(port), host!), socket, () => {});
    assert.equal((await second).holders.length, 1);
  });

  for (const [what, lose] of [
    ['is marked as down', () => Object.assign(node.Status!, { State: 'down' })],
    ['was the leader, and is gone', () => (isGone = true)],
  ] as const) {
    it(`waits for a slow node, but not for one that ${what}`, async () => {
      held = [];
      let silent: string[] | undefined;
      void offers.search('web').then((found) => (silent = found.silent));
      await eventually(() => questions === 1, 'it is asked');
      await clock.advance(2_000);
      assert.equal(silent, undefined);
      lose();
      await clock.advance(100);
      assert.deepEqual(silent, ['node0']);
    });
  }

  it('skips the workers of a large cluster that their own manager rules out, and none if that does not know the call', async function () {
    this.timeout(60_000);
    for (let at = 0; at < 70; at++) await offers.offer({ ...node, ID: `node${at}` }, { Image: 'web' }); // see below
    nodeCount = 70;
    node.Status!.SessionManager = 'manager';
    assert.equal((await offers.search('web')).holders.length, 70);
    const NodeIDs = Array.from({ length: 68 }, (_, at) => `node${at}`);
    listener.addService(
      { FindSkippable: serviceDefinition('ImageDirectory').FindSkippable! },
      { FindSkippable: unaryHandler(async () => ({ NodeIDs })) },
    );
    questions = 0;
    assert.deepEqual(
      (await offers.search('web')).holders.map((holder) => holder.node.ID),
      ['node68', 'node69'],
    );
    assert.equal(questions, 2);
    assert.equal((await offers.search('app:latest')).holders[0]!.node.ID, 'node3', 'a service is pinned to its image');
  });

  it('shares unsent questions between searches, but no answer from before a search began', async function () {
    this.timeout(60_000);
    // One at a time: 64 handshakes in one busy process outlast the real time limit of a connection.
    for (let at = 0; at < 70; at++) await offers.offer({ ...node, ID: `node${at}` }, { Image: 'web' });
    [nodeCount, questions, held] = [70, 0, []];
    const first = offers.search('web');
    await eventually(() => questions === 64, 'as many questions are open as may be');
    imageID = 'new';
    const later = [offers.search('web'), offers.search('web'), offers.search('web')];
    const answers = held;
    held = undefined;
    for (const answer of answers) answer();
    assert.equal((await first).holders.length, 70);
    for (const { holders } of await Promise.all(later))
      assert.equal(holders.filter(({ offer }) => offer.ImageID === 'new').length, 70);
    assert.equal(questions, 70 + 64);
  });
});
