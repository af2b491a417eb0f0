import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { seededRandom } from '../../../../src/model/random.js';
import { type BalancedEndpoint, EndpointSelector } from '../../../../src/network/user-space/endpoint-selector.js';
import type { EndpointAddress } from '../../../../src/network/user-space/validated-route.js';

const address = (task: string): EndpointAddress => ({ key: task, taskID: task, host: () => '127.0.0.1', port: 1 });
const none: ReadonlySet<BalancedEndpoint> = new Set();

function rotationOf(...tasks: string[]) {
  const emptied: string[] = [];
  const rotation = new EndpointSelector(seededRandom(1), (target) => emptied.push(target.address.taskID));
  rotation.setEndpoints(tasks.map(address));
  const pick = (now_ms = 0, tried = none, client = '') => rotation.select(now_ms, tried, () => client);
  return {
    rotation,
    emptied,
    pick,
    picks: (times: number) => Array.from({ length: times }, () => pick()?.address.taskID),
  };
}

const rotationRest = (...taken: BalancedEndpoint[]) =>
  ['a', 'b', 'c'].find((task) => !taken.some((one) => one.address.taskID === task));

describe('the endpoint selector', () => {
  it('gives every endpoint the same share, whatever comes and goes', async () => {
    const tasks = fc.uniqueArray(fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'), { minLength: 1 });
    await fc.assert(
      fc.property(fc.array(tasks, { minLength: 1, maxLength: 10 }), fc.integer(), (rounds, seed) => {
        const rotation = new EndpointSelector(seededRandom(seed), () => {});
        for (const round of rounds) {
          rotation.setEndpoints(round.map(address));
          const counts = new Map<string, number>(round.map((task) => [task, 0]));
          for (let time = 0; time < round.length * 3; time++) {
            const task = rotation.select(0, none, () => '')!.address.taskID;
            counts.set(task, counts.get(task)! + 1);
          }
          assert.deepEqual(new Set(counts.values()), new Set([3]));
        }
      }),
    );
  });

  it('keeps its position when other endpoints change', () => {
    const { rotation, picks } = rotationOf('a', 'b', 'c');
    const [first, second, third] = picks(3);
    assert.deepEqual(picks(1), [first]);
    rotation.setEndpoints(['a', 'b', 'c', 'd'].map(address));
    assert.deepEqual(picks(1), [second]);
    assert.ok(third !== undefined);
  });

  it('keeps each client at one endpoint where clients are sticky, and spreads clients', () => {
    const { rotation, pick } = rotationOf('a', 'b', 'c');
    rotation.isSticky = true;
    const counts = new Map<string, number>();
    for (let client = 0; client < 300; client++) {
      const address = `192.0.2.${client % 250}:${client}`;
      const picks = new Set(Array.from({ length: 3 }, () => pick(0, none, address)!.address.taskID));
      assert.equal(picks.size, 1);
      for (const task of picks) counts.set(task, (counts.get(task) ?? 0) + 1);
    }
    assert.ok([...counts.values()].every((count) => count > 60) && counts.size === 3, JSON.stringify([...counts]));
    const own = pick(0, none, '192.0.2.7')!;
    own.markUnreachable(1000);
    const other = pick(0, none, '192.0.2.7')!;
    assert.notEqual(other, own);
    assert.equal(pick(0, new Set([own, other]), '192.0.2.7')!.address.taskID, rotationRest(own, other));
  });

  it('skips an unreachable endpoint for a while, but takes it when there is no other', () => {
    const { pick } = rotationOf('a', 'b');
    const suspect = pick()!;
    suspect.markUnreachable(1000);
    const other = pick()!;
    for (let time = 0; time < 4; time++) assert.equal(pick(3999), other);
    assert.equal(pick(3999, new Set([other])), suspect);
    assert.deepEqual(new Set([pick(4000), pick(4000)]), new Set([suspect, other]));
  });

  it('selects nothing when all were tried, or there are none', () => {
    const { rotation, pick } = rotationOf('a', 'b');
    assert.equal(pick(0, new Set([pick()!, pick()!])), undefined);
    rotation.setEndpoints([]);
    assert.equal(pick(), undefined);
  });

  it('reports when the last connection to a removed endpoint has ended', () => {
    const { rotation, emptied, pick } = rotationOf('a');
    const attachment = { endpointRemoved() {}, closeIfIdle() {} };
    const target = pick()!;
    target.attach(attachment);
    target.detach(attachment);
    assert.deepEqual(emptied, []);
    target.attach(attachment);
    rotation.setEndpoints([]).retired.forEach((one) => {
      one.isRemoved = true;
    });
    target.detach(attachment);
    target.detach(attachment);
    assert.deepEqual(emptied, ['a']);
  });

  it('treats an endpoint that comes back as a new one', () => {
    const { rotation, pick } = rotationOf('a');
    const before = pick();
    rotation.setEndpoints([]);
    const { added } = rotation.setEndpoints([address('a')]);
    assert.equal(added.length, 1);
    assert.notEqual(pick(), before);
  });
});
