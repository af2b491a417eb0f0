import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { homedir } from 'node:os';
import { promisify } from 'node:util';
import { cli } from '../helpers/cli.js';
import { ReleasingCluster } from '../helpers/deployments/releasing-cluster.js';

/** What two clients might send in different ways. Each is a service. */
const spellings = {
  slashes: { volumes: ['/tmp/:/data/:ro', 'data:/v/', '/anonymous/'] },
  dots: { volumes: ['/srv//a/./b/../c:/x//y/.', './here/:/here', '../up:/up', '/:/host', '.:/app'] },
  home: { volumes: ['~/a/:/a', '~:/home'] },
  long: {
    volumes: [
      { type: 'bind', source: '/srv/', target: '/srv/' },
      { type: 'tmpfs', target: '/t/' },
    ],
  },
  options: { volumes: ['/a:/a:rw', '/b:/b:ro,rslave', 'data:/d:nocopy', 'bound:/bound'] },
  consistency: { volumes: ['/c:/c:cached', 'data:/d:delegated'] },
  image: { image: 'index.docker.io/library/web' },
  directory: { working_dir: '/app/' },
  aliases: { networks: { default: { aliases: ['z', 'aliases', 'a'] } } },
  networks: { networks: ['zed', 'default'] },
  ports: { ports: ['53:53/udp', '53:53', '9001-9002:81-82', '91', '90', '70:70/TCP'] },
  longPorts: {
    ports: [
      { target: 2, mode: 'host' },
      { target: 1, published: 71 },
    ],
  },
  hosts: { extra_hosts: ['b:10.0.0.2', 'a:10.0.0.3', 'a:10.0.0.1', 'c:host-gateway'] },
  variables: { environment: ['A=1', 'A.B=2', 'a=3', 'A=4', 'UNSET', 'EMPTY='] },
  capabilities: { cap_add: ['all', 'chown'], cap_drop: ['CHOWN', 'net_raw'] },
  resources: { deploy: { resources: { limits: { cpus: '0.29', memory: '1.5g' }, reservations: {} } } },
  restarts: { restart: 'unless-stopped' },
  attempts: { restart: 'on-failure:3' },
  policy: { deploy: { restart_policy: {}, update_config: {}, placement: { constraints: ['node.role == manager'] } } },
  health: { healthcheck: { interval: '1m0.5s' } },
  noHealth: { healthcheck: { test: ['NONE'] } },
  words: { command: `sh -c 'echo "a  b"' c\\ d ""` },
  secrets: { secrets: [{ source: 'key', target: '/run/secrets/key' }], configs: ['conf'] },
  signal: { stop_signal: 'term', user: '0', logging: {} },
};

describe('a file that docker and shoal deploy in turn', () => {
  const cluster = new ReleasingCluster(1);
  before(() => cluster.start());
  after(() => cluster.api.stop());

  it('keeps its tasks, however it spells paths, names and lists', async () => {
    const services = Object.fromEntries(
      Object.entries(spellings).map(([name, keys]) => [name, { image: 'web', ...keys }]),
    );
    const volumes = {
      data: {},
      bound: { driver: 'local', driver_opts: { type: 'none', o: 'bind', device: '/srv/d/' } },
    };
    const file = { file: 'compose.yml' };
    const text = JSON.stringify({
      services,
      volumes,
      networks: { zed: {} },
      secrets: { key: file },
      configs: { conf: file },
    });
    const words = [...cluster.deployment(text).split(' '), '--detach=true', '--resolve-image=never'];
    const { folder } = cluster.api;
    const env = { PATH: process.env.PATH!, HOME: homedir(), DOCKER_CONFIG: folder };
    const byDocker = () => promisify(execFile)('docker', ['-H', cluster.host, ...words], { env });
    const byShoal = async () => {
      const { code, err } = await cli(cluster, words, { folder, env });
      assert.equal(code, 0, err);
    };
    await byDocker();
    cluster.settle();
    const { index } = cluster.store;
    const { out: changes } = await cli(cluster, [...words, '--dry-run'], { folder, env });
    for (const deploy of [byShoal, byDocker]) {
      await deploy();
      cluster.settle();
      const created = [...cluster.store.list('Task')].filter(({ CreatedIndex }) => CreatedIndex > index);
      assert.deepEqual(
        created.map(({ Name }) => Name),
        [],
        changes,
      );
    }
  });
});
