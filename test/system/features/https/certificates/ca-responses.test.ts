import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import * as fc from 'fast-check';
import type { AcmeAccess } from '../../../../../src/features/https/acme/authority/access.js';
import { acmeStepsWith } from '../../../../../src/features/https/acme/authority/authority-steps.js';
import { renewalID } from '../../../../../src/features/https/acme/authority/renewal.js';
import type { AcmeSettings } from '../../../../../src/model/certificates/acme-steps.js';
import { readKeyPair } from '../../../../../src/model/certificates/key-pair.js';
import { isKeyOf, newKey } from '../../../../../src/model/certificates/pem.js';
import { privateIssuer } from '../../../../../src/model/certificates/private-authority.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../../src/model/errors.js';
import { seededRandom } from '../../../../../src/model/random.js';
import { firstSeed, scaled } from '../../../../helpers/seeds.js';

const random = seededRandom(firstSeed);
const { ChainPEM, KeyPEM } = privateIssuer(newKey(random), random)('shop.test', 1e12);
const url = 'https://ca.test/object';
const settings: AcmeSettings = {
  resolver: '',
  directory: 'https://ca.test/',
  email: '',
  profile: '',
  rootsPEM: [],
  binding: undefined,
  challenge: 'http-01',
  fingerprint: 'f',
};
const account = complete('AcmeAccount', { KeyPEM, URL: url });
const input = { settings, account, now: () => 0, nodeAddresses: [], waits: 3 };
const certificate = complete('HttpCertificate', { Name: 'shop.test', ChainPEM, NotAfter: '2030-01-01T00:00:00Z' });

/** A CA that gives this response to all requests but those for its directory and for nonces. */
function stepsWith(status: number, value: unknown, directory: object = {}) {
  const headers = { 'replay-nonce': 'nonce', location: url };
  const urls = { newNonce: settings.directory, newAccount: url, newOrder: url, renewalInfo: url, ...directory };
  const request: AcmeAccess['request'] = async ({ url }) =>
    url === settings.directory
      ? { status: 200, headers, body: JSON.stringify(urls) }
      : { status, headers, body: JSON.stringify(value) };
  return acmeStepsWith({ request, warn() {} } as Partial<AcmeAccess> as AcmeAccess);
}

describe('the response of a CA', () => {
  it('keeps the link that unpauses an account, and causes no wait that the owner cannot end', async () => {
    const link = `https://ca.test/sfe/v1/unpause?jwt=${'e'.repeat(900)}`;
    for (const words of [20, 200]) {
      const problem = { type: 'urn:ietf:params:acme:error:rateLimited', detail: `${'paused '.repeat(words)}${link}` };
      const { change } = await stepsWith(429, problem).order(certificate, input);
      assert.deepEqual([change?.Err?.endsWith(` ${link}`), change?.Hold], [true, null]);
    }
  });

  it('leads to a printable error of ours and a wait, and never replaces the certificate, whatever it holds', async () => {
    const orJunk = (usual: fc.Arbitrary<unknown>) =>
      fc.oneof({ arbitrary: usual, weight: 6 }, fc.jsonValue({ maxDepth: 1 }), fc.constant({ toString: 1 }));
    const word = (...words: string[]) => orJunk(fc.constantFrom(...words));
    const status = word('pending', 'pending', 'ready', 'processing', 'valid', 'invalid');
    const problem = {
      type: word('urn:unauthorized', 'urn:rateLimited'),
      detail: orJunk(fc.string({ unit: 'binary-ascii' })),
    };
    const error = fc.option(orJunk(fc.record(problem)), { freq: 2 });
    const challenge = orJunk(
      fc.record({ type: word('http-01'), url: word(url), token: word('token', '../x'), status, error }),
    );
    const suggestedWindow = orJunk(fc.record({ start: word('2029-01-01'), end: word('2029-02-01', '2999-01-01') }));
    const links = { authorizations: orJunk(fc.array(word(url))), finalize: word(url), certificate: word(url) };
    const body = orJunk(
      fc.record({
        ...problem,
        ...links,
        status,
        error,
        suggestedWindow,
        contact: word(''),
        challenges: orJunk(fc.array(challenge)),
      }),
    );
    const property = fc.property(
      fc.constantFrom(200, 200, 200, 403, 429, 500),
      body,
      fc.constantFrom('', 'placed', 'prepared'),
      async (code, value, Stage) => {
        const steps = stepsWith(code, value, { meta: value });
        const Order = Stage ? complete('AcmeOrder', { Stage, KeyPEM, URL: url, ChallengeURL: url }) : null;
        const { change = {} } = await steps.order({ ...certificate, Order }, input);
        assert.equal(change.ChainPEM, undefined);
        assert.match(change.Challenge?.Token ?? '', /^[\w-]*$/);
        for (const { Err, NextAttemptAt = '' } of [change, await steps.register(account, input)])
          assert.ok(!Err || (/^\P{C}*the CA\P{C}*$/u.test(Err) && Date.parse(NextAttemptAt) >= 60_000), Err);
        assert.ok(((await steps.checkRenewal(certificate, input)).change?.RenewAt ?? '') <= certificate.NotAfter);
      },
    );
    await fc.assert(property, { seed: firstSeed, numRuns: scaled(150) });
  });
});

describe('a certificate with damaged DER or PEM', () => {
  it('has no names if its subject alternative name is damaged', () => {
    const der = Buffer.from(new X509Certificate(ChainPEM).raw);
    der[der.lastIndexOf('shop.test') - 1] = 0xff;
    assert.deepEqual(readKeyPair(Buffer.from(KeyPEM + new X509Certificate(der).toString())).names, []);
  });

  it('is refused with a reason, or belongs to its key and can be renewed', async () => {
    const damage = fc.array(fc.tuple(fc.noBias(fc.nat()), fc.nat(255)), { maxLength: 2 });
    const damaged = (bytes: Buffer, changes: [number, number][]) => {
      // The signature's length varies between runs, and a seed must hit the same bytes in each.
      const span = Math.ceil(bytes.length / 100) * 100;
      for (const [at, byte] of changes) bytes[at % span] = byte;
      return bytes;
    };
    const property = fc.property(damage, fc.boolean(), (changes, isInDER) => {
      const der = damaged(new X509Certificate(ChainPEM).raw, isInDER ? changes : []).toString('base64');
      const pem = `${KeyPEM}-----BEGIN CERTIFICATE-----\n${der}\n-----END CERTIFICATE-----\n`;
      try {
        const pair = readKeyPair(damaged(Buffer.from(pem), isInDER ? [] : changes));
        assert.ok(isKeyOf(pair.KeyPEM, pair.leaf));
        renewalID(pair.ChainPEM);
      } catch (error) {
        if (!(error instanceof ShoalError)) throw error;
      }
    });
    await fc.assert(property, { seed: firstSeed, numRuns: scaled(100) });
  });
});
