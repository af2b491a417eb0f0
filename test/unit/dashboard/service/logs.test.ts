import assert from 'node:assert/strict';
import { parseAnsi, stripAnsi } from '../../../../src/dashboard/service/logs/ansi.js';
import { LogDecoder, type ShownLine } from '../../../../src/dashboard/service/logs/log-decoder.js';
import { LogFilter, splitMatches } from '../../../../src/dashboard/service/logs/log-filter.js';
import { encodeLogFrame } from '../../../../src/model/encoding/log-frames.js';

const time = '2030-01-01T10:00:00.000000001Z';
const details = 'com.docker.swarm.node.id=n1,com.docker.swarm.service.id=s1,com.docker.swarm.task.id=t1';

describe('logs in the dashboard', () => {
  it('show colours as styles, and nothing else that a terminal would do', () => {
    for (const [line, expected] of [
      ['plain', [['plain', '']]],
      [
        '\x1b[31mred\x1b[0m, \x1b[1;92mbold\x1b[22m green',
        [
          ['red', 'ansi-1'],
          [', ', ''],
          ['bold', 'ansi-bold ansi-10'],
          [' green', 'ansi-10'],
        ],
      ],
      [
        '\x1b[38;5;4mblue\x1b[39m \x1b[38;2;1;2;3mown\x1b[m',
        [
          ['blue', 'ansi-4'],
          [' ', ''],
          ['own', ''],
        ],
      ],
      [
        'a\x1b[2Jb\x1b]0;title\x07c\x1b]8;;http://other.example\x1b\\d\x00\x9b',
        [
          ['a', ''],
          ['b', ''],
          ['c', ''],
          ['d', ''],
        ],
      ],
      ['\x1b[48;5;1;4munderlined', [['underlined', 'ansi-underline']]],
      [
        'cut off \x1b[3',
        [
          ['cut off ', ''],
          ['3', ''],
        ],
      ],
    ] as const) {
      assert.deepEqual(
        parseAnsi(line).map(({ text, style }) => [text, style]),
        expected,
        JSON.stringify(line),
      );
    }
    assert.equal(stripAnsi('\x1b[31merror\x1b[0m\tcode'), 'error\tcode');
  });

  it('are read whatever the pieces are that they arrive in', () => {
    const frames = Buffer.concat([
      encodeLogFrame(1, Buffer.from(`${time} ${details} GET /straße 200\n`)),
      encodeLogFrame(2, Buffer.from(`${time} ${details} \x1b[31mfailed\x1b[0m\n`)),
      encodeLogFrame(3, Buffer.from('warning: incomplete log stream\n')),
    ]);
    for (const size of [1, 7, frames.length]) {
      const decoder = new LogDecoder(true);
      const lines: ShownLine[] = [];
      for (let at = 0; at < frames.length; at += size) lines.push(...decoder.push(frames.subarray(at, at + size)));
      assert.deepEqual(
        lines.map((line) => [line.task, line.isError, line.text]),
        [
          ['t1', false, 'GET /straße 200'],
          ['t1', true, 'failed'],
          ['', true, 'warning: incomplete log stream'],
        ],
      );
    }
  });

  it('are read of a container with a terminal, which has no frames', () => {
    const decoder = new LogDecoder(false);
    const text = Buffer.from(`${time} ${details} one\r\n${time} ${details} two\r\n`);
    const lines = [...decoder.push(text.subarray(0, 150)), ...decoder.push(text.subarray(150))];
    assert.deepEqual(
      lines.map(({ task, text }) => [task, text]),
      [
        ['t1', 'one'],
        ['t1', 'two'],
      ],
    );
  });

  it('are searched by words and by task, also what is added later', () => {
    const line = (task: string, text: string): ShownLine => ({ time, task, isError: false, raw: text, text });
    const lines = [line('a', 'GET /cart 200'), line('b', 'POST /cart 500'), line('a', 'GET /cart 500')];
    const texts = (filter: LogFilter) => filter.apply(lines).map(({ text }) => text);
    const failed = new LogFilter('CART 500', '');
    assert.deepEqual(texts(failed), ['POST /cart 500', 'GET /cart 500']);
    assert.deepEqual(texts(new LogFilter('500', 'a')), ['GET /cart 500']);
    lines.push(line('c', 'PUT /cart 500'), line('c', 'PUT /cart 200'));
    assert.deepEqual(texts(failed), ['POST /cart 500', 'GET /cart 500', 'PUT /cart 500']);
    assert.equal(new LogFilter(' ', '').apply(lines), lines);
    assert.deepEqual(texts(new LogFilter('/cart -500 -PUT', '')), ['GET /cart 200']);
    assert.deepEqual(texts(new LogFilter('-', '')), texts(new LogFilter('', '')));
    assert.deepEqual(splitMatches('a.b and A.B', 'a.b'), ['', 'a.b', ' and ', 'A.B', '']);
  });

  it('are searched with the spaces that were typed', () => {
    const texts = ['GET /items/500 200 7ms', 'GET /items/7 500 9ms', 'GET /cart 500', '500 is odd', 'run --500'];
    const lines = texts.map((text): ShownLine => ({ time, task: 'a', isError: false, raw: text, text }));
    for (const [search, expected] of [
      ['500', [0, 1, 2, 3, 4]],
      [' 50', [1, 2, 3]],
      [' 500 ', [1, 2, 3]],
      ['get  500', [1, 2]],
      ['get -500 ', []],
      ['get  -500', [0]],
      ['--500', [4]],
    ] as const) {
      const found = new LogFilter(search, '').apply(lines).map(({ text }) => texts.indexOf(text));
      assert.deepEqual(found, expected, `'${search}'`);
    }
    assert.deepEqual(splitMatches('/500 500', ' 500 -get'), ['/500 ', '500', '']);
  });
});
