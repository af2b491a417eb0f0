import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { parseAllDocuments, stringify } from 'yaml';
import { generateStackKeys } from '../../src/features/git-deploy/api/credentials.js';
import { decryptSops, isEncryptedBySops } from '../../src/features/git-deploy/program/sops/sops.js';
import { useSops } from '../helpers/git/sops.js';
import { firstSeed, scaled } from '../helpers/seeds.js';

const some = <T>(item: fc.Arbitrary<T>, minLength = 0) => fc.array(item, { minLength, maxLength: 5 });
const joined = (...parts: string[]) => some(fc.constantFrom(...parts)).map((all) => all.join(''));

/** Few, so that they repeat. SOPS leaves values unencrypted by their names. */
const names = fc.constantFrom('A', 'pass', 'pass_unencrypted', 'b_unencrypted', 'data', 'ü', 'a b', 'a:b', 'mac', '1');
const lineText = joined(
  ...'a1ü😀 \t"\'`#;=:$<&-[{,\\',
  '\\n',
  'true',
  'ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]',
);
const text = fc.oneof(
  lineText,
  some(lineText).map((lines) => lines.map((line) => `a${line}`).join('\n')),
  fc.constantFrom('yes', 'null', '~', '0x10', '010', '1e3', '1_000', '1.50', '2001-12-14', '12:30', '\r\n', '\x7f'),
);
const numbers = fc
  .oneof(
    fc.integer(),
    fc.double({ noNaN: true, noDefaultInfinity: true }),
    fc.constantFrom(1e6 + 0.5, 1e-5, 1e-7, 1e21),
  )
  .map(String);

/** Both formats as JSON, which is YAML too. `pairs`: of the keys and values of a mapping. */
function documents(scalars: fc.Arbitrary<string>, repeatsKeys: boolean): fc.Arbitrary<string> {
  const mappingOf = (value: fc.Arbitrary<string>) =>
    some(fc.tuple(names, value), 1).map((pairs) => {
      const kept = repeatsKeys ? pairs : [...new Map(pairs)];
      return `{${kept.map(([key, one]) => `${JSON.stringify(key)}: ${one}`).join(', ')}}`;
    });
  const scalar = fc.oneof(
    text.map((one) => JSON.stringify(one)),
    numbers,
    fc.constantFrom('true', 'false', 'null', '9007199254740993', '-0.0', '1.0', '1e6', '[]', '{}'),
    scalars,
  );
  const nested = (value: fc.Arbitrary<string>) =>
    fc.oneof(
      scalar,
      scalar,
      mappingOf(value),
      some(value).map((items) => `[${items.join(', ')}]`),
    );
  return mappingOf(nested(nested(scalar)));
}

const yamlScalars = fc.constantFrom(
  '0x10',
  '.inf',
  '-.inf',
  '.nan',
  'yes',
  '~',
  '2001-12-14',
  '2001-12-14T01:02:03.5+01:00',
);
const yamlDocument = fc
  .tuple(documents(yamlScalars, false), documents(yamlScalars, false), fc.boolean())
  .map(([base, own, merges]) =>
    merges ? `base: &base ${base}\nown:\n  <<: *base # merged\n  list:\n    # first\n    - ${own}\n` : `${own}\n`,
  );

const linesOf = (line: fc.Arbitrary<string>) =>
  fc
    .tuple(fc.constantFrom('', '', '\uFEFF'), some(line, 1), fc.constantFrom('\n', '\n', '\r\n'), fc.boolean())
    .map(([mark, lines, end, isLatin1]) => {
      const whole = lines.join(end) + end;
      return isLatin1 && mark === '' ? Buffer.from(whole.replaceAll('😀', ''), 'latin1') : Buffer.from(mark + whole);
    });
