import assert from 'node:assert/strict';
import { passphraseOf } from '../../../src/features/volume-data/backups/state-snapshots.js';
import { decodeText } from '../../../src/model/text-files.js';

describe('a text file', () => {
  const text = 'A=1\r\nB=grün 🐟\r\n';
  const wide = (words: string): Buffer => Buffer.from(`\ufeff${words}`, 'utf16le');

  it('is read alike in UTF-8, and in UTF-16 with a byte order mark', () => {
    for (const content of [Buffer.from(text), Buffer.from(`\ufeff${text}`), wide(text), wide(text).swap16()])
      assert.equal(decodeText(content, 'f'), text);
  });

  it('may contain the replacement character itself', () => {
    assert.equal(decodeText(Buffer.from('# \ufffd'), 'f'), '# \ufffd');
  });

  it('is refused with its line, and without its content, if it has invalid or zero bytes', () => {
    for (const [content, line] of [
      [Buffer.from('A=1\r\nB=grün', 'latin1'), 2],
      [wide(text).subarray(0, -3), 2],
      [wide('A=1\nB=\ud83d'), 2],
      [Buffer.from(text, 'utf16le'), 1],
    ] as const) {
      assert.throws(() => decodeText(content, 'f'), {
        message: `f:${line}: invalid UTF-8 text: save the file as UTF-8, or as UTF-16 with a byte order mark`,
      });
    }
  });
});

describe('the passphrase of state snapshots', () => {
  it('is what existing snapshots are encrypted with, also for a password that is no text file', () => {
    const passwords = ['61006200', '00610062', '616200', '610062', 'fffefdff', '80ff'];
    assert.deepEqual(
      passwords.map((hex) => passphraseOf(Buffer.from(hex, 'hex'))),
      ['ab', 'ab', 'ab\0', 'YQBi', '\ufffd', 'gP8='],
    );
  });
});
