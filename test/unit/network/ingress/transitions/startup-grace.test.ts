import assert from 'node:assert/strict';
import { StartupGrace, startupGraceElements } from '../../../../../src/network/ingress/transitions/startup-grace.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';

const to = (...keys: string[]) => new Map(keys.map((key) => [key, { taskID: key, keepsHttpUntouched: false }]));

describe('a task that came into rotation', () => {
  it('may refuse for ten seconds, and no longer; also after a restart of the daemon; what left again or is UDP has no such time', async () => {
    const clock = new ManualClock();
    const starting = new StartupGrace(clock);
    const old = to('tcp 172.17.0.2 80');
    const more = to('tcp 172.17.0.2 80', 'tcp 172.17.0.3 80', 'udp 172.17.0.3 53', '10.0.1.2', '10.0.1.3');
    assert.deepEqual([...starting.update(new Map(), old)], ['tcp 172.17.0.2 80']);
    await clock.advance(10_000);
    assert.deepEqual([...starting.update(old, more)], ['tcp 172.17.0.3 80', '10.0.1.2', '10.0.1.3']);
    const fewer = new Map([...more].filter(([key]) => key !== '10.0.1.3'));
    await clock.advance(9_000);
    assert.deepEqual([...starting.update(more, fewer)], ['tcp 172.17.0.3 80', '10.0.1.2']);
    await clock.advance(1_000);
    assert.deepEqual([...starting.update(fewer, fewer)], []);
  });

  it('needs no rule once the time is over', () => {
    assert.equal(startupGraceElements(new Set()).chains.size, 0);
    const { chains, ports, addresses } = startupGraceElements(new Set(['tcp 172.17.0.3 80', '10.0.1.2']));
    assert.deepEqual([[...ports.keys()], [...addresses.keys()]], [['172.17.0.3 . 80'], ['10.0.1.2']]);
    assert.equal(chains.get('starting')?.rules.length, 2);
  });
});
