import assert from 'node:assert/strict';
import { ShoalError } from '../../../../src/model/errors.js';
import { ImagePulls } from '../../../../src/worker/tasks/image-pulls.js';
import { ManualClock, settled } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';

const nothing = async () => undefined;
const nothingHere = { findCopy: nothing, keep: nothing, identify: nothing };

describe('image pulls', () => {
  const signal = () => new AbortController();

  it('are shared, and continue while any task waits', async () => {
    const clock = new ManualClock();
    const engine = new SimulatedEngine(clock);
    engine.registry = new Set(['db:2']);
    engine.latency_ms = () => 1_000;
    const pulls = new ImagePulls(engine, clock);
    const [one, two] = [signal(), signal()];
    const first = assert.rejects(pulls.pull('db:2', '', one.signal), /image pull cancelled/);
    const second = pulls.pull('db:2', '', two.signal);
    await settled();
    one.abort();
    await first;
    await clock.advance(1_000);
    await second;
    assert.equal(engine.counts.get('pull'), 1);
    await assert.rejects(pulls.pull('db:2', '', one.signal), /image pull cancelled/);
  });

  it('can be repeated after they were cancelled', async () => {
    const clock = new ManualClock();
    const engine = new SimulatedEngine(clock);
    engine.registry = undefined;
    const told: AbortSignal[] = [];
    const pull = engine.pull.bind(engine);
    engine.pull = (image, options) => {
      told.push(options.signal);
      return pull(image, options);
    };
    const pulls = new ImagePulls(engine, clock);
    const one = signal();
    const first = assert.rejects(pulls.pull('db:2', '', one.signal));
    one.abort();
    await first;
    assert.equal(told[0]?.aborted, true, 'the engine goes on pulling for nobody');
    engine.registry = new Set(['db:2']);
    await pulls.pull('db:2', '', signal().signal);
    assert.ok(engine.images.has('db:2'));
  });
  it('tell the age of an image from its name and from the last pull', async () => {
    const clock = new ManualClock();
    const engine = new SimulatedEngine(clock, ['db:2', 'web@sha256:1']);
    engine.registry = new Set(['db:2']);
    engine.taggedAt_ms.set('db:2', clock.now());
    const pulls = new ImagePulls(engine, clock);
    const hour_ms = 3_600_000;
    assert.equal(await pulls.isOlderThan('db:2', hour_ms), false);
    await clock.advance(hour_ms);
    assert.equal(await pulls.isOlderThan('db:2', hour_ms), true);
    await pulls.pull('db:2', '', signal().signal);
    assert.equal(await pulls.isOlderThan('db:2', hour_ms), false);
    assert.equal(
      await pulls.isOlderThan('web@sha256:1', 0),
      false,
      'an image that is named by its digest never changes',
    );
    assert.equal(await pulls.isOlderThan('missing:1', 0), false);
  });
});

describe('images that a node lacks', () => {
  const none = new AbortController().signal;
  /** What other nodes have: images of theirs, and copies of a registry's. */
  const obtain = async (image: string, built: string[], pulled: string[], registry: string[]) => {
    const clock = new ManualClock();
    const engine = new SimulatedEngine(clock);
    engine.registry = new Set(registry);
    const cluster = {
      fetch: async (name: string, { registryFailed }: { registryFailed: boolean }) =>
        built.includes(name) || (registryFailed && pulled.includes(name)) ? `copy of ${name}` : undefined,
      ...nothingHere,
    };
    const name = await new ImagePulls(engine, clock, cluster).obtain(image, '', none, () => {});
    return [name, engine.counts.get('pull') ?? 0];
  };

  it('count as a retried step while the search for them keeps failing', async () => {
    const clock = new ManualClock();
    const pulls = new ImagePulls(new SimulatedEngine(clock), clock, {
      ...nothingHere,
      async fetch(name, { onProgress }) {
        for (const keepsFailing of [false, true]) onProgress('waiting', keepsFailing);
        return name;
      },
    });
    const shown: string[] = [];
    await pulls.obtainPinned('app@key', none, ({ text, reasons }) => shown.push(`${text} ${reasons.at(-1)?.Code}`));
    assert.deepEqual(shown, ['waiting image-awaited', 'is still waiting step-retried']);
  });

  it('come from the node where they were built, whatever a registry has', async () => {
    assert.deepEqual(await obtain('app', ['app'], [], ['app']), ['copy of app', 0]);
  });

  it('come from their registry and, if that fails, from a node that has pulled them', async () => {
    assert.deepEqual(await obtain('db:2', [], ['db:2'], ['db:2']), ['db:2', 1]);
    assert.deepEqual(await obtain('db:2', [], ['db:2'], []), ['copy of db:2', 1]);
    await assert.rejects(obtain('db:2', [], [], []), /; no other node has the image$/);
  });

  it('are refused with the error of the registry, whatever keeps the cluster from bringing them', async () => {
    const engine = new SimulatedEngine(new ManualClock());
    engine.registry = new Set();
    const fetch = async (_image: string, { registryFailed }: { registryFailed: boolean }) => {
      if (registryFailed) throw new ShoalError('unavailable', 'host-a cannot export it');
      return undefined;
    };
    const pulls = new ImagePulls(engine, new ManualClock(), { fetch, ...nothingHere });
    const alone = await pulls.pull('db:2', '', none).catch((error) => error);
    const error = await pulls.obtain('db:2', '', none, () => {}).catch((thrown) => thrown);
    assert.equal(error.message, `${alone.message}; host-a cannot export it`);
    assert.equal(error.code, alone.code);
  });
});
