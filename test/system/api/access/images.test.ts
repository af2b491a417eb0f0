import assert from 'node:assert/strict';
import type { NamedImage } from '../../../../src/manager/images/choose-image.js';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { cli } from '../../../helpers/cli.js';
import { localNodeID } from '../../../helpers/memory-backend.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';
import { allowed, forbidden, operatorOf, type StackClient, stackClient } from '../../../helpers/stack-tokens.js';
import { tokenClient } from '../../../helpers/token-client.js';

describe("the images of a stack's access token", () => {
  const digest = `sha256:${'a'.repeat(64)}`;
  const auth = btoa('{"username":"ci","password":"hunter2"}');
  const refusal = /was not built for them/;
  let api: ApiFixture;
  let shop: StackClient;
  let onNode: Record<string, Partial<NamedImage>>;
  let isRegistryUp: boolean;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    [onNode, isRegistryUp] = [{}, true];
    const usual = {
      nodeID: localNodeID,
      key: digest.replace(':a', ':b'),
      platform: 'linux/amd64',
      digest: '',
      namedAt_ms: 1,
      isCopy: false,
    };
    api.backend.images = {
      lookUp: async (name) => ({
        found: onNode[name] ? [{ ...usual, origin: 'local', ...onNode[name] }] : [],
        silent: [],
      }),
      keep: async () => {},
    };
    (await api.addEngine()).handle = ({ url = '', headers }, response) => {
      if (!url.includes('/distribution/')) response.end('[]');
      else if (!isRegistryUp) response.writeHead(500).end('{"message":"dial tcp: timeout"}');
      else if (/typo|cccc/.test(url)) response.writeHead(404).end('{"message":"manifest unknown"}');
      else if (url.includes('public') || headers['x-registry-auth'] === auth)
        response.end(JSON.stringify({ Descriptor: { digest } }));
      else response.writeHead(401).end('{"message":"denied"}');
    };
    shop = await operatorOf(api, 'shop');
    await allowed(stackClient(api, 'bank').deploy({ container: { Image: 'corp/bank:1' }, auth }));
  });
  afterEach(() => api.stop());

  const image = (Image: string) => ({ container: { Image } });

  it('are its own builds, public images, and those that an admin has loaded', async () => {
    onNode = {
      'app:1': { builtFor: 'shop' },
      'public:1': { origin: 'pulled', digest },
      'base:1': {},
      'base:2': { origin: 'unknown', digest },
    };
    for (const name of [...Object.keys(onNode), 'public:2']) await allowed(shop.deploy(image(name)));
  });

  it("are no builds of another stack, by name, ID or digest, before the build or after the stack's removal", async () => {
    await allowed(api.call('DELETE', '/services/bank_web'));
    onNode = {
      'public:1': { builtFor: 'bank' },
      'bank-old:1': {},
      [`public@${digest}`]: {},
      'app:shoal-aaaaaaaaaaaa': { isCopy: true },
    };
    for (const name of [...Object.keys(onNode), 'docker.io/library/public:1', 'bank-next', 'aaaaaaaaaaaa'])
      await forbidden(shop.deploy(image(name)), refusal);
    for (const id of [digest, digest.slice(0, 12)]) await forbidden(shop.deploy(image(id)), /not by its ID/);
  });

  it('need not exist yet in the dry run of a deployment', async () => {
    const Spec = smallSpec('shop_web', { Labels: stackLabels('shop') });
    await allowed(shop.call('POST', '/shoal/stacks/shop/deploy?dryRun=true', { Services: [{ Spec }] }));
  });

  it("do not follow a registry's name to a build of another stack", async () => {
    await allowed(shop.deploy(image('public:1')));
    onNode = { 'public:1': { builtFor: 'bank' } };
    await forbidden(shop.update({}, '&resolveImage=true'), refusal);
    await allowed(shop.update({ Mode: { Replicated: { Replicas: 2 } } }));
  });

  it('need credentials if they are private, although a node has them', async () => {
    const names = ['corp/bank:1', `corp/bank@${digest}`];
    for (isRegistryUp of [false, true])
      for (const origin of ['pulled', 'pushed', 'unknown'] as const)
        for (const name of names) {
          onNode[name] = { origin, digest };
          await forbidden(shop.deploy({ ...image(name), labels: { 'shoal.pull-policy': 'never' } }), refusal);
        }
    for (const name of names) await allowed(shop.deploy({ ...image(name), auth }));
  });

  it("are pulled with an admin's credentials only from the same repository, also for a one-off task", async () => {
    await allowed(stackClient(api, 'shop').deploy({ ...image('corp/shop:1'), auth }));
    await allowed(shop.deploy(image('corp/shop:2')));
    await forbidden(shop.deploy(image('corp/bank:1')), refusal);
    const { Token } = await allowed(
      api.call('POST', '/shoal/tokens/create', { Name: 'run', Role: 'operate', Stack: 'shop' }),
    );
    const client = await tokenClient(api, Token);
    assert.match((await cli(client, ['run', '--image', 'corp/bank:1', 'shop_web', 'id'], client)).err, refusal);
    isRegistryUp = false;
    await allowed(shop.deploy(image('corp/shop:3')));
  });

  it('include one that an admin has deployed, also for a rollback', async () => {
    onNode = { 'bank-web:1': { builtFor: 'bank' } };
    await allowed(stackClient(api, 'shop').deploy(image('bank-web:1')));
    await allowed(shop.deploy(image('bank-web:1'), { ResolveImages: true }));
    await allowed(shop.deploy(image('public:1')));
    await allowed(shop.update({}, '&rollback=previous'));
  });

  it('include a tag of its own repository that is not pushed yet, but no ID in place of a digest, even in an outage', async () => {
    await allowed(shop.deploy(image('public:1')));
    await allowed(shop.deploy(image('public:typo')));
    await forbidden(shop.deploy(image('other:typo')), refusal);
    const name = `public@sha256:${'c'.repeat(64)}`;
    for (isRegistryUp of [true, false])
      for (onNode of [{}, { [name]: { origin: 'pulled' as const, digest } }])
        await forbidden(shop.deploy(image(name)), refusal);
  });

  it('include a build that another stack has pushed, given credentials', async () => {
    const images = api.backend.manager()!.images!;
    const { lookUp } = images;
    images.lookUp = async (name) => {
      const [built] = (await lookUp(name)).found;
      return { found: [built!, { ...built!, origin: 'local', digest: '', isCopy: true }], silent: [] };
    };
    const built = { builtFor: 'staging', digest };
    onNode = { 'corp/a:1': { ...built, origin: 'pushed' }, 'corp/b:1': built, [`corp/c@${digest}`]: built };
    for (const name of Object.keys(onNode)) {
      await forbidden(shop.deploy(image(name)), refusal);
      await allowed(shop.deploy({ ...image(name), auth }));
    }
  });
});
