import assert from 'node:assert/strict';
import { posix } from 'node:path';
import { linearPattern } from '../../../../../src/features/https/proxy/routing/linear-pattern.js';
import { hostNameOf, normaliseTarget } from '../../../../../src/features/https/proxy/routing/request-target.js';
import type { RoutedRequest } from '../../../../../src/features/https/proxy/routing/routed-request.js';
import { HostRouter } from '../../../../../src/features/https/proxy/routing/router.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { seededRandom } from '../../../../../src/model/random.js';
import type { HttpMatchInit, HttpRouteInit } from '../../../../../src/model/types.js';
import { routedRequest } from '../../../../helpers/routed-request.js';

const routesOf = (given: Record<string, HttpRouteInit>) =>
  new Map(
    Object.entries(given).map(([ID, route]) => [
      ID,
      complete('HttpRoute', { ID, Plain: true, Secure: true, ...route }),
    ]),
  );

/** Gives the id of a request's route, or the status with which that answers. */
function routing(given: Record<string, HttpRouteInit>) {
  const router = new HostRouter();
  router.update(routesOf(given));
  return async (url: string, more: Partial<RoutedRequest> = {}) => {
    const request = routedRequest(url, more);
    const entry = router.find(request);
    return (await entry?.steps.run(request))?.answer?.status ?? entry?.route.ID;
  };
}

describe('the target of an HTTP request', () => {
  it('has one spelling of its path, and its query as it came', () => {
    const paths = {
      '/a/b.c/': '/a/b.c/',
      '/a/../admin': '/admin',
      '/a/%2e%2E/admin': '/admin',
      '/../../a/.': '/a/',
      '/a/..': '/',
      '//a///b//': '/a/b/',
      '/%61dmin%7e': '/admin~',
      '/a%2fb%3f%25': '/a%2Fb%3F%25',
      '/a\\b"\xc3\xa4': '/a%5Cb%22%C3%A4',
      '/.well-known/..a/...': '/.well-known/..a/...',
    };
    for (const [given, path] of Object.entries(paths))
      assert.deepEqual(normaliseTarget(`${given}?/../%2e?`), { path, query: '?/../%2e?' });
  });

  it('is refused if it is malformed, or climbs in some servers only', () => {
    const malformed = ['', '*', 'a', '/a b', '/a#b', '/a\r', '/?\n', '/%', '/%zz', '/%%32e', '/a%00', '/\u0100'];
    const climbing = ['/a/..%2fb', '/a%2f..', '/a/..\\b', '/a/%2e%2e%5cb', '/a/..;/b', '/a/..%3b/b'];
    for (const url of [...malformed, ...climbing]) assert.equal(normaliseTarget(url), undefined, url);
  });

  it('reaches no protected path by the open route, however a server reads it', async () => {
    const route = routing({ open: {}, admin: { Priority: 1, Match: { Kind: 'path-segments', Value: '/admin' } } });
    const pieces = ['/', '/', '/', 'admin', 'admin', '%61dmin', 'a', '.', '..', '%2e', '%2f', '%5c', '\\', ';', '%3b'];
    const readers = [
      (path: string) => new URL(`http://shop.test${path}`).pathname,
      (path: string) => posix.normalize(decodeURIComponent(path)),
      (path: string) => posix.normalize(decodeURIComponent(path).replaceAll('\\', '/')),
      (path: string) => posix.normalize(decodeURIComponent(path.replace(/;[^/]*/g, ''))),
    ];
    const random = seededRandom(1);
    const seen = new Set<unknown>();
    for (let round = 0; round < 5000; round++) {
      const given = `/${Array.from({ length: 1 + random.below(6) }, () => pieces[random.below(pieces.length)]).join('')}`;
      const path = normaliseTarget(given)?.path;
      if (path === undefined) continue;
      assert.equal(normaliseTarget(path)?.path, path);
      const found = await route(`https://shop.test${given}`);
      seen.add(found);
      if (found === 'open') for (const read of readers) assert.doesNotMatch(read(path), /^\/admin(?:\/|$)/, given);
    }
    assert.deepEqual(seen, new Set(['open', 'admin', 400]));
    assert.equal(await route('https://shop.test/admin/queues/%2F/a;b'), 'admin');
    assert.equal(await route('https://shop.test/@scope%2fname'), 'open');
  });

  it('has a host without case, port or final dot', () => {
    const given = ['Shop.Test.:443', 'shop.test', '192.0.2.1:80', '[2001:DB8:0::1]:8080'];
    assert.deepEqual(given.map(hostNameOf), ['shop.test', 'shop.test', '192.0.2.1', '2001:db8::1']);
    for (const wrong of ['', '.', 'a..', 'a@b', 'a/b', 'a:b', '*.test', 'a, b', '[1.2.3.4]', '::1', 'a'.repeat(300)])
      assert.equal(hostNameOf(wrong), undefined, wrong);
  });
});

