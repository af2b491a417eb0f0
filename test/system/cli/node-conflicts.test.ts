import assert from 'node:assert/strict';
import { outOfSequenceText } from '../../../src/model/errors.js';
import { cli } from '../../helpers/cli.js';
import { ErrorResponse, type FakeDaemon, type Recorded, startFakeDaemon } from '../../helpers/fake-daemon.js';

describe('a node that changes between the read and the write of a command', () => {
  const Spec = { Role: 'worker', Availability: 'active' };
  let daemon: FakeDaemon;
  afterEach(() => daemon.close());

  /** The command reads version 5, and then finds `change`. Only version 6 can be written. */
  async function run(command: string, change: object) {
    const node = { ID: 'n1', Version: { Index: 5 }, Spec };
    daemon = await startFakeDaemon({
      'GET /nodes/node-1': node,
      'GET /nodes/n1': { ...node, ...change },
      'POST /nodes/n1/update': ({ query }: Recorded) =>
        query.version === '6' ? {} : new ErrorResponse(500, outOfSequenceText, 'out-of-sequence'),
    });
    const { code, err } = await cli(daemon, ['node', ...command.split(' '), 'node-1']);
    return { code, err, version: daemon.requests.findLast(({ method }) => method === 'POST')?.query.version };
  }

  for (const command of ['promote', 'update --label-add zone=a', 'update --role manager --dry-run=json']) {
    it(`does not fail node ${command} if only its status changed`, async () => {
      assert.deepEqual(await run(command, { Version: { Index: 6 } }), { code: 0, err: '', version: '6' });
    });
  }

  const conflict = { code: 1, err: `Error response from daemon: ${outOfSequenceText}\n`, version: '5' };

  it("keeps another user's change of its spec", async () => {
    const change = { Version: { Index: 6 }, Spec: { ...Spec, Availability: 'drain' } };
    assert.deepEqual(await run('promote', change), conflict);
  });

  it('is given up after five conflicts', async () => {
    assert.deepEqual(await run('promote', {}), conflict);
    assert.equal(daemon.requests.filter(({ method }) => method === 'POST').length, 5);
  });
});
