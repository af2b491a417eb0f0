import assert from 'node:assert/strict';
import { requestMatcherOf } from '../../../../../src/features/https/proxy/routing/matcher.js';
import { stepsOf } from '../../../../../src/features/https/proxy/routing/steps.js';
import { httpRoutesOf } from '../../../../../src/features/https/routes/http-routes.js';
import type { TraefikMemory } from '../../../../../src/features/https/traefik/translate.js';
import { LabelledCluster, site, traefikService } from '../../../../helpers/https/traefik/labelled-cluster.js';
import { routedRequest } from '../../../../helpers/routed-request.js';

describe("Traefik's ipAllowList and ClientIP behind a trusted proxy", () => {
  const balancer = '10.0.0.5';
  const trusting = [`--entrypoints.web.forwardedHeaders.trustedIPs=${balancer}`];
  let cluster: LabelledCluster;
  let memory: TraefikMemory;
  afterEach(() => cluster.api.stop());

  async function create(args: string[]) {
    cluster = await new LabelledCluster().start();
    memory = new Map();
    await cluster.put(
      traefikService(args),
      site('list', '.middlewares=lan', 'middlewares.lan.ipallowlist.sourcerange=10.0.0.0/8'),
      site('rule', '.rule=Host(`rule.test`) && ClientIP(`10.0.0.0/8`)'),
    );
  }
  const routes = () =>
    httpRoutesOf(cluster.view, memory).toSorted((a, b) => a.ServiceName.localeCompare(b.ServiceName));

  async function admitsVisitor() {
    const request = routedRequest('http://any.test/', { peerAddress: balancer });
    const [list, rule] = routes();
    return [!(await stepsOf(list!.Steps).run(request)).answer, requestMatcherOf(rule!.Match!, assert.fail)(request)];
  }

  it('check the peer', async () => {
    await create([]);
    await cluster.switchOn();
    await cluster.shoal(`swarm update --http-trusted-proxies ${balancer}`);
    assert.match(await cluster.switchOn(), /check the connection's address/);
    assert.deepEqual(await admitsVisitor(), [true, true]);
  });

  it('go on checking the client where proxies were trusted before the files are read', async () => {
    await create(trusting);
    cluster.switchOnWithoutFiles();
    await cluster.shoal(`swarm update --http-trusted-proxies ${balancer}`);
    assert.deepEqual(await admitsVisitor(), [false, false]);
    assert.match(await cluster.switchOn(), /still check the client/);
    assert.deepEqual(await admitsVisitor(), [false, false]);
  });

  it('go on checking the peer when reading the files takes trustedIPs over', async () => {
    await create(trusting);
    cluster.switchOnWithoutFiles();
    await cluster.switchOn();
    assert.deepEqual(await admitsVisitor(), [true, true]);
  });
});
