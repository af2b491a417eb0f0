import assert from 'node:assert/strict';
import { ShoalError } from '../../../../src/model/errors.js';
import { LogRotation } from '../../../../src/worker/container/log-rotation.js';
import type { ContainerConfig } from '../../../../src/worker/engine/container.js';

describe("a failed lookup of the engine's log settings", () => {
  const config = { HostConfig: {} } as ContainerConfig;
  function failingOnce(error: Error): LogRotation {
    let lookups = 0;
    const defaultLogConfig = async () => (++lookups === 1 ? Promise.reject(error) : { Type: 'json-file', Config: {} });
    return Object.assign(new LogRotation({ defaultLogConfig }, 'node'), { isEnabled: true });
  }

  it('is reported, lets the task run, and is repeated for the next one', async () => {
    const error = new ShoalError('internal', 'failed to remove root filesystem: device or resource busy');
    const rotation = failingOnce(error);
    const reported: unknown[] = [];
    assert.equal(await rotation.apply(config, (one) => reported.push(one)), config);
    assert.deepEqual(reported, [error]);
    assert.equal((await rotation.apply(config)).HostConfig.LogConfig?.Config['max-size'], '10m');
  });

  it('is thrown if the task has to get its image, or to wait for the engine', async () => {
    for (const error of [new ShoalError('not-found', 'No such image: app'), new ShoalError('unavailable', 'timeout')])
      await assert.rejects(failingOnce(error).apply(config), error);
  });
});
