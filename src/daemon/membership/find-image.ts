import { Limiter } from '../../model/async/limiter.js';
import { codeOf } from '../../model/errors.js';
import { callOnce } from '../../security/grpc-calls.js';
import type { Dialer } from '../../security/identity.js';
import type { NodeImagesOptions } from '../../worker/images/node-images.js';

/** Calls managers until one answers. */
export type CallManager = <T>(call: (address: string) => Promise<T>) => Promise<T>;

/** The leader may have to ask many nodes. */
const timeout_ms = 20_000;
/** Each is a connection; managers accept 32 of a worker. */
const concurrentSearches_max = 8;

/** What a node asks its managers about images. */
export function createImageDirectoryClient(
  callManager: CallManager,
  dialer: Dialer,
): Pick<NodeImagesOptions, 'find' | 'findUnused'> {
  const limiter = new Limiter(concurrentSearches_max);
  const options = () => ({ credentials: dialer.credentials({ role: 'manager' }), timeout_ms });
  return {
    find: (request) =>
      limiter.run(() =>
        callForImage(callManager, (manager) => callOnce('ImageDirectory', 'Find', manager, request, options())),
      ),
    findUnused(Names) {
      const call = (manager: string) => callOnce('ImageDirectory', 'FindUnused', manager, { Names }, options());
      return callManager(call);
    },
  };
}

/** Asks managers which nodes have an image. When none answers, throws `no-leader` if any gave that reason: `callManager` throws only the last error. */
export async function callForImage<T>(callManager: CallManager, call: (manager: string) => Promise<T>): Promise<T> {
  let noLeader: unknown;
  try {
    return await callManager((manager) =>
      call(manager).catch((error: unknown) => {
        if (codeOf(error) === 'no-leader') noLeader = error;
        throw error;
      }),
    );
  } catch (error) {
    throw noLeader ?? error;
  }
}
