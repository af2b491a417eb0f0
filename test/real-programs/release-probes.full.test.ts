import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dockerOutput, formCluster, shoalOutput } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

/** Like Django with ALLOWED_HOSTS and SECURE_SSL_REDIRECT. */
const site = ({ host = 'shop.test', scheme = '$http_x_forwarded_proto', status = 200 }) => `
  echo 'server { listen 80 default_server; return 400; }
    server { listen 80; server_name ${host}; if (${scheme} != https) { return 301 https://$host$uri; } return ${status}; }' >/etc/nginx/conf.d/default.conf
  exec nginx -e stderr -c /etc/nginx/nginx.conf -g 'daemon off;'`;

describe('what nodes find out about the ports of real programs', function () {
  this.timeout(300_000);
  useProgram('nginx');
  const lab = useSharedLab(2);
  const manager = () => lab().hosts[0]!;
  const docker = (line: string, ...more: string[]) => dockerOutput(manager(), ...line.split(' '), ...more);
  let directory: string;

  before(async () => {
    directory = mkdtempSync(`${tmpdir()}/shoal-probes-`);
    await Promise.all([formCluster(lab(), 1), loadImage(lab().hosts, 'nginx:1')]);
    await nodesReady(manager(), 2);
  });
  after(() => rmSync(directory, { recursive: true }));

  function deploy(role: string, settings: Parameters<typeof site>[0], more = {}): Promise<string> {
    const labels = {
      'shoal.http.host': 'shop.test',
      'shoal.http.port': '80',
      'shoal.http.certificate': 'private',
      ...more,
    };
    const command = ['sh', '-c', site(settings).replaceAll('$', () => '$$')];
    const web = { image: 'nginx:1', command, deploy: { labels, placement: { constraints: [`node.role==${role}`] } } };
    writeFileSync(`${directory}/compose.yml`, JSON.stringify({ services: { web } }));
    return shoalOutput(manager(), ...`stack deploy --resolve-image never -c ${directory}/compose.yml shop`.split(' '));
  }

  it('rolls back an nginx that refuses or endlessly redirects its visitors, but not one that asks for a login', async () => {
    await deploy('manager', {}, { 'shoal.health-http': '/up' });
    await assert.rejects(
      deploy('worker', { host: 'other.test' }),
      /GET https:\/\/shop.test\/ with status 400 \(previous version: status 200\)/,
    );
    await assert.rejects(deploy('worker', { scheme: '$scheme' }), /a redirect to the same URL/);
    await deploy('worker', { status: 401 });
  });

  it("lets Docker's client drop a port that only its own container has used, but not one with a client", async () => {
    await docker('network create -d overlay --attachable net');
    const flags =
      '--no-resolve-image --network net -l shoal.listen.timeout=15s --constraint node.role==manager --stop-grace-period 1s';
    await Promise.all(['idle', 'used'].map((name) => docker(`service create --name ${name} ${flags} shoal/web:1`)));
    await docker(`exec ${(await docker('ps -q -f name=idle')).trim()} wget -qO- 127.0.0.1`);
    await docker('run --rm --network net shoal/web:1 wget -qO- used');
    const update = (name: string) => docker(`service update ${name} --args`, 'sleep 3600');
    await Promise.all([update('idle'), assert.rejects(update('used'), /earlier tasks listened on port 80/)]);
  });
});