const variable = fc.tuple(names, lineText).map(([name, value]) => `${name}=${value}`);
const iniValue = joined(...'a1ü #;=:[', '\\n').chain((one) => fc.constantFrom(one, `\`${one}\``, `"""${one}\na"""`));
const iniEntry = fc
  .tuple(names, iniValue)
  .map(([name, value]) => `${name.includes(':') ? `\`${name}\`` : name} = ${value}`);

const files: Readonly<Record<string, fc.Arbitrary<string | Buffer>>> = {
  'app.env': linesOf(
    fc.oneof(
      variable,
      variable,
      variable,
      lineText.map((one) => `#${one}`),
    ),
  ),
  'app.ini': linesOf(
    fc.oneof(
      iniEntry,
      iniEntry,
      names.map((name) => `[${name}]`),
      fc.constant('; a comment'),
    ),
  ),
  'app.json': documents(numbers, true),
  'app.yaml': fc
    .tuple(fc.constantFrom('', '\uFEFF'), fc.array(yamlDocument, { minLength: 1, maxLength: 2 }))
    .map(([mark, all]) => mark + all.join('---\n')),
  'app.bin': fc.oneof(
    text,
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  ),
};
const selections = fc.constantFrom(
  [],
  [],
  ['--encrypted-regex=^pass'],
  ['--unencrypted-regex=^[Ad]', '--mac-only-encrypted'],
  ['--encrypted-suffix=a'],
);

/** What must be equal. Shoal drops the comments of INI and YAML files, and quotes YAML in its own way. */
function comparable(name: string, content: Buffer): unknown {
  if (name.endsWith('.ini')) return content.toString('latin1').replace(/(?<=^|\n);[^\n]*\n/g, '');
  if (!name.endsWith('.yaml')) return content.toString('latin1');
  return parseAllDocuments(String(content), { version: '1.1', intAsBigInt: true }).map((one) => one.toJS());
}

describe('a generated file that the real SOPS decrypts', function () {
  this.timeout(600_000);
  const sops = useSops();
  let key: { identity: string; recipient: string };
  let otherRecipient: string;
  before(async () => {
    const [own, other] = await Promise.all(['shop', 'blog'].map(generateStackKeys));
    key = { identity: own!.AgeIdentity!, recipient: own!.AgeRecipient! };
    otherRecipient = other!.AgeRecipient!;
  });

  for (const [name, contents] of Object.entries(files))
    it(`is decrypted alike by Shoal: ${name}`, () =>
      fc.assert(
        fc.asyncProperty(contents, selections, async (content, flags) => {
          let encrypted: Buffer;
          let theirs: Buffer;
          try {
            encrypted = sops([...flags, '--encrypt', '--age', key.recipient], name, content);
            theirs = sops(['--decrypt'], name, encrypted, key.identity);
          } catch {
            return fc.pre(false);
          }
          assert.ok(isEncryptedBySops(encrypted));
          const ours = (await decryptSops(encrypted, name, key)).content;
          assert.deepEqual(comparable(name, ours), comparable(name, theirs));
        }),
        { numRuns: scaled(25), seed: firstSeed, maxSkipsPerRun: 2, endOnFailure: true },
      ));

  for (const name of ['app.env', 'app.ini', 'app.yaml'])
    it(`is decrypted with key groups if the stack's key is in enough of them: ${name}`, async () => {
      const content = { 'app.env': 'A=1\n', 'app.ini': '[db]\na = 1\n', 'app.yaml': 'a: 1\n' }[name]!;
      const encrypt = (shamir_threshold: number, ...recipients: string[]) => {
        const rules = stringify({
          creation_rules: [{ shamir_threshold, key_groups: recipients.map((one) => ({ age: [one] })) }],
        });
        return sops(['--encrypt'], name, content, '', rules);
      };
      const [own, other] = [key.recipient, otherRecipient];
      for (const encrypted of [encrypt(2, own, other, own), encrypt(3, own, own, own), encrypt(0, own)])
        assert.equal(String((await decryptSops(encrypted, name, key)).content), content);
      const split = encrypt(2, own, other);
      assert.throws(() => sops(['--decrypt'], name, split, key.identity));
      await assert.rejects(decryptSops(split, name, key), /each of 2 key groups, and the stack's key is in 1/);
    });
});
