import assert from 'node:assert/strict';
import { callForImage } from '../../../../src/daemon/membership/find-image.js';
import { KnownManagers } from '../../../../src/daemon/membership/known-managers.js';
import { type ErrorCode, ShoalError } from '../../../../src/model/errors.js';

describe('the search for an image', () => {
  /** What the caller gets from managers that fail with these codes. */
  const failure = async (...codes: ErrorCode[]) => {
    const managers = new KnownManagers(
      () => ({ nodeID: 'self', advertiseAddress: 'own', managers: codes.map((Addr) => ({ NodeID: '', Addr })) }),
      () => undefined,
    );
    const call = async (code: string) => {
      throw new ShoalError(code as ErrorCode, code);
    };
    return callForImage((ask) => managers.callAny(ask), call).catch((error) => error.code);
  };

  it('fails with what matters most of what managers answered', async () => {
    assert.equal(await failure('unavailable'), 'unavailable');
    assert.equal(await failure('no-leader', 'not-a-manager'), 'no-leader');
  });
});
