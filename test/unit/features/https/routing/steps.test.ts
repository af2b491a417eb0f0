import assert from 'node:assert/strict';
import { passwordLimits } from '../../../../../src/features/https/proxy/routing/passwords.js';
import type { RoutedRequest } from '../../../../../src/features/https/proxy/routing/routed-request.js';
import { stepsOf } from '../../../../../src/features/https/proxy/routing/steps.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import type { HttpStepInit } from '../../../../../src/model/types.js';
import { routedRequest } from '../../../../helpers/routed-request.js';

const password = 'pä:ss word that is longer than 16 bytes';
/** By Apache's `htpasswd` with -B, -m and -s, and by `openssl passwd -1`. */
const Users = [
  'bea:$2y$04$DORHkGq07WKxv6YBkRjF/uJgPOzA0JcIr2tyIcgb6PAT0wyOMdSrW',
  'max:$apr1$HL82SGNo$njD.JmjMovh/SxyN0vZgJ.',
  'sam:{SHA}Yx5hid6e0asAnQoGplT+x3ws4Sk=',
  'olga:$1$abc$.AxPueJf0IgRZ1SZ.WqPE.',
];

function steps(...given: HttpStepInit[]) {
  const compiled = stepsOf(given.map((step) => complete('HttpStep', step)));
  return (url = 'https://shop.test/', more: Partial<RoutedRequest> = {}) => compiled.run(routedRequest(url, more));
}
const as = (user: string, text = password, clientAddress = '192.0.2.1') => ({
  headers: { authorization: `Basic ${Buffer.from(`${user}:${text}`).toString('base64')}` },
  clientAddress,
});

describe('the passwords of an HTTP route', () => {
  for (const user of ['bea', 'max', 'sam', 'olga']) {
    it(`admit ${user} with the right one only, and without hashing it again`, async () => {
      const run = steps({ Passwords: { Users } });
      assert.equal((await run(undefined, as(user, `${password}x`))).answer?.status, 401);
      const admitted = await run(undefined, as(user));
      assert.deepEqual([admitted.answer, admitted.user], [undefined, user]);
      assert.deepEqual(run(undefined, as(user)), admitted);
    });
  }

  it("refuse unknown users, also with another's password, and malformed headers", async () => {
    const run = steps({ Passwords: { Users: [...Users, 'plain:text'], Realm: 'a "b"\n' } });
    const malformed = ['', 'Basic', 'Basic !', 'Bearer YTpi', 'Basic YmVh'].map((authorization) => ({
      headers: { authorization },
    }));
    for (const more of [{}, as('eve'), as(''), as('plain', 'text'), as('max', 'x'.repeat(600)), ...malformed]) {
      const { answer } = await run(undefined, more);
      assert.deepEqual([answer?.status, answer?.headers['www-authenticate']], [401, 'Basic realm="a \\"b\\"?"']);
    }
  });

  it('tell the task the user, and go on with the next step', async () => {
    const run = steps(
      { Passwords: { Users, RemovesHeader: true, UserHeader: 'X-User' } },
      { Path: { Kind: 'add', Values: ['/in'] } },
    );
    const { requestHeaders, path } = await run(undefined, as('bea'));
    assert.deepEqual([requestHeaders, path], [{ authorization: '', 'x-user': 'bea' }, '/in/']);
  });

  it('bound the guesses that wait, which hold up neither known users nor other routes', async () => {
    const [run, other] = [steps({ Passwords: { Users } }), steps({ Passwords: { Users } })];
    await run(undefined, as('bea'));
    let ended = 0;
    const guess = async (at: number, client: string) => {
      const { answer } = await run(undefined, as('bea', `guess ${at}`, client));
      if (answer?.status === 401) ended++;
      return answer?.status;
    };
    const ofOne = Array.from({ length: 10 }, (_, at) => guess(at, '192.0.2.2'));
    const ofMany = Array.from({ length: 100 }, (_, at) => guess(10 + at, `198.51.100.${at}`));
    assert.equal((await run(undefined, as('bea'))).user, 'bea');
    assert.equal((await other(undefined, as('max'))).user, 'max');
    assert.ok(ended <= 2, `${ended} guesses came first`);
    const busy = (statuses: unknown[]) => statuses.filter((status) => status === 429).length;
    assert.equal(busy(await Promise.all(ofOne)), 10 - passwordLimits.waitingOfClient);
    assert.equal(busy(await Promise.all([...ofOne, ...ofMany])), 110 - passwordLimits.waiting);
    assert.equal((await run(undefined, as('max'))).user, 'max');
  });

  it('count the guesses of an IPv6 network as those of one client', async () => {
    const run = steps({ Passwords: { Users } });
    const guesses = Array.from({ length: 40 }, (_, at) => run(undefined, as('bea', `guess ${at}`, `2001:db8::${at}`)));
    assert.equal((await run(undefined, as('max', password, '2001:db8:0:1::1'))).user, 'max');
    const checked = (await Promise.all(guesses)).filter(({ answer }) => answer?.status === 401);
    assert.equal(checked.length, passwordLimits.waitingOfClient);
  });

  it('are hashed once for the many requests of a page', async () => {
    const run = steps({ Passwords: { Users } });
    const outcomes = await Promise.all(Array.from({ length: 100 }, () => run(undefined, as('bea'))));
    assert.deepEqual(new Set(outcomes.map(({ user }) => user)), new Set(['bea']));
  });
});

