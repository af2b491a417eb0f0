import assert from 'node:assert/strict';
import { eventually } from '../helpers/eventually.js';
import { docker, shoal } from '../helpers/lab.js';
import { useReleasedSites } from '../helpers/real-programs/released-sites.js';
import { servers } from '../helpers/real-programs/served-programs.js';

/** 40 s of them: more than twice as long as the watch takes for a verdict. */
const failedRequests = 800;

describe('a release of Django with PostgreSQL outside the cluster', function () {
  this.timeout(600_000);
  const { django, lab } = useReleasedSites(['django']);
  const atEngine = async (...args: string[]) => {
    const { code, stderr } = await docker(lab().hosts[0]!, 'engine', ...args);
    return code === 0 ? undefined : `docker ${args[0]}: ${stderr}`;
  };

  before(async () => {
    const { image, script } = servers.postgres;
    assert.ifError(await atEngine('run', '-d', '--name=managed', '--network=host', image, 'sh', '-c', script));
    await eventually(() => atEngine('exec', 'managed', 'pg_isready', '-h', '127.0.0.1'), 60_000);
    // Django's default: a connection for each request.
    django.environment = { DATABASE_HOST: lab().hosts[0]!.address, CONN_MAX_AGE: '0' };
    await django.succeed('good');
  });

  it('is rolled back if it fails requests while the database is up', async () => {
    const good = django.release;
    await django.serves(good, 100);
    await django.succeed('half');
    await django.serves(good, 100);
    assert.match((await shoal(lab().hosts[0]!, 'status')).stdout, /high error rate/);
  });

  it('stays through an outage of the database', async () => {
    await django.succeed('good');
    assert.ifError(await atEngine('stop', 'managed'));
    await eventually(async () => (django.failures.length < failedRequests ? 'too few failures' : undefined), 150_000);
    assert.ifError(await atEngine('start', 'managed'));
    await django.serves(django.release, 100);
    // The comparison with the previous version may still be under way.
    const inspect = () => django.shoal('service inspect --pretty django_web');
    await eventually(async () => /being watched/.test(await inspect()), 'the release is watched again', 150_000);
    await django.serves(django.release);
  });
});
