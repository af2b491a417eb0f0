import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import * as grpc from '@grpc/grpc-js';
import type { Logger } from 'winston';
import { type Clock, systemClock } from '../../../src/model/async/clock.js';
import { ShoalError } from '../../../src/model/errors.js';
import { newestLevel } from '../../../src/model/feature-level.js';
import { systemRandom } from '../../../src/model/random.js';
import type { Message } from '../../../src/raft/core/types.js';
import type { Member } from '../../../src/raft/node.js';
import { GrpcTransport } from '../../../src/raft/transport/grpc-transport.js';
import { streamPath } from '../../../src/raft/transport/service.js';
import { encodeChunks, encodeHello } from '../../../src/raft/wire/frame.js';
import { encodeBatch } from '../../../src/raft/wire/message.js';
import { collectGarbage } from '../../helpers/collect-garbage.js';
import { eventually } from '../../helpers/eventually.js';
import { freePort } from '../../helpers/net.js';
import { build } from '../../helpers/raft/grpc-cluster.js';

interface Station {
  member: Member;
  transport: GrpcTransport;
  received: Message[];
  unreachable: number[];
  warnings: string[];
  infos: string[];
  close(): Promise<void>;
}

const open: Station[] = [];

/** A transport on a gRPC server of its own, on loopback. `caller`: who its server takes every caller for. */
async function station(
  id: number,
  options: { port?: number; address?: string; caller?: () => string | undefined; clock?: Clock } = {},
): Promise<Station> {
  const warnings: string[] = [];
  const say = () => {};
  const infos: string[] = [];
  const log = {
    debug: say,
    info: say,
    log: (level: string, text: string) => level === 'info' && infos.push(text),
    error: say,
    warn: (text: string) => warnings.push(text),
  };
  const transport = new GrpcTransport({
    clock: options.clock ?? systemClock,
    random: systemRandom,
    log: log as unknown as Logger,
    build: () => build,
    dial: () => ({ credentials: grpc.credentials.createInsecure() }),
    authorise: options.caller ?? (() => undefined),
  });
  const server = new grpc.Server();
  server.addService(transport.definition, transport.handlers);
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync(`127.0.0.1:${options.port ?? 0}`, grpc.ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  const member = { id, nodeID: `node-${id}`, address: options.address ?? `127.0.0.1:${port}` };
  const received: Message[] = [];
  const unreachable: number[] = [];
  transport.start(member, {
    receive: (messages) => received.push(...messages),
    unreachable: (lost) => unreachable.push(lost),
  });
  const close = async () => {
    await transport.stop();
    server.forceShutdown();
  };
  const made = { member, transport, received, unreachable, warnings, infos, close };
  open.push(made);
  return made;
}

const heartbeat = (from: number, to: number, commit = 0): Message => ({
  type: 'heartbeat',
  from,
  to,
  term: 1,
  commit,
  readSequence: 0,
});

function appendOf(data: Buffer): Message {
  const entry = { index: 1, term: 1, type: 'normal', data, session: 0, sequence: 0 } as const;
  return { type: 'append', from: 1, to: 2, term: 1, prevIndex: 0, prevTerm: 0, commit: 0, entries: [entry] };
}

function chunkOf(data: Buffer): Message {
  const envelope = { type: 'snapshot-chunk', from: 1, to: 2, term: 1 } as const;
  return { ...envelope, index: 1, logTerm: 1, offset: 0, total: data.length, data };
}

/** A stream of whatever `frames` are, as if from a broken or hostile peer. Resolves with the status that it ends with. */
function rawStream(to: Station, frames: Buffer[]): Promise<grpc.status> {
  const asIs = (bytes: Buffer) => bytes;
  const client = new grpc.Client(to.member.address, grpc.credentials.createInsecure());
  return new Promise((resolve) => {
    const call = client.makeClientStreamRequest<Buffer, Buffer>(streamPath, asIs, asIs, (error) => {
      client.close();
      resolve(error?.code ?? grpc.status.OK);
    });
    call.on('error', () => {});
    for (const frame of frames) call.write(frame);
  });
}

const links: Server[] = [];

/** A way to `port` on which little fits and which takes its time: a narrow line to another site. Gives the address of its near end. */
async function slowLink(port: number): Promise<string> {
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1');
    near.on('data', (bytes) => {
      far.write(bytes);
      near.pause();
      setTimeout(() => near.resume(), Math.ceil(bytes.length / 4096));
    });
    far.pipe(near);
    near.on('close', () => far.destroy()).on('error', () => {});
    far.on('close', () => near.destroy()).on('error', () => {});
  });
  links.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** A way to `port` whose connections can be cut, without either end being told. New ones pass, unless `cutsNew` is set. */
