import assert from 'node:assert/strict';
import { seededRandom } from '../../../../src/model/random.js';
import { EndpointSelector } from '../../../../src/network/user-space/endpoint-selector.js';

describe('the share of canaries in user space', () => {
  const selectorOf = (Percent: number, tasks = ['canary', 'a', 'b']) => {
    const selector = new EndpointSelector(seededRandom(1), () => {});
    selector.setEndpoints(
      tasks.map((taskID) => ({ key: taskID, taskID, host: () => '127.0.0.1', port: 80 })),
      { TaskIDs: ['canary'], Percent },
    );
    return selector;
  };
  const choices = (selector: EndpointSelector) =>
    Array.from(
      { length: 5_000 },
      (_, at) => selector.select(0, new Set(), () => `127.0.${at >> 8}.${at & 255}`)!.address.taskID,
    );
  const percentOf = (selector: EndpointSelector) => choices(selector).filter((task) => task === 'canary').length / 50;

  it('is the one that was asked for, whatever the number of tasks', () => {
    for (const percent of [5, 80]) assert.ok(Math.abs(percentOf(selectorOf(percent)) - percent) < 2);
    assert.deepEqual([selectorOf(0), selectorOf(100), selectorOf(0, ['canary'])].map(percentOf), [0, 100, 100]);
  });

  it('is one of clients where those stay with their task', () => {
    const selector = Object.assign(selectorOf(10), { isSticky: true });
    assert.deepEqual(choices(selector), choices(selector));
    assert.ok(Math.abs(percentOf(selector) - 10) < 2);
  });

  it('goes to the others when the canary refuses', () => {
    const selector = selectorOf(99);
    const first = selector.select(0, new Set(), () => '')!;
    assert.equal(first.address.taskID, 'canary');
    assert.match(selector.select(0, new Set([first]), () => '')!.address.taskID, /^[ab]$/);
  });
});
