import assert from 'node:assert/strict';
import { ApiFixture, type FakeEngine, smallSpec } from '../../../helpers/api-fixture.js';

describe("builds with a stack's access token", () => {
  const images = [
    ['acme/site:1', 'shop'],
    ['bank-web:latest', 'bank'],
    ['acme/site:pulled', ''],
    ['shop-loaded:1', ''],
    ['postgres:shop', 'shop'],
    ['acme/apps:shop', 'shop'],
  ].map(([name, stack], at) => ({
    Id: `sha256:${String(at).repeat(64)}`,
    RepoTags: [name],
    Labels: stack ? { 'shoal.build': stack } : null,
  }));
  let api: ApiFixture;
  let engine: FakeEngine;
  let token: string;

  const create = (spec: object) =>
    api.call('POST', '/shoal/tokens/create', { Role: 'operate', Stack: 'shop', AllowsBuilds: true, ...spec });
  const call = (path: string, headers = {}, method = 'POST') =>
    api.call(method, path, undefined, { Authorization: `Bearer ${token}`, ...headers });
  const expectStatus = async (status: number, path: string, headers = {}, method = 'POST') =>
    assert.equal((await call(path, headers, method)).status, status, path);

  before(async () => {
    api = await new ApiFixture().start();
    engine = await api.addEngine();
    engine.handle = ({ url = '' }, response) => {
      const Config = images.find(({ Id }) => url.includes(Id));
      response.setHeader('Content-Type', 'application/json');
      response.end(JSON.stringify(url === '/images/json' ? images : { Config }));
    };
    api.backend.initCluster();
    token = (await create({ Name: 'ci' })).body.Token;
  });
  after(() => api.stop());

  it('need a grant, which is explained to the admin', async () => {
    assert.match((await create({ Name: 'granted' })).body.Warnings[0], /can read every image/);
    for (const spec of [{ Role: 'view' }, { Stack: '' }])
      assert.equal((await create({ Name: 'wrong', ...spec })).status, 400);
    const Authorization = `Bearer ${(await create({ Name: 'plain', AllowsBuilds: false })).body.Token}`;
    for (const path of ['/build?t=shop-web', '/session'])
      assert.match((await call(path, { Authorization })).text, /needs the role admin.*--allow-builds/);
  });

  it("reach the engine with the stack's label and cache mounts, and only with checked parameters", async () => {
    await expectStatus(200, '/build?t=shop-web&version=2&remote=client-session&cgroupparent=&target=a;b=c');
    const { url } = engine.requests.findLast(({ method }) => method === 'POST')!;
    assert.doesNotMatch(url, /;|cgroupparent/);
    assert.match(decodeURIComponent(url), /"shoal.build":"shop".*"BUILDKIT_CACHE_MOUNT_NS":"shop"/);
    for (const query of [
      'networkmode=host',
      'networkmode=none&networkmode=bank_default',
      'cgroupparent=system',
      'outputs=[{}]',
      'remote=git@example.test:code',
      'future=1',
      'labels={"shoal.build":"bank"}',
    ])
      await expectStatus(403, `/build?t=shop-web&${encodeURI(query)}`);
    await expectStatus(403, '/build?t=shop-web', { 'Content-Type': 'application/x-www-form-urlencoded' });
    await expectStatus(403, '/build?t=nginx', { Connection: 'Upgrade', Upgrade: 'tcp' });
  });

  it("get no engine's copy of the files that another stack has sent", async () => {
    const header = 'x-docker-expose-session-sharedkey';
    await expectStatus(200, '/session', { [header]: 'guessed' });
    assert.equal(engine.requests.at(-1)!.headers[header], 'shop guessed');
  });

  it('take no image name that others may use', async () => {
    await create({ Name: 'eu', Stack: 'shop-eu' });
    await api.call(
      'POST',
      '/services/create',
      smallSpec('a', { TaskTemplate: { ContainerSpec: { Image: 'shop-used' } } }),
    );
    for (const name of ['shop-web:2', 'docker.io/acme/site:2']) await expectStatus(200, `/build?t=${name}`);
    const refused = 'nginx bank-web shop-eu-web shop-used shop-loaded shop-x/web shop-web,nginx acme/site:pulled';
    for (const name of refused.split(' ')) await expectStatus(403, `/build?t=shop-web&t=${name}`);
    await expectStatus(403, `/images/${images[0]!.Id}/tag?repo=nginx&tag=1`);
  });

  it('get no further tag in a repository that the stack shares with others', async () => {
    const TaskTemplate = { ContainerSpec: { Image: 'acme/apps:bank' } };
    await api.call('POST', '/services/create', smallSpec('b', { TaskTemplate }));
    await expectStatus(200, '/build?t=postgres:shop&t=acme/apps:shop');
    await expectStatus(200, `/images/${images[4]!.Id}/tag?repo=postgres&tag=shoal-444444444444`);
    for (const name of ['postgres:17', 'acme/apps:bank']) await expectStatus(403, `/build?t=${name}`);
  });

  it("open nothing of the engine but the stack's own images", async () => {
    for (const [at, { Id }] of images.slice(0, 4).entries()) {
      await expectStatus(at === 0 ? 200 : 404, `/images/${Id}/json`, {}, 'GET');
      await expectStatus(at === 0 ? 200 : 404, `/images/${Id}/tag?repo=shop-web&tag=1`);
    }
    for (const path of ['/grpc', '/build/prune', '/images/load', '/images/shop-web/push'])
      await expectStatus(403, path);
    await expectStatus(403, '/images/json', {}, 'GET');
  });
});
