import assert from 'node:assert/strict';
import { cli } from '../../helpers/cli.js';
import { ErrorResponse, startFakeDaemon } from '../../helpers/fake-daemon.js';

const digest = `sha256:${'a'.repeat(64)}`;
const inContainerd = { RepoDigests: [`web@${digest}`], Descriptor: { digest } };

/** What the node's engine says of the image, whether a registry is asked for it, and whether the user hears that none answered. */
const images: readonly [what: string, image: unknown, isAsked: boolean, isTold: boolean][] = [
  ['that is not there', new ErrorResponse(404, 'No such image'), true, true],
  ['from a registry', { RepoDigests: [`web@${digest}`] }, true, true],
  ['that was built there', { RepoDigests: [] }, false, false],
  ['that was built there, in containerd', { ...inContainerd, Identity: { Build: [{ Ref: 'x' }] } }, false, false],
  ['that was loaded there, in containerd', { ...inContainerd, Identity: {} }, false, false],
  ['from a registry, in containerd', { ...inContainerd, Identity: { Pull: [{ Repository: 'web' }] } }, true, true],
  ['in containerd, of an engine that does not say where it came from', inContainerd, true, false],
];

describe('the image of a new service', () => {
  for (const [what, image, isAsked, isTold] of images) {
    it(`${what} ${isAsked ? 'is' : 'is not'} looked up in its registry, ${isTold ? 'with' : 'without'} a warning when there is no response`, async () => {
      const daemon = await startFakeDaemon({
        'GET /images/web:latest/json': image,
        'POST /services/create': { ID: 'id1' },
      });
      const { code, err } = await cli(daemon, ['service', 'create', '-d', 'web']);
      await daemon.close();
      assert.equal(code, 0, err);
      assert.equal(
        daemon.requests.some(({ path }) => path.startsWith('/distribution/')),
        isAsked,
      );
      assert.equal(/could not be accessed on a registry/.test(err), isTold, err);
    });
  }
});
