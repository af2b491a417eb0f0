import assert from 'node:assert/strict';
import { validateHeaderName, validateHeaderValue } from 'node:http';
import { headerIn } from '../../../../../src/features/https/proxy/header-lists.js';
import { AnswerParser, readBuffer } from '../../../../../src/features/https/proxy/tasks/answer-parser.js';
import { type FuzzDice, fuzzCases } from '../../../../helpers/https/fuzz-cases.js';

const newParser = () => new AnswerParser(8192);

function parse(sent: string, readSize = () => sent.length, parser = newParser()) {
  let body = '';
  parser.expect('GET');
  for (let at = 0; at < sent.length;) {
    const bytes = readBuffer.write(sent.slice(at, at + readSize()), 'latin1');
    if (!parser.parse(bytes)) return undefined;
    body += readBuffer.toString('latin1', parser.bodyStart, parser.bodyEnd);
    at += bytes;
  }
  const { status, headers, isComplete, trailers } = parser;
  return { status, headers, body, isComplete, trailers };
}

/** A response in any tolerated spelling, and what it means. */
function generate({ pick, some }: FuzzDice) {
  const end = () => pick(['\r\n', '\n']);
  const blank = () => pick(['', ' ', ' \t']);
  const status = pick([200, 404, 500]);
  const headers: string[] = [];
  let sent = `${pick(['', 'HTTP/1.1 103 Early\r\nLink: x\r\n\r\n'])}HTTP/1.1 ${status}${pick(['', ' ', ' OK'])}${end()}`;
  for (const name of some(['Link', 'x_a', 'Set-Cookie'], 4)) {
    const words = some(['a', 'b:c', '\xc3\xa0', 'x'.repeat(300)], 3);
    sent += `${name}${blank()}:${blank()}${words.join(pick([' ', '\r\n\t', ' \n ']))}${blank()}${end()}`;
    headers.push(name, words.join(' '));
  }
  const chunks = some(['a', '\r\n', '0\r\n\r\n', 'HTTP/1.1 200 OK\r\n\r\n', '\xff'.repeat(600)], 4);
  const body = chunks.join('');
  const isChunked = pick([true, false]);
  const trailers = isChunked ? pick([undefined, ['Sum', '1']]) : undefined;
  if (isChunked) {
    sent += `Transfer-Encoding: Chunked${end()}${end()}`;
    for (const chunk of chunks) sent += `${chunk.length.toString(16)}${pick(['', ' ', ';a=1'])}\r\n${chunk}\r\n`;
    sent += `0\r\n${trailers ? 'Sum: 1\r\n' : ''}\r\n`;
  } else {
    sent += `Content-Length:${blank()}${body.length}${blank()}${end()}${end()}${body}`;
    headers.push('Content-Length', `${body.length}`);
  }
  return { sent, meaning: { status, headers, body, isComplete: true, trailers } };
}

describe("the parser of tasks' responses", () => {
  it('reads generated responses on one connection in any pieces, and ends each at its last byte', () => {
    const parser = newParser();
    fuzzCases(1000, (dice) => {
      const { sent, meaning } = generate(dice);
      assert.deepEqual(
        parse(sent, () => dice.pick([1, 2, 7, 100, 5000]), parser),
        meaning,
      );
      assert.equal(parse(sent.slice(0, -1))?.isComplete, false);
      assert.equal(parse(`${sent}H`), undefined);
    });
  });

  it('judges a damaged response alike in any pieces, and accepts only what can be sent on', () => {
    const damage = [...'\r\n\0\t :;-9f\x7f', '', '\nContent-Length: 3\n', '\nTransfer-Encoding: chunked\n'];
    fuzzCases(3000, (dice) => {
      let { sent } = generate(dice);
      for (const piece of dice.some(damage, 3)) {
        const at = dice.below(sent.length);
        sent = sent.slice(0, at) + piece + sent.slice(at + dice.below(2));
      }
      const whole = parse(sent);
      assert.deepEqual(
        parse(sent, () => 1 + dice.below(40)),
        whole,
      );
      if (!whole?.isComplete) return;
      for (const [at, text] of [...whole.headers, ...(whole.trailers ?? [])].entries()) {
        if (at % 2 === 0) validateHeaderName(text);
        else validateHeaderValue('name', text);
      }
      assert.equal(Number(headerIn(whole.headers, 'content-length') ?? whole.body.length), whole.body.length);
    });
  });

  it('refuses ambiguous lengths, and lines without end', () => {
    for (const rest of [
      ...['1\nContent-Length: 2', '1, 2', '+1', '-1', '0x1', '1e0', '', '\n 1', '9'.repeat(16)].map(
        (value) => `Content-Length: ${value}\n\n`,
      ),
      ...['chunked\nContent-Length: 1', 'gzip, chunked', 'xchunked', '\n chunked'].map(
        (value) => `Transfer-Encoding: ${value}\n\n`,
      ),
      ...['1\n', '1;a\rb\r\n', '1\r\nab\r\n', '1\r\na\n', '-1\r\n', `1;${'a'.repeat(9000)}`].map(
        (chunk) => `Transfer-Encoding: chunked\n\n${chunk}`,
      ),
      'Content-Length : 1\n\n',
      'Transfer-Encoding\t: chunked\n\n',
      'A: b\rContent-Length: 1\n\n',
      'A: b\n'.repeat(2000),
    ])
      assert.equal(parse(`HTTP/1.1 200 OK\n${rest}`), undefined, JSON.stringify(rest));
  });

  it('drops a line of blanks, and the length of a 204, which clients of HTTP/2 refuse', () => {
    assert.deepEqual(parse('HTTP/1.1 204\nA: b\n \nContent-Length: 5\n\n')?.headers, ['A', 'b']);
  });

  it('does not reuse a connection after a bare newline, with which a client may have split the response', () => {
    const parser = newParser();
    const response = parse('HTTP/1.1 302 Found\r\nLocation: /a\nContent-Length: 0\n\n', undefined, parser);
    assert.deepEqual([response?.isComplete, parser.keepsConnection], [true, false]);
  });

  it('refuses a status line that hides a header behind a carriage return', () => {
    assert.equal(parse('HTTP/1.1 200 OK\rTransfer-Encoding: chunked\r\nContent-Length: 0\r\n\r\n'), undefined);
  });

  it('does not compare each header with each name in Connection', () => {
    // So many that quadratic time would be minutes.
    const sent = `HTTP/1.1 204\nConnection: ${'a,'.repeat(400_000)}b\n${'b:\n'.repeat(40_000)}c: d\n\n`;
    assert.deepEqual(parse(sent, () => readBuffer.length, new AnswerParser(sent.length))?.headers, ['c', 'd']);
  });

  it('keeps a connection only if the task will', () => {
    const keeps = (start: string) => {
      const parser = newParser();
      parse(`HTTP/${start}\nContent-Length: 1\n\n`.replaceAll('\n', '\r\n'), undefined, parser);
      return parser.keepsConnection;
    };
    const kept = ['1.1 200', '1.0 200\nConnection: Keep-Alive'];
    assert.deepEqual([...kept, '1.0 200', '1.1 200\nConnection: a, Close', '1.1 204'].filter(keeps), kept);
  });
});
