import assert from 'node:assert/strict';
import { addressOfRepository } from '../../../../src/features/image-updates/registry/address.js';
import { RegistrySession } from '../../../../src/features/image-updates/registry/session.js';
import { verifyImage } from '../../../../src/features/isolation/verify-image.js';
import { sha256Hex } from '../../../../src/model/sha256.js';

describe("the check of an image in a team's registry", () => {
  const contents = new Map<string, string>();
  function store(content: object) {
    const digest = `sha256:${sha256Hex(JSON.stringify(content))}`;
    contents.set(digest, JSON.stringify(content));
    return { digest };
  }
  function verify(manifest: object): Promise<string> {
    contents.set('1', JSON.stringify(manifest));
    const ask = async ({ url }: { url: string }) => {
      const body = contents.get(url.split('/').at(-1)!);
      return { status: body ? 200 : 404, headers: {}, body: body ?? '' };
    };
    const [address, way] = [addressOfRepository('registry.test/app'), { ask, isInsecure: false }];
    return verifyImage(new RegistrySession({ address, way, login: undefined, memory: {}, now: () => 0 }), '1');
  }
  const config = store({ author: 'Zoë' });
  const [missing, replaced] = ['a', 'b'].map((digit) => ({ digest: `sha256:${digit.repeat(64)}` }));
  contents.set(replaced!.digest, '{}');

  it('returns the digest of a complete manifest or index', async () => {
    for (const manifest of [{ config }, { manifests: [store({ config })] }])
      assert.equal(await verify(manifest), store(manifest).digest);
  });

  it('accepts a mirror that lacks other platforms and attestations', async () => {
    const others = ['s390x', 'unknown'].map((architecture) => ({ ...missing, platform: { architecture } }));
    const index = { manifests: [store({ config }), ...others] };
    assert.equal(await verify(index), store(index).digest);
  });

  const refused: [string, object, RegExp][] = [
    ['a missing configuration', { config: missing }, /not found/],
    ['other content than the digest names', { config: replaced }, /other content/],
    ['a missing manifest of an index', { manifests: [store({ config }), missing] }, /not found/],
    ['a missing configuration below an index', { manifests: [store({ config: missing })] }, /not found/],
    ['a key in another spelling', { config: { ...config, Digeſt: missing!.digest } }, /invalid manifest/],
    ['a manifest that is also an index', { config: missing, manifests: [] }, /invalid manifest/],
    ['a path in place of a digest', { config: { digest: '../../other' } }, /invalid manifest/],
    ['an endless index', { manifests: Array(200).fill(store({ config })) }, /more than 16 manifests/],
  ];
  for (const [what, manifest, message] of refused)
    it(`refuses ${what}`, () => assert.rejects(verify(manifest), message));
});
