import assert from 'node:assert/strict';
import { encodeLogFrame } from '../../../../src/model/encoding/log-frames.js';
import { OutputPieces } from '../../../../src/worker/helper-containers/output-pieces.js';

describe("the pieces of a container's output", () => {
  it('are the same bytes of each stream however they arrive', () => {
    const frames = [
      [1, 'first '],
      [2, 'complaint'],
      [1, ''],
      [1, 'and second'],
    ] as const;
    const bytes = Buffer.concat(frames.map(([stream, text]) => encodeLogFrame(stream, Buffer.from(text))));
    for (let size = 1; size <= bytes.length; size++) {
      const [pieces, texts] = [new OutputPieces(), ['', '', '']];
      for (let at = 0; at < bytes.length; at += size)
        for (const { stream, payload } of pieces.push(bytes.subarray(at, at + size)))
          texts[stream] += payload.toString();
      assert.deepEqual(texts, ['', 'first and second', 'complaint'], `in chunks of ${size}`);
    }
  });

  it('are refused if they are plain text', () => {
    assert.throws(() => [...new OutputPieces().push(Buffer.from('plain text'))], /unknown format/);
  });
});
