import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import winston from 'winston';
import type { EventStore } from '../../src/manager/event-store/event-store.js';
import { RedisEventStore } from '../../src/manager/event-store/redis-event-store.js';
import type { ClusterEvent } from '../../src/model/events/cluster-event.js';
import { eventually } from '../helpers/eventually.js';
import { logLines } from '../helpers/log-lines.js';

const log = winston.createLogger({ silent: true });
const event = (id: string, timeNano: number): ClusterEvent => ({
  Type: 'service',
  Action: 'create',
  Actor: { ID: id, Attributes: { name: id } },
  scope: 'swarm',
  time: Math.floor(timeNano / 1e9),
  timeNano,
});
const idsIn = async (history: EventStore, since = 0, until = Number.MAX_SAFE_INTEGER) =>
  (await history.read(since, until)).map((one) => one.Actor.ID);
const holds = (history: EventStore, ids: string[]) =>
  eventually(async () => {
    const found = await idsIn(history);
    return found.join() === ids.join() ? undefined : `it holds ${found}`;
  });

function behavesAsHistory(open: () => EventStore): void {
  it('gives back what was appended, oldest first, within the time asked for', async () => {
    const history = open();
    history.append(5, [event('a', 100), event('b', 200)]);
    history.append(9, [event('c', 300)]);
    await holds(history, ['a', 'b', 'c']);
    assert.deepEqual(await idsIn(history, 200, 250), ['b']);
    await history.close();
  });

  it('keeps the events of an index once', async () => {
    const history = open();
    history.append(5, [event('a', 100)]);
    history.append(5, [event('a', 100)]);
    history.append(6, [event('b', 100)]);
    await holds(history, ['a', 'b']);
    await history.close();
  });
}

describe('the history in Redis', () => {
  const directory = mkdtempSync(join(tmpdir(), 'shoal-redis-'));
  const socket = join(directory, 'redis.sock');
  let server: ChildProcess;
  let clusters = 0;

  const start = async () => {
    server = spawn(
      'redis-server',
      ['--port', '0', '--unixsocket', socket, '--dir', directory, '--save', '', '--appendonly', 'no'],
      { stdio: 'ignore' },
    );
    await eventually(async () => {
      const probe = new Redis(socket, { lazyConnect: true, retryStrategy: () => null });
      probe.on('error', () => {});
      const answer = await probe.connect().then(
        () => probe.ping(),
        () => 'no',
      );
      probe.disconnect();
      return answer === 'PONG' ? undefined : 'redis does not answer';
    });
  };
  const stop = async () => {
    server.kill('SIGTERM');
    await once(server, 'exit');
  };
  before(start);
  after(async () => {
    await stop();
    rmSync(directory, { recursive: true });
  });

  behavesAsHistory(() => new RedisEventStore(socket, `cluster${++clusters}`, log));

  it('is shared: three managers that tell the same leave it once, for a fourth to read', async () => {
    const managers = [1, 2, 3].map(() => new RedisEventStore(socket, 'shared', log));
    for (const manager of managers) {
      manager.append(1, [event('a', 100)]);
      manager.append(2, [event('b', 200), event('c', 200)]);
    }
    const late = new RedisEventStore(socket, 'shared', log);
    await holds(late, ['a', 'b', 'c']);
    await Promise.all([...managers, late].map((one) => one.close()));
  });

  /** Until Redis has so many events of a cluster: a history answers for itself until it is connected. */
  const stored = async (cluster: string, count: number) => {
    const redis = new Redis(socket);
    await eventually(async () => {
      const found = await redis.xlen(`shoal:${cluster}:events`);
      return found === count ? undefined : `Redis has ${found} events`;
    });
    redis.disconnect();
  };

  it('answers from memory while Redis is away, and brings it what it missed', async () => {
    const history = new RedisEventStore(socket, 'away', log);
    history.append(1, [event('a', 100)]);
    await stored('away', 1);
    await stop();
    history.append(2, [event('b', 200)]);
    await holds(history, ['a', 'b']);
    await start(); // empty, as nothing was saved
    await stored('away', 1);
    await holds(history, ['a', 'b']); // what Redis lost is still in this manager's memory
    await history.close();
  });

  const configure = async (...commands: string[][]) => {
    const redis = new Redis(socket);
    for (const [name = '', ...rest] of commands) await redis.call(name, ...rest);
    redis.disconnect();
  };
  for (const { what, begins, ends, reason } of [
    {
      what: 'is a replica',
      begins: [['replicaof', '127.0.0.1', '1']],
      ends: [['replicaof', 'no', 'one']],
      reason: /^READONLY/,
    },
    {
      what: 'is a replica that does not answer without its primary',
      begins: [
        ['config', 'set', 'replica-serve-stale-data', 'no'],
        ['replicaof', '127.0.0.1', '1'],
      ],
      ends: [
        ['replicaof', 'no', 'one'],
        ['config', 'set', 'replica-serve-stale-data', 'yes'],
      ],
      reason: /^(MASTERDOWN|READONLY)/,
    },
    {
      what: 'has no memory left',
      begins: [['config', 'set', 'maxmemory', '1']],
      ends: [['config', 'set', 'maxmemory', '0']],
      reason: /^OOM/,
    },
  ]) {
    it(`answers from memory while Redis ${what}, brings it what it missed, and says both once`, async () => {
      const { log: written, lines } = logLines();
      const cluster = `refusing${++clusters}`;
      const history = new RedisEventStore(socket, cluster, written);
      history.append(1, [event('a', 100)]);
      await stored(cluster, 1);
      await configure(...begins);
      history.append(2, [event('b', 200)]);
      await eventually(async () => (lines.length > 0 ? undefined : 'nothing was logged'));
      history.append(3, [event('c', 300)]);
      await holds(history, ['a', 'b', 'c']);
      await configure(...ends);
      await stored(cluster, 3);
      await eventually(async () => (lines.length > 1 ? undefined : 'its return was not logged'));
      assert.deepEqual(
        lines.map(({ level }) => level),
        ['warn', 'info'],
      );
      assert.match(String(lines[0]?.reason), reason);
      await history.close();
    });
  }

  it('answers from memory while Redis hangs, and brings it what it missed', async () => {
    const history = new RedisEventStore(socket, 'hung', log);
    history.append(1, [event('a', 100)]);
    await stored('hung', 1);
    server.kill('SIGSTOP');
    history.append(2, [event('b', 200)]);
    await holds(history, ['a', 'b']);
    server.kill('SIGCONT');
    await stored('hung', 2);
    await history.close();
  });

  it('passes over what others put into its stream', async () => {
    const history = new RedisEventStore(socket, 'dirty', log);
    const redis = new Redis(socket);
    for (const text of ['', 'null', '{"Type":1}', '[]', '{"Type":"service"'])
      await redis.xadd('shoal:dirty:events', '*', 'event', text);
    assert.deepEqual(await idsIn(history), []);
    redis.disconnect();
    await history.close();
  });
});
