import assert from 'node:assert/strict';
import { createRepeatFilter } from '../../../src/api/logs/repeated-lines.js';
import { readLayerSizes } from '../../../src/features/disk-usage/layer-sizes.js';
import { seededRandom } from '../../../src/model/random.js';
import { LogRotation } from '../../../src/worker/container/log-rotation.js';
import type { ContainerConfig, LogConfig } from '../../../src/worker/engine/container.js';
import { type EngineDisk, totalSize } from '../../../src/worker/images/engine-disk.js';
import { expiredBuildCache } from '../../../src/worker/images/expiry/build-cache.js';
import { firstSeed, scaled } from '../../helpers/seeds.js';

describe('the bytes that a removal of images frees', () => {
  it('are those of the layers that no other image has, in any tree of layers', async () => {
    const random = seededRandom(firstSeed);
    for (let round = 0; round < scaled(100); round++) {
      // A digit is a layer of that size.
      const ids = [...new Set(Array.from({ length: 8 }, () => random.below(81).toString(3)))];
      const steps = (id: string) =>
        [...id].flatMap((digit) => [
          { instruction: ['ENV A=1', '/bin/sh -c #(nop)  CMD ["x"]', 'WORKDIR /'][random.below(3)]!, size_bytes: 0 },
          { instruction: 'RUN make', size_bytes: Number(digit) },
        ]);
      const images = ids.map((id) => ({ id, names: [id], size_bytes: totalSize(steps(id)) }));
      const onDisk = (some: typeof images) => {
        const chains = new Set(some.flatMap(({ id }) => [...id].map((_, at) => id.slice(0, at + 1))));
        return [...chains].reduce((sum, chain) => sum + Number(chain.at(-1)), 0);
      };
      const disk = { layersOf: async (id) => [...id], historyOf: async (id) => steps(id) } as EngineDisk;
      const { freedBy, isEstimate } = await readLayerSizes(disk, images, images.slice(0, 5));
      assert.deepEqual([freedBy(images.slice(0, 4)), isEstimate], [onDisk(images) - onDisk(images.slice(4)), false]);
    }
  });
});

describe('build cache', () => {
  it('expires with its build, unless a needed build or a user has it too', () => {
    const build = (at_s: number) => ({
      image: '',
      startedAt_ms: at_s * 1000,
      endedAt_ms: (at_s + 5) * 1000,
      usesBuildKit: true,
    });
    const record = (id: string, created_s: number, used_s: number, ...parents: string[]) => ({
      id,
      parents,
      size_bytes: 1,
      createdAt_ms: created_s * 1000,
      usedAt_ms: used_s * 1000,
      isInUse: id === 'in use',
    });
    const [old, needed] = [build(100), build(200)];
    const records = [
      record('of a user', 50, 102),
      record('base', 101, 101),
      record('packages', 101, 101, 'base'),
      record('old source', 102, 103, 'packages'),
      record('old binary', 103, 106, 'old source'),
      record('new source', 201, 201, 'packages'),
      record('reused', 101, 202),
      record('used by a user', 101, 150),
      record('in use', 101, 101),
    ];
    assert.deepEqual(
      expiredBuildCache(records, [old, needed], [old]).map(({ id }) => id),
      ['old binary', 'old source'],
    );
  });
});

describe('log rotation', () => {
  const plain = { Type: 'json-file', Config: {} };
  let ofEngine: LogConfig;
  let lookups: number;
  let rotation: LogRotation;
  const applied = async (LogConfig?: LogConfig) =>
    (await rotation.apply({ HostConfig: { LogConfig } } as ContainerConfig)).HostConfig.LogConfig;
  beforeEach(() => {
    [ofEngine, lookups] = [plain, 0];
    const defaultLogConfig = async () => {
      lookups++;
      return ofEngine;
    };
    rotation = new LogRotation({ defaultLogConfig }, 'node');
    rotation.isEnabled = true;
  });

  it('asks the engine once for all tasks, and leaves the setting of a service', async () => {
    for (const config of await Promise.all([applied(), applied()])) assert.equal(config?.Config['max-size'], '10m');
    assert.deepEqual([await applied(plain), lookups], [plain, 1]);
  });

  it('leaves the limit or the driver with which the engine has restarted', async () => {
    await applied();
    for (ofEngine of [
      { ...plain, Config: { 'max-size': '1g' } },
      { ...plain, Type: 'journald' },
    ]) {
      rotation.recordEngineConnection();
      assert.equal(await applied(), undefined);
    }
  });
});

describe('a followed log of Engine 20.10', () => {
  it('loses the lines that a rotation repeats, but no part of a long line, and none to a coarse or corrected clock', () => {
    const sent = ['5a\n', '6b\n', '6c\n', '5a\n', '6b\n', '6c\n', '7d', '7d', '7\n', '1e\n', '1e\n'];
    const messages = sent.map((text) => ({
      stream: 1,
      timestamp: text[0]!,
      details: '',
      line: Buffer.from(text.slice(1)),
    }));
    assert.equal(
      messages
        .filter(createRepeatFilter())
        .map(({ line }) => line)
        .join(''),
      'a\nb\nc\ndd\ne\n',
    );
  });
});
