import assert from 'node:assert/strict';
import { chooseImage, type NamedImage } from '../../../../src/manager/images/choose-image.js';
import type { ImagePin } from '../../../../src/model/types.js';

const image = (nodeID: string, key: string, namedAt_ms: number, more: Partial<NamedImage> = {}): NamedImage => ({
  nodeID,
  key,
  platform: 'linux/amd64',
  origin: 'local',
  digest: '',
  namedAt_ms,
  isCopy: false,
  ...more,
});
const arm = { platform: 'linux/arm64' };
const pulled = { origin: 'pulled', digest: 'pulled' } as const;

/** `registry`: the digests that it has, that of the name first. */
function choose(found: NamedImage[], registry: string[] = [], previous: ImagePin | null = null, now_ms = 100) {
  const askRegistry = async (digest?: string) =>
    registry.find((one) => one === (digest ?? one)) ?? ({ kind: 'missing', message: '' } as const);
  return chooseImage({ found, previous, askRegistry, now_ms });
}
const shown = (pin: ImagePin | null) =>
  pin && (pin.Digest || pin.Images.map(({ Key, IsOutdated }) => (IsOutdated ? `(${Key})` : Key)).join());

describe('the image that a name stands for', () => {
  const unknown = (digest: string) => ({ origin: 'unknown', digest }) as const;
  const cases: [what: string, found: NamedImage[], registry: string[], chosen: string | null][] = [
    ['is the one that got the name last', [image('a', 'old', 1), image('b', 'new', 2)], ['r'], 'new'],
    [
      'is a local one, although another node pulled later',
      [image('a', 'own', 1), image('b', 'k', 2, pulled)],
      ['r'],
      'own',
    ],
    [
      'is the registry’s once the last build is pushed',
      [image('a', 'old', 1), image('b', 'new', 2, { origin: 'pushed' })],
      ['r'],
      'r',
    ],
    [
      'is a build after the one that was pushed',
      [image('a', 'new', 3), image('b', 'old', 2, { origin: 'pushed' })],
      ['r'],
      'new',
    ],
    ['is the registry’s, not an earlier pull', [image('a', 'k', 1, pulled)], ['r'], 'r'],
    [
      'is the last pull while the registry does not answer',
      [image('a', 'k', 1, { ...pulled, digest: 'older' }), image('b', 'l', 2, pulled)],
      [],
      'pulled',
    ],
    [
      'is no copy that the cluster brought later',
      [image('a', 'own', 1), image('b', 'copy', 2, { isCopy: true })],
      [],
      'own',
    ],
    ['is a copy if nothing else is left', [image('b', 'copy', 2, { isCopy: true })], ['r'], 'copy'],
    ['is one of unknown origin that the registry does not know', [image('a', 'own', 1, unknown('d'))], ['r'], 'own'],
    ['is the registry’s if that knows the one of unknown origin', [image('a', 'k', 1, unknown('d'))], ['r', 'd'], 'r'],
    ['is one of unknown origin without a registry', [image('a', 'own', 1, unknown('d'))], [], 'own'],
    [
      'is one of unknown origin after a local one',
      [image('a', 'old', 1), image('b', 'new', 2, unknown('d'))],
      [],
      'new',
    ],
    ['is one for each platform', [image('a', 'x86', 1), image('b', 'arm', 2, arm)], [], 'arm,x86'],
    ['is not known if nobody has it', [], [], null],
  ];
  for (const [what, found, registry, chosen] of cases)
    it(what, async () => assert.equal(shown(await choose(found, registry)), chosen));

  it('does not go back, nor to the registry, while the node that built it is down', async () => {
    const old = image('a', 'old', 1);
    const previous = await choose([old, image('b', 'new', 2)]);
    assert.equal(shown(await choose([old], ['r'], previous)), 'new');
    assert.equal(shown(await choose([], ['r'], previous)), 'new');
    assert.equal(shown(await choose([image('a', 'newer', 101)], ['r'], previous)), 'newer');
    assert.equal(shown(await choose([image('a', 'k', 101, pulled)], ['r'], previous)), 'r');
  });

  it('is the registry’s again after a node’s image has stood in for it, also while that node is down', async () => {
    for (const standIn of [unknown('d'), { origin: 'pulled', isCopy: true } as const]) {
      const previous = await choose([image('a', 'old', 1, standIn)]);
      const copies = [image('b', 'old', 2, { isCopy: true })];
      assert.equal(shown(await choose(copies, [], previous)), 'old');
      assert.equal(shown(await choose(copies, ['r', 'd'], previous)), 'r');
    }
  });

  it('stays a build of unknown origin while its node is down', async () => {
    const previous = await choose([image('a', 'own', 1, unknown('d'))]);
    assert.equal(shown(await choose([], ['r'], previous)), 'own');
  });

  it('does not go back to an earlier pull when the registry fails to say whether it knows that', async () => {
    const found = [image('a', 'old', 1, unknown('d'))];
    const previous = await choose(found, ['r', 'd']);
    const askRegistry = async (digest?: string) => (digest ? ({ kind: 'failed', message: '429' } as const) : 'r2');
    assert.equal(shown(await chooseImage({ found, previous, askRegistry, now_ms: 200 })), 'r2');
  });

  it('follows its node, whatever the clock of the manager said that chose last', async () => {
    const previous = await choose([image('a', 'old', 1)], [], null, 1_000_000);
    assert.equal(shown(await choose([image('a', 'new', 2)], [], previous)), 'new');
  });

  it('stays the registry’s last answer while that does not answer, unless a node has pulled since', async () => {
    const previous = await choose([], ['r']);
    assert.equal(shown(await choose([], [], previous)), 'r');
    assert.equal(shown(await choose([image('a', 'k', 1, pulled)], [], previous)), 'r');
    assert.equal(shown(await choose([image('a', 'k', 101, pulled)], [], previous)), 'pulled');
  });

  it('is outdated on a platform that a new build has left out, until it is built or tagged there', async () => {
    const [oldArm, rebuilt] = [image('b', 'arm1', 2, arm), image('a', 'x2', 101)];
    const first = await choose([image('a', 'x1', 1), oldArm]);
    const second = await choose([rebuilt, oldArm], [], first, 200);
    assert.equal(shown(second), 'x2,(arm1)');
    assert.equal(shown(await choose([rebuilt, oldArm], [], second, 300)), 'x2,(arm1)');
    assert.equal(shown(await choose([rebuilt], [], second, 300)), 'x2,(arm1)');
    assert.equal(shown(await choose([rebuilt, image('b', 'arm2', 201, arm)], [], second, 300)), 'arm2,x2');
    assert.equal(shown(await choose([rebuilt, image('b', 'arm1', 201, arm)], [], second, 300)), 'arm1,x2');
  });
});
