import assert from 'node:assert/strict';
import { run } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { login, userLine } from '../helpers/https/traefik/corpus.js';
import { traefikLabels } from '../helpers/https/traefik/labelled-cluster.js';
import { dockerOutput, formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { converged } from '../helpers/service.js';

const labelFlags = (...lines: string[]) =>
  Object.entries(traefikLabels(...lines)).map(([name, value]) => `--label=${name}=${value}`);

describe('a cluster that leaves the real Traefik', function () {
  this.timeout(400_000);
  const lab = useTestLab(1);
  const host = () => lab().host('1');
  const shoal = (...args: string[]) => shoalOutput(host(), ...args);
  const create = (...args: string[]) =>
    shoal('service', 'create', '-d', '--no-resolve-image', '--network=public', ...args);

  /** A redirect, a refusal without the password, and the page with it. */
  async function answersAsBefore(): Promise<string | undefined> {
    const statuses: string[] = [];
    for (const request of [
      ['http://shop.test/'],
      ['https://shop.test/'],
      ['https://shop.test/', '-H', `authorization: ${login.authorization}`],
    ]) {
      const curl = ['curl', '-sk', '--noproxy', '*', '-m', '5', '-o', '/dev/null', '-w', '%{http_code}'];
      const [program = '', ...args] = [...lab().clientPrefix(), ...curl, '--connect-to', `::${host().address}:`];
      statuses.push(await run(program, [...args, ...request]).catch(() => 'none'));
    }
    return statuses.join() === '301,401,200' ? undefined : statuses.join();
  }

  it('answers as before, with the password and the redirect that were on the service of Traefik', async () => {
    for (const image of ['traefik:v3', 'nginx:1'] as const) await loadImage([host()], image);
    await formCluster(lab(), 1);
    await shoal('network', 'create', '--driver=overlay', 'public');
    await create(
      '--name=shop',
      ...labelFlags(
        'routers.shop.rule=Host(`shop.test`)',
        'routers.shop.entrypoints=outer',
        'routers.shop.middlewares=auth',
        'services.shop.loadbalancer.server.port=80',
      ),
      'nginx:1',
    );
    await converged(host(), 'shop', 1);
    await create(
      ...[
        '--name=proxy',
        '-p=80:8000',
        '-p=443:8443',
        '--mount=type=bind,src=/var/run/docker.sock,dst=/var/run/docker.sock',
      ],
      ...labelFlags(`middlewares.auth.basicauth.users=${userLine}`, 'services.none.loadbalancer.server.port=1'),
      ...['traefik:v3', '--providers.swarm.exposedByDefault=false', '--providers.swarm.network=public'],
      ...['--entrypoints.plain.address=:8000', '--entrypoints.plain.http.redirections.entrypoint.to=:443'],
      ...['--entrypoints.outer.address=:8443', '--entrypoints.outer.http.tls', '--global.checkNewVersion=false'],
    );
    await eventually(answersAsBefore, 90_000);
    await shoal('swarm', 'update', '--http-labels=traefik');
    assert.equal(await answersAsBefore(), undefined, 'Traefik is not disturbed');
    await shoal('service', 'rm', 'proxy');
    await eventually(async () => (await dockerOutput(host(), 'ps', '-q', '--filter=name=^proxy')).trim() || undefined);
    await eventually(answersAsBefore, 60_000);
  });
});
