import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import * as toml from 'smol-toml';
import * as yaml from 'yaml';
import { certificatesInAcmeFile } from '../../../../src/features/https/traefik/acme-file.js';
import { configurationText, optionsOfFile } from '../../../../src/features/https/traefik/file-options.js';
import { commandOptionsOf } from '../../../../src/features/https/traefik/static-configuration.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { firstSeed, scaled } from '../../../helpers/seeds.js';

const runs = { seed: firstSeed, numRuns: scaled(100) };
const encodings = [
  (text: string) => Buffer.from(text),
  (text: string) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`),
  (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
];

describe("the parsers of Traefik's configuration", () => {
  it('give the same options for YAML and TOML in any encoding, for arguments and for variables', async () => {
    const values = fc.oneof(
      fc.string().filter((text) => !/^["']/.test(text)),
      fc.boolean(),
      fc.integer(),
    );
    const tables = fc.dictionary(fc.stringMatching(/^[A-Z][a-z]{1,6}$/), values, { minKeys: 1 });
    const property = fc.property(tables, fc.constantFrom(...encodings), (providers, encode) => {
      const entries = Object.entries(providers);
      const expected = new Map(entries.map(([name, value]) => [`providers.${name.toLowerCase()}`, String(value)]));
      for (const [ending, { stringify }] of Object.entries({ yaml, toml }))
        assert.deepEqual(optionsOfFile(`a.${ending}`, configurationText(encode(stringify({ providers })))), expected);
      const Args = entries.map(([name, value]) => `--providers.${name}=${value}`);
      const Env = entries.map(([name, value]) => `TRAEFIK_PROVIDERS_${name.toUpperCase()}=${value}`);
      assert.deepEqual(commandOptionsOf({ Command: [], Args, Env: [] }), expected);
      assert.deepEqual(commandOptionsOf({ Command: [], Args: [], Env }), expected);
    });
    await fc.assert(property, runs);
  });

  it('read a damaged file or refuse it, without quoting a value', async () => {
    const tree = { main: { Certificates: [{ domain: { main: 'a' }, certificate: 'hidden', key: 'hidden' }] } };
    const parsers: [string, (bytes: Buffer) => unknown][] = [
      [JSON.stringify(tree), certificatesInAcmeFile],
      [yaml.stringify(tree), (bytes) => optionsOfFile('a.yml', configurationText(bytes))],
      [toml.stringify(tree), (bytes) => optionsOfFile('a.toml', configurationText(bytes))],
    ];
    const property = fc.property(fc.array(fc.tuple(fc.nat(), fc.nat(140)), { maxLength: 3 }), (changes) => {
      for (const [text, parse] of parsers) {
        const bytes = Buffer.from(text);
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        try {
          parse(bytes);
        } catch (thrown) {
          assert.ok(thrown instanceof ShoalError && !thrown.message.includes('hidden'), String(thrown));
        }
      }
    });
    await fc.assert(property, runs);
  });

  it('refuse anchors that never end or multiply, and names that differ only in case', () => {
    const levels = Array.from({ length: 12 }, (_, at) => `l${at + 1}: &l${at + 1} [${`*l${at},`.repeat(9)}]`);
    for (const text of ['a: &a {b: *a}', ['l0: &l0 x', ...levels].join('\n'), 'auth: 1\nAuth: 2'])
      assert.throws(() => optionsOfFile('a.yml', text), ShoalError);
  });
});
