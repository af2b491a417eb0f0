import assert from 'node:assert/strict';
import { type EndEvidence, judgeEnd } from '../../../../src/worker/engine/container-end.js';

const [start, stop] = [{ action: 'start' }, { action: 'stop' }];
const kill = (signal: number) => ({ action: 'kill', signal });
const die = (exitCode: number) => ({ action: 'die', exitCode });
/** The machine was booted at 100, and the engine started at 200. */
const ended = (finishedAt: number, exitCode = 0, stopSignal = '') => ({
  container: { finishedAt, exitCode, stopSignal },
});
const usual: EndEvidence = {
  ...ended(300),
  events: [],
  hasAllEvents: false,
  bootedAt: 100,
  engineStartedAt: 200,
  keepsContainers: false,
};

describe('the end of a container', () => {
  const cases: [what: string, evidence: Partial<EndEvidence>, cause: string, exitCode: number | undefined][] = [
    ['an exit', { events: [start, die(0)], hasAllEvents: true }, 'itself', 0],
    ['an exit whose events are forgotten', {}, 'itself', 0],
    ['a kill for lack of memory', { events: [{ action: 'oom' }, die(137)] }, 'itself', 137],
    ['an exit after a signal to reload', { events: [kill(1), die(0)] }, 'itself', 0],
    ['an exit after the clock was set back', { events: [start, die(0)], ...ended(50) }, 'itself', 0],
    ['an exit after a kill and a restart', { events: [start, kill(9), die(137), start, die(0)] }, 'itself', 0],
    ['docker restart', { events: [start, kill(15), die(0), stop, start] }, 'request', 0],
    ['docker stop', { events: [kill(15), die(0)] }, 'request', 0],
    ['docker stop with the image’s signal', { events: [kill(28), die(0)], ...ended(300, 0, 'WINCH') }, 'request', 0],
    ['docker stop with another signal', { events: [kill(1), stop, die(0)] }, 'request', 0],
    ['docker rm -f', { events: [kill(9), die(137)], container: undefined }, 'request', 137],
    ['a prune after an exit', { events: [die(2)], container: undefined }, 'itself', 2],
    ['a prune that is forgotten', { container: undefined }, 'itself', undefined],
    ['a stop of the engine', ended(150), 'engine', 0],
    ['a stop of an engine without a default network', { hasAllEvents: true, engineStartedAt: 0 }, 'engine', 0],
    ['a stop by the engine’s next run', { events: [kill(15), die(0)], ...ended(199) }, 'engine', 0],
    ['an exit while an engine with live restore was away', { keepsContainers: true, ...ended(150) }, 'itself', 0],
    ['a power cut with live restore', { keepsContainers: true, ...ended(199, 255) }, 'engine', 255],
    ['a shutdown of the machine with live restore', { keepsContainers: true, ...ended(50) }, 'engine', 0],
  ];
  for (const [what, evidence, cause, exitCode] of cases)
    it(`by ${what} is put down to: ${cause}`, () =>
      assert.deepEqual(judgeEnd({ ...usual, ...evidence }), { cause, exitCode }));
});