describe('the router of HTTP requests', () => {
  it('takes the highest priority among name, wildcard and any host, then the lowest id', async () => {
    const route = routing({
      name: { Hosts: ['a.test', 'b.test'], Priority: 5 },
      twin: { Hosts: ['b.test'], Priority: 5 },
      wildcard: { Hosts: ['*.test'], Priority: -1 },
      any: { Priority: -2 },
      plain: { Priority: 9, Secure: false },
    });
    const urls = ['https://b.test/', 'https://c.test/', 'https://d.c.test/', 'https://test/', 'http://a.test/'];
    assert.deepEqual(await Promise.all(urls.map((url) => route(url))), ['name', 'wildcard', 'any', 'any', 'plain']);
  });

  const get = { Kind: 'method', Value: 'GET' };
  const at = (Value: string) => ({ Kind: 'path', Value });
  const kinds: [HttpMatchInit, takes: string, leaves: string, Partial<RoutedRequest>?][] = [
    [at('/ä b'), 'a.test/%c3%a4%20b', 'a.test/%c3%a4%20b/'],
    [{ Kind: 'path-prefix', Value: '/shop' }, 'a.test/shopping', 'a.test/Shop'],
    [{ Kind: 'path-segments', Value: '/shop' }, 'a.test/shop/1', 'a.test/shopping'],
    [{ Kind: 'path-pattern', Value: '^/ä\\d$' }, 'a.test/%C3%A41', 'a.test/a1'],
    [{ Kind: 'host', Value: '*.test' }, 'a.test/', 'b.a.test/'],
    [{ Kind: 'host-pattern', Value: '^[a-z]{2,63}\\.test$' }, 'AB.test/', 'a.test/'],
    [{ Kind: 'query', Name: 'a', Value: '' }, 'a.test/?a=1&a', 'a.test/?b'],
    [get, 'a.test/', 'a.test/', { method: 'PUT' }],
    [{ Kind: 'header', Name: 'X-A', Value: '1' }, 'a.test/', 'a.test/', { headers: {} }],
    [{ Kind: 'client', Value: '192.0.2.0/24' }, 'a.test/', 'a.test/', { clientAddress: '::1' }],
    [{ Kind: 'all', Parts: [get, at('/a')] }, 'a.test/a', 'a.test/b'],
    [{ Kind: 'any', Parts: [at('/a'), at('/b')] }, 'a.test/b', 'a.test/c'],
    [{ Kind: 'not', Parts: [at('/a')] }, 'a.test/b', 'a.test/a'],
  ];
  for (const [Match, takes, leaves, other] of kinds) {
    it(`understands the match ${Match.Kind}`, async () => {
      const route = routing({ one: { Match } });
      assert.equal(await route(`http://${takes}`, { headers: { 'x-a': '1' } }), 'one');
      assert.equal(await route(`http://${leaves}`, other), undefined);
    });
  }

  it('gives no wider route the requests of one that is refused or not understood', async () => {
    const route = routing({
      wide: {},
      refused: { Priority: 1, Match: at('/a'), Refusal: 'no secret' },
      unknown: { Priority: 1, Match: { Kind: 'all', Parts: [at('/b'), { Kind: 'not', Parts: [{ Kind: 'new' }] }] } },
    });
    assert.deepEqual(await Promise.all(['a', 'b', 'c'].map((path) => route(`http://a.test/${path}`))), [
      503,
      503,
      'wide',
    ]);
  });

  it('keeps the entries of unchanged routes, and reads no other host’s among 1,000', () => {
    const hosts = Array.from({ length: 1000 }, (_, at) => `h${at}.test`);
    const read = new Set<string>();
    const routes = routesOf(Object.fromEntries(hosts.map((host) => [host, { Hosts: [host] }])));
    for (const [id, route] of routes)
      routes.set(id, new Proxy(route, { get: (target, key) => read.add(id) && Reflect.get(target, key) }));
    const router = new HostRouter();
    router.update(routes);
    read.clear();
    const entry = router.find(routedRequest('https://h500.test/'));
    assert.deepEqual([entry?.host, ...read], ['h500.test', 'h500.test']);
    routes.delete('h1.test');
    router.update(routes);
    assert.equal(router.find(routedRequest('https://h500.test/')), entry);
    assert.equal(router.find(routedRequest('https://h1.test/')), undefined);
  });
});

describe('a user’s pattern', () => {
  it('ends on a text that backtracking would take for ever over', () => {
    for (const source of ['^(a+)+$', '^(?:a|a{1,20}){1,20}$'])
      assert.equal(linearPattern(source)?.test(`${'a'.repeat(200)}!`), false);
  });

  it('gets the shorter a URL the longer it is, and no wider route gets the others', async () => {
    const long = '[a-z]{0,200}x';
    const route = routing({
      wide: {},
      match: { Hosts: ['a.test'], Priority: 1, Match: { Kind: 'path-pattern', Value: long } },
      step: { Hosts: ['b.test'], Priority: 1, Steps: [{ Redirect: { Kind: 'pattern', Pattern: long, Target: '/' } }] },
      short: { Hosts: ['c.test'], Priority: 1, Match: { Kind: 'path-pattern', Value: '^/[a-z]+$' } },
    });
    const all = (length: number) =>
      Promise.all(['a', 'b', 'c'].map((name) => route(`http://${name}.test/${'a'.repeat(length)}`)));
    assert.deepEqual(await all(100), ['wide', 'step', 'short']);
    assert.deepEqual(await all(16_000), [414, 414, 'short']);
  });

  it('means with large counts what it does in the usual engine', () => {
    const sources = ['^a{17}', '^(a{2,20}?)(a*)$', '^(?:a|[{)]){18,}$', '(?<n>\\x61{0,30})b', '^(?:(?:ab?){2}){9,20}'];
    for (const source of sources) {
      for (const text of ['', 'a'.repeat(17), `${'a'.repeat(35)}b`, '{)'.repeat(9), 'ab'.repeat(19)])
        assert.deepEqual(linearPattern(source)!.exec(text), new RegExp(source).exec(text), `${source} on ${text}`);
    }
  });

  it('is refused if it cannot be matched so', () => {
    for (const source of ['(', '(?!a)', '(a)\\1', 'a{99999999}', '(a){20}', 'a'.repeat(3000)])
      assert.equal(linearPattern(source), undefined, source);
  });
});
