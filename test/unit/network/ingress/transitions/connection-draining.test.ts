import assert from 'node:assert/strict';
import { createLogger } from 'winston';
import { ShoalError } from '../../../../../src/model/errors.js';
import { NodeLimitations } from '../../../../../src/model/node/node-limitations.js';
import { formerTasks } from '../../../../../src/model/node/restart-window.js';
import { ConnectionDraining } from '../../../../../src/network/ingress/transitions/connection-draining.js';
import { parseConnections } from '../../../../../src/network/tools/conntrack.js';
import type { KernelTools } from '../../../../../src/network/tools/kernel-tools.js';
import type { ReplyTuple } from '../../../../../src/network/tools/netlink.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';

/** A connection as `conntrack -L` prints it; bytes of what was said beyond headers of 52 bytes a packet. */
class Line {
  asked = 100;
  answered = 0;
  packets = 5;
  expiresIn_s = 431_999;
  mark = 0x53000000;
  constructor(
    readonly from: number,
    readonly address: string,
    public state = 'ESTABLISHED',
    readonly protocol = 'tcp',
    readonly zone = '',
  ) {}
  toString(): string {
    const { from, address, state, protocol, zone, packets } = this;
    const header = protocol === 'tcp' ? 52 : 28;
    const words = (bytes: number, count: number) => `packets=${count} bytes=${count * header + bytes}`;
    const answers = this.answered > 0 || protocol === 'tcp' ? packets : 0;
    const start = protocol === 'tcp' ? `tcp      6 ${this.expiresIn_s} ${state}` : 'udp      17 29';
    const unreplied = state === 'SYN_SENT' || answers === 0 ? '[UNREPLIED] ' : '';
    return `${start} src=10.0.0.9 dst=10.0.0.1 sport=${from} dport=8080 ${zone === '' ? '' : `zone-orig=${zone} `}${words(this.asked, packets)} ${unreplied}src=${address} dst=10.0.0.9 sport=80 dport=${from} ${words(this.answered, answers)} mark=${this.mark} use=1`;
  }
}

