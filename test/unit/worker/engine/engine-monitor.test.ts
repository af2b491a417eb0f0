import assert from 'node:assert/strict';
import type winston from 'winston';
import { NodeLimitations } from '../../../../src/model/node/node-limitations.js';
import { seededRandom } from '../../../../src/model/random.js';
import { parseEngineInfo } from '../../../../src/worker/engine/docker-responses.js';
import { EngineMonitor } from '../../../../src/worker/engine/engine-monitor.js';
import { limitationLines } from '../../../helpers/limitations.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';

const nothing = () => {};

function optionsFor(engine: SimulatedEngine, clock: ManualClock, say: unknown = nothing) {
  return {
    engine,
    labels: {},
    clock,
    random: seededRandom(1),
    log: { info: say, warn: say } as winston.Logger,
    onInfo: nothing,
    onEvent: nothing,
    onContainers: nothing,
    onDown: nothing,
    onError: nothing,
  };
}

describe('the engine monitor', () => {
  it('reports the resource limits that the kernel cannot enforce', async () => {
    const clock = new ManualClock();
    const [engine, limitations] = [new SimulatedEngine(clock), new NodeLimitations(clock)];
    engine.info = async () => parseEngineInfo({ MemoryLimit: false, CpuCfsQuota: true });
    const monitor = new EngineMonitor({ ...optionsFor(engine, clock), limitations });
    await monitor.firstAttempt;
    assert.deepEqual(limitationLines(limitations), [
      'limits-not-enforced memory: the engine finds no cgroup controller for memory',
    ]);
    await monitor.stop();
  });

  it('logs once when the engine becomes unavailable and once when it is back', async () => {
    const clock = new ManualClock();
    const engine = new SimulatedEngine(clock);
    engine.crash();
    const said: string[] = [];
    const say = (message: string, { error }: { error?: string } = {}) => said.push(`${message}: ${error ?? ''}`);
    const watch = new EngineMonitor(optionsFor(engine, clock, say));
    await watch.firstAttempt;
    await clock.advance(60_000);
    engine.restart();
    await clock.advance(6_000);
    assert.deepEqual(said.splice(0), ['engine unavailable: the engine cannot be reached', 'connected to the engine: ']);
    engine.crash();
    await clock.advance(60_000);
    assert.deepEqual(said, [
      'lost the connection to the engine; reconnecting: ',
      'engine unavailable: the engine cannot be reached',
    ]);
    await watch.stop();
  });

  it('leaves the pings to another one, and learns from it that the engine hangs', async () => {
    const clock = new ManualClock();
    const engine = new SimulatedEngine(clock);
    let lists = 0;
    const options = optionsFor(engine, clock);
    const second = new EngineMonitor({ ...options, isPingedElsewhere: true, onContainers: () => lists++ });
    await clock.advance(61_000);
    assert.deepEqual([engine.counts.get('ping'), lists], [3, 3], 'at the start, and with each list');

    const first = new EngineMonitor(options);
    await first.firstAttempt;
    engine.ping = () => Promise.reject(new Error('no answer'));
    await clock.advance(9_000);
    assert.deepEqual([first.error, second.error], ['no answer', 'no answer']);
    await Promise.all([first.stop(), second.stop()]);
  });

  it('lists only after an event if its owner has nothing to watch', async () => {
    const clock = new ManualClock();
    const engine = new SimulatedEngine(clock);
    const { events } = engine;
    let emit = () => {};
    engine.events = (labels, call) => {
      emit = () => call({ id: 'new', kind: 'start', labels: {} } as never);
      return events.call(engine, labels, call);
    };
    let isWatching = false;
    const monitor = new EngineMonitor({
      ...optionsFor(engine, clock),
      isPingedElsewhere: true,
      needsList: () => isWatching,
    });
    const listsWithin = async (time_ms: number) => {
      engine.counts.clear();
      await clock.advance(time_ms);
      return engine.counts.get('list') ?? 0;
    };
    await monitor.firstAttempt;
    assert.equal(await listsWithin(301_000), 0);
    emit();
    assert.equal(await listsWithin(300_000), 1);
    isWatching = true;
    assert.equal(await listsWithin(300_000), 10);
    await monitor.stop();
  });

  it('does not accumulate handlers with each ping while the event stream lasts', async () => {
    const clock = new ManualClock();
    const engine = new SimulatedEngine(clock);
    const { events, ping } = engine;
    let waiting = 0;
    const counted = <T>(promise: Promise<T>): Promise<T> => {
      const listen = promise.then.bind(promise);
      // biome-ignore lint/suspicious/noThenProperty: it is a promise, of which is counted how often it is listened to
      promise.then = ((...calls: Parameters<typeof listen>) => {
        waiting += 1;
        return counted(listen(...calls));
      }) as typeof promise.then;
      return promise;
    };
    engine.events = async (...args) => {
      const stream = await events.apply(engine, args);
      return { close: () => stream.close(), ended: counted(stream.ended) };
    };
    let pings = 0;
    engine.ping = () => {
      pings += 1;
      return ping.apply(engine);
    };
    const watch = new EngineMonitor(optionsFor(engine, clock));
    await watch.firstAttempt;
    await clock.advance(60_000);
    assert.ok(pings > 10, `${pings} pings`);
    assert.equal(waiting, 1);
    await watch.stop();
  });
});