async function cuttableLink(port: number, nearPort = 0) {
  const open = new Set<() => void>();
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1');
    near.pipe(far).pipe(near);
    open.add(() => {
      near.unpipe(far);
      far.unpipe(near);
      near.resume();
      far.resume();
    });
    link.connections++;
    if (link.cutsNew) link.cut();
    near.on('close', () => far.destroy()).on('error', () => {});
    far.on('close', () => near.destroy()).on('error', () => {});
  });
  links.push(server);
  await once(server.listen(nearPort, '127.0.0.1'), 'listening');
  const link = {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    connections: 0,
    cutsNew: false,
    cut() {
      for (const cut of open) cut();
    },
  };
  return link;
}

/** The system's clock, but only the test advances its monotonic time. */
function skippingClock(): Clock & { skipped_ms: number } {
  return {
    skipped_ms: 0,
    now: () => systemClock.now(),
    monotonic() {
      return this.skipped_ms;
    },
    after: (delay_ms, call) => systemClock.after(delay_ms, call),
  };
}

describe('raft over gRPC', () => {
  afterEach(async () => {
    for (const link of links.splice(0)) link.close();
    for (const one of open.splice(0)) await one.close();
  });

  async function pair(): Promise<[Station, Station]> {
    const [one, two] = [await station(1), await station(2)];
    one.transport.setPeers([two.member]);
    two.transport.setPeers([one.member]);
    return [one, two];
  }

  it('delivers messages in order, over one stream for each kind', async () => {
    const [one, two] = await pair();
    for (let commit = 1; commit <= 50; commit++)
      one.transport.send([heartbeat(1, 2, commit), heartbeat(1, 2, commit + 1000)]);
    await eventually(() => two.received.length === 100, 'all of them');
    const commits = two.received.map((message) => (message.type === 'heartbeat' ? message.commit : 0));
    assert.deepEqual(commits.slice(0, 4), [1, 1001, 2, 1002]);
    assert.equal(commits.at(-1), 1050);
  });

  it('keeps no message that it has sent', async () => {
    const [one, two] = await pair();
    const held_bytes = () => {
      collectGarbage();
      return process.memoryUsage().arrayBuffers;
    };
    const [messages, before] = [1000, held_bytes()];
    for (let commit = 1; commit <= messages; commit++) {
      for (let part = 0; part < 8; part++) Buffer.allocUnsafe(Buffer.poolSize / 8); // other work uses up Node's pool
      one.transport.send([heartbeat(1, 2, commit)]);
      await setImmediate();
    }
    await eventually(() => two.received.length === messages, 'all of them');
    assert.ok(held_bytes() - before < (messages * Buffer.poolSize) / 2);
  });

  it('brings an entry that is larger than gRPC takes in one message', async () => {
    const [one, two] = await pair();
    const data = Buffer.alloc(9 * 1024 * 1024, 'shoal');
    one.transport.send([appendOf(data)]);
    await eventually(() => two.received.length > 0, 'the entry');
    const message = two.received[0]!;
    assert.ok(message.type === 'append' && Buffer.compare(message.entries[0]?.data ?? data.subarray(1), data) === 0);
  });

  for (const [what, large] of [
    ['entries', (data: Buffer): Message => appendOf(data)],
    ['snapshots', (data: Buffer): Message => chunkOf(data)],
  ] as const) {
    it(`does not hold heartbeats up behind large ${what}, on a slow link either`, async () => {
      const [one, two] = [await station(1), await station(2)];
      const address = await slowLink(Number(two.member.address.split(':')[1]));
      one.transport.setPeers([{ ...two.member, address }]);
      one.transport.send([heartbeat(1, 2, 1)]);
      await eventually(() => two.received.length === 1, 'the first');
      one.transport.send([large(Buffer.alloc(9 * 1024 * 1024))]);
      for (let commit = 2; commit <= 5; commit++) {
        one.transport.send([heartbeat(1, 2, commit)]);
        await eventually(() => two.received.length === commit, 'the next');
      }
      assert.ok(two.received.every(({ type }) => type === 'heartbeat'));
      await eventually(() => two.received.some(({ type }) => type !== 'heartbeat'), 'what was large', 50_000);
    });
  }

  it('answers a member that is not known yet over the address that it gave', async () => {
    const [one, two] = [await station(1), await station(2)];
    one.transport.setPeers([two.member]);
    two.transport.setPeers([]);
    one.transport.send([heartbeat(1, 2)]);
    await eventually(() => two.received.length === 1, 'the heartbeat');
    two.transport.send([{ type: 'heartbeat-response', from: 2, to: 1, term: 1, readSequence: 0 }]);
    await eventually(() => one.received.length === 1, 'the answer');
  });

  it('reaches a member at the address from which it calls, whatever the group still says', async () => {
    const [one, two] = await pair();
    two.transport.setPeers([{ ...one.member, address: `127.0.0.1:${await freePort()}` }]);
    two.transport.send([heartbeat(2, 1)]);
    one.transport.send([heartbeat(1, 2)]);
    await eventually(() => two.received.length === 1, 'the heartbeat');
    two.transport.send([{ type: 'heartbeat-response', from: 2, to: 1, term: 1, readSequence: 0 }]);
    await eventually(() => one.received.some(({ type }) => type === 'heartbeat-response'), 'the answer');
  });

  it('finds a peer again that was gone, and says meanwhile that it was', async () => {
    const [one, two] = await pair();
    one.transport.send([heartbeat(1, 2)]);
    await eventually(() => two.received.length === 1, 'the first');
    await two.close();
    await eventually(() => {
      one.transport.send([heartbeat(1, 2)]);
      return one.unreachable.includes(2);
    }, 'the loss');
    const again = await station(2, { port: Number(two.member.address.split(':')[1]) });
    await eventually(() => {
      one.transport.send([heartbeat(1, 2)]);
      return again.received.length > 0;
    }, 'the next');
  });

  it('connects again to a peer that no longer answers, and only then', async () => {
    const clock = skippingClock();
    const port = await freePort();
    const link = await cuttableLink(port);
    const [one, two] = [await station(1, { clock }), await station(2, { port, address: link.address })];
    one.transport.setPeers([two.member]);
    two.transport.setPeers([one.member]);
    for (let commit = 1; commit <= 3; commit++) {
      one.transport.send([heartbeat(1, 2, commit)]);
      await eventually(() => two.received.length === commit, 'the heartbeat');
      two.transport.send([{ type: 'heartbeat-response', from: 2, to: 1, term: 1, readSequence: 0 }]);
      await eventually(() => one.received.length === commit, 'the answer');
      clock.skipped_ms += 10_000;
    }
    assert.equal(link.connections, 1);
    link.cut();
    one.transport.send([heartbeat(1, 2, 4)]);
    one.transport.send([heartbeat(1, 2, 5)]);
    assert.equal(link.connections, 1);
    clock.skipped_ms += 5_000;
    one.transport.send([heartbeat(1, 2, 6)]);
    await eventually(() => two.received.length === 4, 'a heartbeat over another connection');
    assert.equal(link.connections, 2);
    assert.equal((two.received[3] as { commit?: number }).commit, 6);
  });

  it('connects again to a peer that never completes the handshake, although its own messages arrive', async () => {
    const clock = skippingClock();
    const port = await freePort();
    const link = await cuttableLink(port);
    link.cutsNew = true;
    const [one, two] = [await station(1, { clock }), await station(2, { port, address: link.address })];
    one.transport.setPeers([two.member]);
    two.transport.setPeers([one.member]);
    one.transport.send([heartbeat(1, 2, 1)]);
    await eventually(() => link.connections === 1, 'the connection');
    link.cutsNew = false;
    clock.skipped_ms += 5_000;
    two.transport.send([heartbeat(2, 1)]);
    await eventually(() => one.received.length === 1, 'the message of the peer');
    one.transport.send([heartbeat(1, 2, 2)]);
    await eventually(() => two.received.length > 0, 'a heartbeat over another connection');
    assert.deepEqual(two.received, [heartbeat(1, 2, 2)]);
    assert.equal(link.connections, 2);
  });

  it('connects again if the handshake hangs after a refused connection, and logs the loss only once', async () => {
    const clock = skippingClock();
    const [port, nearPort] = [await freePort(), await freePort()];
    const [one, two] = [await station(1, { clock }), await station(2, { port, address: `127.0.0.1:${nearPort}` })];
    one.transport.setPeers([two.member]);
    const sendUntil = (isDone: () => boolean, what: string) =>
      eventually(() => {
        one.transport.send([heartbeat(1, 2)]);
        return isDone();
      }, what);
    for (let refusals = 1; refusals <= 3; refusals++) {
      clock.skipped_ms += 5_000;
      one.unreachable.length = 0;
      await sendUntil(() => one.unreachable.length > 0, 'the refusal');
    }
    const link = await cuttableLink(port, nearPort);
    link.cutsNew = true;
    await sendUntil(() => link.connections > 0, 'the connection');
    link.cutsNew = false;
    one.unreachable.length = 0;
    await sendUntil(() => one.unreachable.length > 0, 'the error of the earlier attempt');
    clock.skipped_ms += 5_000;
    await sendUntil(() => two.received.length > 0, 'a heartbeat over another connection');
    assert.deepEqual(one.infos, ['raft stream closed']);
  });

  it('keeps a stream ready to a member that it sends nothing, also after that has restarted', async () => {
    const [one, leader] = await pair();
    const port = await freePort();
    for (let start = 0; start < 2; start++) {
      const other = await station(3, { port });
      other.transport.setPeers([one.member]);
      one.transport.setPeers([leader.member, other.member]);
      await eventually(() => {
        one.transport.send([heartbeat(1, 2)]);
        return other.transport.supportsLevel(newestLevel);
      }, 'its hello');
      assert.deepEqual(other.received, []);
      await other.close();
    }
  });

  it('cuts a peer off that sends garbage, and goes on with the others', async () => {
    const [one, two] = await pair();
    const hello = encodeHello({ from: one.member, to: 2, build });
    const newer = { level: newestLevel + 1, newestLevel: newestLevel + 1, version: '10.0.0' };
    const garbage: Record<string, Buffer[]> = {
      'no hello': encodeChunks(encodeBatch([heartbeat(1, 2)])),
      noise: [Buffer.from('this is no frame at all')],
      'noise after the hello': [hello, ...encodeChunks(Buffer.from('this is no batch at all'))],
      'two hellos': [hello, hello],
      'a hello from a cluster that needs a newer build': [encodeHello({ from: one.member, to: 2, build: newer })],
      'a hello for another': [encodeHello({ from: one.member, to: 3, build })],
      'nothing, for ever': [hello, Buffer.from([0x18, 1])], // More, and no Chunk
      'words of another': [hello, ...encodeChunks(encodeBatch([heartbeat(3, 2)]))],
    };
    for (const [what, frames] of Object.entries(garbage)) {
      const before = two.warnings.length;
      assert.equal(await rawStream(two, frames), grpc.status.INVALID_ARGUMENT, what);
      assert.equal(two.warnings.length, before + 1, what);
    }
    assert.deepEqual(two.received, []);
    one.transport.send([heartbeat(1, 2)]);
    await eventually(() => two.received.length === 1, 'an honest one');
  });

  it('does not gather a batch without end', async () => {
    const [one, two] = await pair();
    const piece = encodeChunks(Buffer.alloc(600 * 1024))[0] as Buffer;
    const frames = [encodeHello({ from: one.member, to: 2, build }), ...Array.from({ length: 80 }, () => piece)];
    assert.equal(await rawStream(two, frames), grpc.status.INVALID_ARGUMENT);
  });

  it('lets in only who may call, and only as itself', async () => {
    const strict = await station(1, {
      caller: () => {
        throw new ShoalError('forbidden', 'managers only');
      },
    });
    const other = await station(2);
    assert.equal(
      await rawStream(strict, [encodeHello({ from: other.member, to: 1, build })]),
      grpc.status.PERMISSION_DENIED,
    );
    const knowing = await station(3, { caller: () => 'node-9' });
    assert.equal(
      await rawStream(knowing, [encodeHello({ from: other.member, to: 3, build })]),
      grpc.status.INVALID_ARGUMENT,
    );
    const member = await station(4);
    member.transport.setPeers([{ ...other.member, nodeID: 'node-2-before' }]);
    assert.equal(await rawStream(member, [encodeHello({ from: other.member, to: 4, build })]), grpc.status.UNAVAILABLE);
  });
});
