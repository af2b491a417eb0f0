import assert from 'node:assert/strict';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { allowed, operatorOf, type ServiceParts, stackClient } from '../../../helpers/stack-tokens.js';

describe('simultaneous requests with the tokens of several stacks', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    await allowed(stackClient(api, '').create('networks', 'proxy', { Labels: {} }));
  });
  afterEach(() => api.stop());

  /** Applies no change before that of each client has been authorized. */
  async function racingClients(stacks: string[]) {
    const clients = await Promise.all(stacks.map((stack) => operatorOf(api, stack)));
    const { proposer } = api.backend;
    const waiting: (() => void)[] = [];
    proposer.propose = async (transaction) => {
      await new Promise<void>((resolve) => {
        if (waiting.push(resolve) >= stacks.length) for (const resume of waiting) resume();
      });
      return proposer.commit(transaction);
    };
    return clients;
  }

  const port = (PublishMode: string) => ({ ports: [{ PublishedPort: 8080, TargetPort: 80, PublishMode }] });
  const host = (name: string) => ({ labels: { 'shoal.http.host': name, 'shoal.http.port': '80' } });
  const alias = { task: { Networks: [{ Target: 'proxy', Aliases: ['ledger'] }] } };
  const rivals: Record<string, ServiceParts[]> = {
    port: [port('host'), port('ingress')],
    hostname: [host('*.example.test'), host('pay.example.test')],
    'DNS name': [alias, alias],
  };
  for (const [claim, parts] of Object.entries(rivals))
    it(`give a ${claim} to only one of them`, async () => {
      const clients = await racingClients(['shop', 'bank']);
      const responses = await Promise.all(clients.map((client, at) => client.deploy(parts[at])));
      assert.deepEqual(responses.map(({ status }) => status).sort(), [200, 403]);
      assert.equal(api.backend.view.count('Service'), 1);
    });

  it('all succeed if their claims differ', async () => {
    const clients = await racingClients([...'abcdefgh']);
    await Promise.all(clients.map((client, at) => allowed(client.create('secrets', `key${at}`))));
  });
});