describe('the steps of an HTTP route', () => {
  it('admit the addresses of their subnets, in either family', async () => {
    const statusOf = async (Subnets: string[], clientAddress: string) =>
      (await steps({ Allowed: { Subnets } })(undefined, { clientAddress })).answer?.status;
    const subnets = ['10.0.0.0/8', '192.0.2.7', '2001:db8::/32', 'fe80::/10'];
    for (const address of ['10.255.255.255', '::ffff:10.0.0.1', '192.0.2.7', '2001:db8:1::1', 'fe80::1%eth0'])
      assert.equal(await statusOf(subnets, address), undefined, address);
    for (const address of ['11.0.0.0', '192.0.2.8', '2001:db9::', '::a00:1', '', 'unknown'])
      assert.equal(await statusOf(subnets, address), 403, address);
    assert.equal(await statusOf(['::/0'], '10.0.0.1'), 403);
    assert.equal(await statusOf([], '10.0.0.1'), 403);
  });

  it('redirect to HTTPS and keep the method, unless a trusted proxy has ended TLS', async () => {
    const run = steps({ Redirect: { Kind: 'scheme', Target: 'https', IsPermanent: true } });
    const answerOf = async (...request: Parameters<typeof run>) => {
      const { answer } = await run(...request);
      return answer && `${answer.status} ${answer.headers.location}`;
    };
    assert.equal(await answerOf('http://Shop.test:8080//a?b=%2f\xe4'), '301 https://shop.test/a?b=%2f%E4');
    assert.equal(await answerOf('http://[2001:db8::1]/', { method: 'POST' }), '308 https://[2001:db8::1]/');
    assert.equal(await answerOf('https://shop.test/'), undefined);
    assert.equal(await answerOf('http://shop.test/', { scheme: 'https' }), undefined);
  });

  it('redirect by a pattern, and never to the same URL', async () => {
    const locationOf = async (Pattern: string, Target: string, url: string) =>
      (await steps({ Redirect: { Kind: 'pattern', Pattern, Target } })(url)).answer?.headers.location;
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the syntax of Go's replacements
    const target = 'https://${1}x/$2$3$$$1x';
    assert.equal(
      await locationOf('^https://www\\.([^/]*)/(.*)', target, 'https://www.a.test/b?c'),
      'https://a.testx/b?c$',
    );
    assert.equal(await locationOf('.*', 'https://b.test/ü\r\n', 'https://a.test/'), 'https://b.test/%C3%BC%0D%0A');
    assert.equal(await locationOf('^https?://(.*)', 'https://$1', 'https://a.test/'), undefined);
    assert.equal(await locationOf('^http:', 'https:', 'https://a.test/'), undefined);
  });

  it('strip a prefix, and leave no path that climbs', async () => {
    const run = steps({ Path: { Kind: 'strip', Values: ['/other', '/shop'] } });
    const pathOf = async (path: string) => {
      const outcome = await run(`https://shop.test${path}`);
      return outcome.answer?.status ?? outcome.path;
    };
    const paths = ['/shop', '/shop/', '/shop/a', '/shopping', '/else', '/shop../admin'];
    assert.deepEqual(await Promise.all(paths.map(pathOf)), ['/', '/', '/a', '/ping', undefined, 400]);
    const { path, requestHeaders } = await steps({ Path: { Kind: 'strip-pattern', Values: ['/x', '/v\\d+'] } })(
      'https://shop.test/v12/x',
    );
    assert.deepEqual([path, requestHeaders], ['/x', { 'x-forwarded-prefix': '/v12' }]);
  });

  it('add no slash to a prefix that replaces the whole path', async () => {
    const run = steps({ Path: { Kind: 'strip', Values: ['/shop'] } }, { Path: { Kind: 'add', Values: ['/inner'] } });
    const paths = ['/shop', '/shop/', '/'].map(async (path) => (await run(`https://shop.test${path}`)).path);
    assert.deepEqual(await Promise.all(paths), ['/inner', '/inner/', '/inner/']);
  });

  it('set headers, also in their own answers, and some only over TLS', async () => {
    const Headers = { Request: { 'X-A': '1' }, Response: { Server: '', 'X-B': '1' }, SecureResponse: { 'X-C': '1' } };
    const later = { Headers: { Request: { 'x-a': '2' }, Response: { 'x-b': '2' } } };
    assert.deepEqual(await steps({ Headers }, later)('http://shop.test/'), {
      requestHeaders: { 'x-a': '2' },
      responseHeaders: { server: '', 'x-b': '1' },
    });
    const { answer } = await steps({ Headers }, { Allowed: {} })();
    assert.deepEqual(answer?.headers, { 'x-b': '1', 'x-c': '1', 'content-type': 'text/plain; charset=utf-8' });
  });

  it('answer 503 if one is not understood', async () => {
    const unknown = [{}, { Path: { Kind: 'new', Values: ['/'] } }, { Redirect: { Kind: 'pattern', Pattern: '(?=a)' } }];
    for (const step of unknown) assert.equal((await steps(step)()).answer?.status, 503);
  });
});
