import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { Caller } from '../../../../src/api/access/caller.js';
import { authorizeRequest } from '../../../../src/api/access/permissions.js';
import { routes } from '../../../../src/api/routes.js';
import { accessRoles } from '../../../../src/model/access/roles.js';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { scaled } from '../../../helpers/seeds.js';
import { expectedAccess, expectedRights } from './expected-rights.js';

const accessOf = new Map(routes.map(({ method, pattern, access }) => [`${method} ${pattern}`, access]));

const caller = (role: Caller['role'], stack = ''): Caller => ({
  kind: 'token',
  name: 'ci',
  role,
  stack,
  expires: '',
  tokenID: 'id',
});

describe('rights at the API', () => {
  it('are declared once for each route, and stay as they were released', () => {
    assert.equal(accessOf.size, routes.length);
    for (const [access, keys] of Object.entries(expectedAccess))
      for (const key of keys.split(',')) assert.equal(accessOf.get(key.trim()), access, key);
  });

  for (const { method, pattern, access } of routes) {
    const [required, isForStacks] = expectedRights[access];
    it(`of ${method} ${pattern} are those of ${required ?? 'everyone'}`, () => {
      for (const [level, role] of [undefined, ...accessRoles].entries()) {
        const request = () => authorizeRequest(caller(role), method, pattern, access);
        const isAllowed = required === undefined || level > accessRoles.indexOf(required);
        if (isAllowed) request();
        else if (role === undefined) assert.throws(request, { code: 'unauthorized' });
        else
          assert.throws(request, {
            code: 'forbidden',
            message: new RegExp(`needs the role ${required}; .* has the role ${role}`),
          });
      }
      const limited = () => authorizeRequest(caller(required, 'shop'), method, pattern, access);
      if (isForStacks) limited();
      else assert.throws(limited, { code: 'forbidden', message: /concerns the whole swarm/ });
    });
  }

  it('are those of an admin for what is no route, and goes to an engine', () => {
    assert.throws(() => authorizeRequest(caller('operate'), 'GET', '/shoal/new', undefined), { code: 'forbidden' });
    for (const path of ['/containers/json', '/containers/x/exec', '/images/create', '/networks/a/b']) {
      assert.throws(() => authorizeRequest(caller('operate'), 'GET', path, undefined), /needs the role admin/);
      authorizeRequest(caller('admin'), 'GET', path, undefined);
    }
    authorizeRequest(caller('operate', 'shop'), 'GET', '/distribution/library/nginx/json', undefined);
    assert.throws(() => authorizeRequest(caller('view'), 'GET', '/distribution/nginx/json', undefined), /operate/);
  });
});

describe('with the role view, no request', function () {
  this.timeout(60_000);
  let api: ApiFixture;
  let token: string;
  let ids: string[];
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    const created = await api.call('POST', '/shoal/tokens/create', { Name: 'viewer', Role: 'view' });
    token = created.body.Token;
    const service = await api.call('POST', '/services/create', smallSpec('web'));
    const secret = await api.call('POST', '/secrets/create', { Name: 'key', Data: 'eA==' });
    ids = [service.body.ID, secret.body.ID, created.body.ID, 'web', 'key', 'viewer', 'node1', 'nothing'];
  });
  afterEach(() => api.stop());

  it('changes the state of the cluster or of an engine', async () => {
    const engine = await api.addEngine();
    const before = api.backend.view.index;
    const calls = api.backend.calls.length;
    const request = fc.record({
      route: fc.constantFrom(
        ...routes.filter(({ pattern }) => !/^\/(events|shoal\/live)/.test(pattern)), // these have no end
        { method: 'POST', pattern: '/containers/{id}/exec' },
        { method: 'PUT', pattern: '/containers/{id}/archive' },
        { method: 'DELETE', pattern: '/images/{id}' },
      ),
      id: fc.constantFrom(...ids),
      query: fc.constantFrom('', '?version=12', '?force=1', '?dryRun=true'),
      body: fc.constantFrom({}, { Name: 'other' }, smallSpec('web'), { Role: 'manager', Availability: 'drain' }),
    });
    await fc.assert(
      fc.property(request, async ({ route, id, query, body }) => {
        const path = `${route.pattern.replace('{id}', id)}${query}`;
        const hasBody = route.method === 'POST' || route.method === 'PUT';
        await api.call(route.method, path, hasBody ? body : undefined, { Authorization: `Bearer ${token}` });
        assert.equal(api.backend.view.index, before);
      }),
      { numRuns: scaled(200) },
    );
    assert.equal(api.backend.calls.length, calls);
    assert.deepEqual(
      [...new Set(engine.requests.map(({ method }) => method))].filter((one) => one !== 'GET'),
      [],
    );
  });
});
