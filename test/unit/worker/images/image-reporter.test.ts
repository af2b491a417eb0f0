import assert from 'node:assert/strict';
import winston from 'winston';
import { ImageReporter } from '../../../../src/worker/images/image-reporter.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('a node that reports its images', () => {
  async function start() {
    const clock = new ManualClock();
    const engine = { names: ['web:1'], TaggedAt: 1, emit: (_id: string) => {}, end: (_why: string) => {} };
    const reporter = new ImageReporter({
      store: {
        list: async () => [{ id: 'id', names: [...engine.names] }],
        async watch(call) {
          engine.emit = call;
          return { ended: new Promise((end) => (engine.end = end)), close() {} };
        },
      },
      copies: { all: async () => [] },
      offerOf: async () => ({ TaggedAt: engine.TaggedAt }),
      clock,
      log: winston.createLogger({ silent: true }),
    });
    const sent: string[] = [];
    const openSession = () =>
      reporter.reportTo(({ IsComplete, Images = [] }) => {
        const names = Images.slice(1).map(({ Reference, TaggedAt }) => `${Reference} at ${TaggedAt}`);
        sent.push(IsComplete ? names.join() : 'withdrawn');
      });
    const sentWithin = async (time_ms: number) => {
      await clock.advance(time_ms);
      await new Promise(setImmediate);
      return sent.splice(0);
    };
    openSession();
    assert.deepEqual(await sentWithin(0), ['web:1 at 1']);
    return { engine, sent, sentWithin, openSession };
  }

  it('reports once in each session while nothing changes', async () => {
    const { sentWithin, openSession } = await start();
    assert.deepEqual(await sentWithin(60_000), []);
    openSession();
    assert.deepEqual(await sentWithin(0), ['web:1 at 1']);
  });

  it('withdraws its report on an event, before it asks the engine what has changed', async () => {
    const { engine, sent, sentWithin } = await start();
    engine.TaggedAt = 2;
    engine.emit('id');
    assert.deepEqual(sent.splice(0), ['withdrawn']);
    assert.deepEqual(await sentWithin(0), ['web:1 at 2']);
  });

  it('finds a change without an event within five seconds', async () => {
    const { engine, sentWithin } = await start();
    engine.names = ['web:2'];
    assert.deepEqual(await sentWithin(5_000), ['withdrawn', 'web:2 at 1']);
  });

  it('has no report while the event stream is broken, or with too many images', async () => {
    const { engine, sentWithin } = await start();
    engine.end('restart');
    assert.deepEqual(await sentWithin(0), ['withdrawn']);
    assert.deepEqual(await sentWithin(5_000), ['web:1 at 1']);
    engine.names = Array(1_000).fill('web:1');
    assert.deepEqual(await sentWithin(10_000), ['withdrawn']);
  });
});