describe('connections to tasks that left rotation', () => {
  let clock: ManualClock;
  let lines: Line[];
  let forgotten: string[];
  let retiring: ConnectionDraining;
  let released: number;
  let looks: number;
  let read: number;
  let isMissing: boolean;
  let deleteByReplyTuple: (tuple: ReplyTuple) => void;
  let limitations: NodeLimitations;
  const to = (taskID: string) => ({ taskID, keepsHttpUntouched: false });
  const both = new Map([
    ['tcp 172.17.0.2 80', to('a')],
    ['tcp 172.17.0.3 80', to('b')],
  ]);
  const onlyB = new Map([['tcp 172.17.0.3 80', to('b')]]);
  beforeEach(() => {
    clock = new ManualClock();
    lines = [];
    forgotten = [];
    released = 0;
    looks = 0;
    read = 0;
    isMissing = false;
    deleteByReplyTuple = () => {};
    limitations = new NodeLimitations(clock);
    const tools: KernelTools = {
      async run(_command, args, _input, keep = () => true) {
        looks += args[0] === '-L' ? 1 : 0;
        if (isMissing) throw new ShoalError('unavailable', 'conntrack: spawn conntrack ENOENT');
        if (args[0] === '-L') {
          const kept = lines.map(String).filter(keep);
          read += kept.length;
          return kept.join('\n');
        }
        forgotten.push(args.slice(1).join(' '));
        lines = lines.filter(
          (line) => !args.includes(String(line.from)) && !(args.includes('-r') && args.includes(line.address)),
        );
        return '';
      },
      deleteByReplyTuple: (tuple) => deleteByReplyTuple(tuple),
      async setSysctl() {},
      sysctl: () => undefined,
      hasDevice: () => false,
      legacyTables: () => [],
    };
    retiring = new ConnectionDraining({ tools, clock, log: createLogger({ silent: true }), limitations });
    retiring.onDrained(() => {
      released += 1;
    });
  });
  afterEach(() => retiring.close());
  const pass = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 100) await clock.advance(100);
  };

  it('of a former daemon are redirected if they are unanswered and their task is gone, once they can be listed', async () => {
    lines = [new Line(1, '172.17.0.2', 'SYN_SENT'), new Line(2, '172.17.0.2'), new Line(3, '172.17.0.3', 'SYN_SENT')];
    isMissing = true;
    assert.equal(await retiring.adoptConnections(onlyB), false);
    isMissing = false;
    assert.equal(await retiring.adoptConnections(onlyB), true);
    assert.deepEqual(
      lines.map(({ from }) => from),
      [2, 3],
    );
  });

  it('of a former daemon are waited for until they have ended, unless their task is still in rotation', async () => {
    lines = [new Line(1, '172.17.0.2'), new Line(2, '172.17.0.3'), new Line(3, '172.17.0.4', 'TIME_WAIT')];
    await retiring.adoptConnections(onlyB);
    assert.deepEqual(retiring.drainingTasks(), [formerTasks]);
    lines[0]!.state = 'TIME_WAIT';
    await pass(600);
    assert.deepEqual([retiring.drainingTasks(), released], [[], 1]);
  });

  it('of a former daemon are found over IPv6 too, though conntrack lists them first among those of IPv4', async () => {
    lines = [new Line(1, 'fd00::2'), new Line(2, 'fd00::3')];
    await retiring.adoptConnections(new Map([['fd00::3', to('b')]]));
    assert.deepEqual(retiring.drainingTasks(), [formerTasks]);
  });

  it('to an address that a former daemon had sent to are those of the task that has it now', async () => {
    lines = [new Line(1, '10.0.1.2'), new Line(2, '10.0.1.3')];
    await retiring.adoptConnections(new Map());
    const reused = new Map([['10.0.1.3', to('c')]]);
    await retiring.destinationsChanged(new Map(), reused);
    await retiring.destinationsChanged(reused, new Map());
    assert.deepEqual(retiring.drainingTasks(), [formerTasks, 'c']);
  });

  it('are told from the many that are over or lead elsewhere line by line, before anything is made of them', async () => {
    const over = ['TIME_WAIT', 'LAST_ACK', 'CLOSE'].map((state, at) => new Line(at, '172.17.0.2', state));
    lines = [...over, new Line(7, '172.17.0.2'), new Line(8, '172.17.0.3'), new Line(9, '172.17.0.2', '', 'udp')];
    await retiring.destinationsChanged(both, onlyB);
    assert.equal(read, 2);
    assert.deepEqual(retiring.drainingTasks(), ['a']);
  });

  it('are deleted once they have ended, except those from another node, which may still send new ones', async () => {
    const deleted: number[] = [];
    deleteByReplyTuple = ({ client }) => deleted.push(client.port);
    lines = ['TIME_WAIT', 'CLOSE', 'ESTABLISHED', 'TIME_WAIT'].map((state, at) => new Line(at, '172.17.0.2', state));
    lines[3]!.mark += 2;
    await retiring.destinationsChanged(both, onlyB);
    assert.deepEqual(deleted, [0, 1]);
    lines = [new Line(2, '172.17.0.2', 'TIME_WAIT')];
    await pass(600);
    assert.deepEqual([deleted, released], [[0, 1, 2], 1]);
  });

  it('are still waited for if ended ones cannot be deleted, which the node reports', async () => {
    deleteByReplyTuple = () => {
      throw new ShoalError('unavailable', 'no socket');
    };
    lines = [new Line(1, '172.17.0.2', 'TIME_WAIT'), new Line(2, '172.17.0.2')];
    await retiring.destinationsChanged(both, onlyB);
    assert.deepEqual(retiring.drainingTasks(), ['a']);
    assert.deepEqual(limitations.list(), [{ Code: 'ended-connections-kept', Reason: 'no socket', Subjects: [] }]);
  });

  it('keep their task busy at once, and until they have ended; those to others do not count', async () => {
    lines = [new Line(1, '172.17.0.2'), new Line(2, '172.17.0.3')];
    await retiring.destinationsChanged(both, onlyB);
    assert.deepEqual(retiring.drainingTasks(), ['a']);
    lines[0]!.state = 'TIME_WAIT';
    await pass(600);
    assert.deepEqual([retiring.drainingTasks(), released, forgotten], [[], 1, []]);
  });

  it('count while the client waits for an answer, and no longer once the answer is a second old', async () => {
    const line = new Line(1, '172.17.0.2');
    lines = [line];
    await retiring.destinationsChanged(both, onlyB);
    line.asked += 50;
    await pass(9_000);
    assert.deepEqual(retiring.drainingTasks(), ['a']);
    line.answered += 500;
    await pass(1_000);
    assert.deepEqual(retiring.drainingTasks(), ['a']);
    await pass(1_000);
    assert.deepEqual(retiring.drainingTasks(), []);
  });

  it('count no longer once they have been half-closed and silent for two minutes', async () => {
    const [recent, forgotten] = [new Line(1, '172.17.0.2', 'CLOSE_WAIT'), new Line(2, '172.17.0.3', 'CLOSE_WAIT')];
    [recent.expiresIn_s, forgotten.expiresIn_s] = [3_600 - 119, 3_600 - 121];
    lines = [recent, forgotten];
    await retiring.destinationsChanged(both, new Map());
    assert.deepEqual(retiring.drainingTasks(), ['a']);
  });

  it('count while the task goes on to answer, or one side has ended', async () => {
    const [download, half] = [new Line(1, '172.17.0.2'), new Line(2, '172.17.0.3', 'FIN_WAIT')];
    lines = [download, half];
    await retiring.destinationsChanged(both, new Map());
    for (let round = 0; round < 20; round++) {
      download.answered += 100_000;
      await pass(500);
    }
    assert.deepEqual([...retiring.drainingTasks()].sort(), ['a', 'b/streams']);
  });

  it('count as a request during a slow upload, and as a stream while the task sends events', async () => {
    const [upload, events] = [new Line(1, '172.17.0.2'), new Line(2, '172.17.0.3')];
    lines = [upload, events];
    await retiring.destinationsChanged(both, new Map());
    for (let round = 0; round < 60; round++) {
      upload.asked += 100;
      events.answered += 100;
      await pass(500);
      assert.deepEqual(retiring.drainingTasks(), ['a', round < 2 ? 'b' : 'b/streams']);
    }
  });

  it('count for the hour that a moved task may take, and no longer', async () => {
    const waiting = new Line(1, '172.17.0.2', 'FIN_WAIT');
    lines = [waiting];
    await retiring.destinationsChanged(both, onlyB);
    await pass(59 * 60_000);
    assert.deepEqual(retiring.drainingTasks(), ['a/streams']);
    await pass(2 * 60_000);
    assert.deepEqual(retiring.drainingTasks(), []);
  });

  it('on which both sides go on talking for two seconds are not waited for: only the server can end them', async () => {
    const steady = new Line(1, '172.17.0.2');
    lines = [steady];
    await retiring.destinationsChanged(both, onlyB);
    const busy: number[] = [];
    for (let round = 0; round < 8; round++) {
      steady.asked += 10;
      steady.answered += 10;
      await pass(500);
      busy.push(retiring.drainingTasks().length);
    }
    assert.deepEqual([busy, released], [[1, 1, 1, 0, 0, 0, 0, 0], 2]); // as a request, and as a stream
  });

  it('are given time for an answer when nobody saw who spoke last', async () => {
    lines = [new Line(1, '172.17.0.2')];
    await retiring.destinationsChanged(both, onlyB);
    await pass(2_500);
    assert.deepEqual(retiring.drainingTasks(), ['a']);
    await pass(1_500);
    assert.deepEqual(retiring.drainingTasks(), []);
  });

  it('that are just being made go elsewhere when the client asks again', async () => {
    lines = [new Line(1, '172.17.0.2', 'SYN_SENT', 'tcp', '3'), new Line(2, '172.17.0.3', 'SYN_SENT')];
    await retiring.destinationsChanged(both, onlyB);
    assert.deepEqual(forgotten, [
      '-p tcp -s 10.0.0.9 -d 10.0.0.1 --sport 1 --dport 8080 --orig-zone 3 --state SYN_SENT',
    ]);
    assert.deepEqual(retiring.drainingTasks(), []);
  });

  it('of UDP go elsewhere: at once if never answered, else with the answer, and in the end in any case', async () => {
    const udp = (from: number, answered: number) =>
      Object.assign(new Line(from, '172.17.0.2', '', 'udp'), { answered });
    const waiting = Object.assign(udp(3, 10), { toString: () => `${udp(3, 10)}`.replace('packets=5 ', 'packets=6 ') });
    lines = [udp(1, 0), udp(2, 10), waiting];
    await retiring.destinationsChanged(new Map([['udp 172.17.0.2 80', to('a')]]), new Map());
    assert.deepEqual([forgotten.length, retiring.drainingTasks()], [2, ['a']]);
    await pass(2_000);
    assert.deepEqual([forgotten.length, retiring.drainingTasks()], [3, []]);
  });

  it('that are many go elsewhere in one call a destination, or a few at a time while others wait for an answer', async () => {
    const udp = (from: number, packets = 5) =>
      Object.assign(new Line(from, '172.17.0.2', '', 'udp'), { answered: packets === 5 ? 0 : 10, packets });
    lines = Array.from({ length: 500 }, (_, at) => udp(at + 1_000));
    await retiring.destinationsChanged(new Map([['udp 172.17.0.2 80', to('a')]]), new Map());
    assert.deepEqual(forgotten, ['-p udp -r 172.17.0.2 --reply-port-src 80 -m 0x53000000/0xff000000']);
    const waiting = udp(3, 6);
    lines = [waiting, ...Array.from({ length: 20 }, (_, at) => udp(at + 1_000))];
    waiting.toString = () => `${udp(3, 6)}`.replace('packets=6 ', 'packets=7 ');
    forgotten = [];
    await retiring.destinationsChanged(new Map([['udp 172.17.0.2 80', to('a')]]), new Map());
    assert.deepEqual([forgotten.length, retiring.drainingTasks()], [8, ['a']]);
  });

  it('are looked for no longer than a minute where conntrack is missing', async () => {
    isMissing = true;
    await retiring.destinationsChanged(both, onlyB);
    assert.equal(looks, 1);
    await pass(61_000);
    assert.deepEqual([retiring.isWatching, retiring.drainingTasks()], [false, []]);
    const before = looks;
    await pass(5_000);
    assert.equal(looks, before);
  });

  it('to a virtual IP’s task count whatever the port, and not once it is back in rotation', async () => {
    lines = [new Line(1, '10.0.1.2')];
    const here = new Map([['10.0.1.2', to('c')]]);
    await retiring.destinationsChanged(here, new Map());
    assert.deepEqual(retiring.drainingTasks(), ['c']);
    await retiring.destinationsChanged(new Map(), here);
    await pass(600);
    assert.deepEqual(retiring.drainingTasks(), []);
  });

  it('are read from what conntrack prints, and nothing else is', () => {
    const text = `conntrack v1.4.7 (conntrack-tools): 3 flow entries have been shown.
icmp     1 29 src=10.0.0.1 dst=10.0.0.2 type=8 code=0 id=1 src=10.0.0.2 dst=10.0.0.1 type=0 code=0 id=1 mark=0 use=1
tcp      6 119 TIME_WAIT src=10.99.0.100 dst=100.96.0.1 sport=46292 dport=32768 zone-orig=2 packets=6 bytes=410 src=172.17.0.2 dst=10.99.0.100 sport=80 dport=46292 packets=6 bytes=372 [ASSURED] mark=1392508930 use=1
udp      17 27 src=10.0.0.1 dst=10.0.0.2 sport=5 dport=53 [UNREPLIED] src=10.0.0.7 dst=10.0.0.1 sport=53 dport=5 mark=1392508928 use=1
tcp      6 300 ESTABLISHED src=fd00::2 dst=fd00::ff sport=40000 dport=80 packets=3 bytes=316 src=fd00::3 dst=fd00::2 sport=80 dport=40000 packets=3 bytes=216 [ASSURED] mark=1396703232 use=1`;
    assert.deepEqual(
      parseConnections(text).map(({ protocol, state, address, port, isUnanswered, clientPayload_bytes }) => [
        protocol,
        state,
        address,
        port,
        isUnanswered,
        clientPayload_bytes,
      ]),
      [
        ['tcp', 'TIME_WAIT', '172.17.0.2', 80, false, 98],
        ['udp', '', '10.0.0.7', 53, true, 0],
        ['tcp', 'ESTABLISHED', 'fd00::3', 80, false, 100],
      ],
    );
    assert.deepEqual(
      parseConnections(text).map(({ selector }) => selector.slice(0, 2)),
      [
        ['-p', 'tcp'],
        ['-p', 'udp'],
        ['-f', 'ipv6'],
      ],
    );
  });
});
