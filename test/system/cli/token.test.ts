import assert from 'node:assert/strict';
import { cli, now_ms } from '../../helpers/cli.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';

const day_ms = 24 * 3_600_000;
const inDays = (days: number) => new Date(now_ms + days * day_ms).toISOString();

describe('shoal token', () => {
  let daemon: FakeDaemon;
  beforeEach(async () => {
    daemon = await startFakeDaemon({ 'POST /shoal/tokens/create': { ID: 'id1', Token: 'SHLTKN-1-x' } });
  });
  afterEach(() => daemon.close());

  it('create prints the token alone on standard output', async () => {
    const flags = ['--role', 'operate', '--stack', 'shop-*', '--expires', '30d', '--description', 'deploys'];
    const { code, out, err } = await cli(daemon, ['token', 'create', ...flags, 'ci']);
    assert.deepEqual([code, out, err], [0, 'SHLTKN-1-x\n', 'The access token, which is shown only now:\n']);
    assert.deepEqual(daemon.sent('POST /shoal/tokens/create'), {
      Name: 'ci',
      Role: 'operate',
      Stack: 'shop-*',
      Description: 'deploys',
      ExpiresAt: inDays(30),
    });
  });

  it('create needs a role, and a time to come', async () => {
    const { code, err } = await cli(daemon, ['token', 'create', 'ci']);
    assert.deepEqual([code, err], [1, '--role is needed: view, operate, admin\n']);
    for (const time of ['soon', '0d', '-1h']) {
      const refused = await cli(daemon, ['token', 'create', '--role', 'view', `--expires=${time}`, 'ci']);
      assert.equal(refused.code, 125, time);
    }
    assert.deepEqual(daemon.requests, []);
  });

  it('ls tells when each expires', async () => {
    const token = (Name: string, ExpiresAt?: string) => ({
      ID: Name,
      CreatedAt: inDays(-1),
      Spec: { Name, Role: 'view', ExpiresAt },
    });
    daemon.routes['GET /shoal/tokens'] = [token('b', inDays(21)), token('a'), token('c', inDays(-3))];
    const { out } = await cli(daemon, ['token', 'ls', '--format', '{{.Name}}: {{.Expires}}, {{.CreatedAt}}']);
    assert.equal(out, 'a: Never, 24 hours ago\nb: In 3 weeks, 24 hours ago\nc: Expired 3 days ago, 24 hours ago\n');
  });

  it('inspect and rm take names and ids', async () => {
    daemon.routes['GET /shoal/tokens/ci'] = { ID: 'id1', Spec: { Name: 'ci', Role: 'view' } };
    daemon.routes['DELETE /shoal/tokens/ci'] = undefined;
    const inspected = await cli(daemon, ['token', 'inspect', '-f', '{{.Spec.Role}} {{.Spec.Stack}}', 'ci']);
    assert.equal(inspected.out, 'view \n');
    const { code, out } = await cli(daemon, ['token', 'rm', 'ci', 'none']);
    assert.deepEqual([code, out], [1, 'ci\n']);
  });
});
