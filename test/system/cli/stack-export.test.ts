import assert from 'node:assert/strict';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { cli } from '../../helpers/cli.js';
import type { FakeDaemon } from '../../helpers/fake-daemon.js';

const original = `
services:
  web:
    image: shop:1
    entrypoint: ["/bin/start", "--name=$\${HOSTNAME}"]
    command: ["serve"]
    environment: {MODE: "on", TIME: "1:30", PRICE: "5 $$", EMPTY: ""}
    networks: {front: {aliases: [shop]}, back: }
    ports: ["8080:80", "127.0.0.1:9000:9000/udp"]
    secrets: [{source: key, target: /run/key, mode: 0400}]
    configs: [conf]
    volumes:
      - data:/data
      - /srv/files:/files:ro
      - {type: tmpfs, target: /tmp, tmpfs: {size: 64m}}
    healthcheck: {test: "curl localhost", interval: 90s, start_period: 1500ms}
    extra_hosts: ["db.local:10.0.0.1", "six:fd00::1"]
    ulimits: {nofile: {soft: 10, hard: 20}}
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 1m30s
    shm_size: 256m
    devices: [/dev/fuse]
    depends_on: {db: {condition: service_healthy}}
    logging: {driver: json-file, options: {max-size: 10m}}
    deploy:
      replicas: 3
      labels: {team: a}
      update_config: {parallelism: 2, order: start-first, delay: 5s}
      resources: {limits: {cpus: "0.5", memory: 512m, pids: 100}, reservations: {memory: 100m}}
      restart_policy: {condition: on-failure, max_attempts: 3}
      placement: {constraints: ["node.role==worker"], preferences: [{spread: node.labels.zone}]}
  db:
    image: db:1
    deploy: {mode: global}
  nightly:
    image: job:1
    deploy: {labels: {shoal.schedule: "0 3 * * *"}}
networks: {front: {attachable: true}, back: {internal: true, ipam: {config: [{subnet: 10.77.0.0/24}]}}}
volumes: {data: {driver_opts: {type: nfs, device: ":/data", o: addr=nas}}}
secrets: {key: {file: key.txt}}
configs: {conf: {file: conf.txt}}
`;

describe('a stack as a compose file', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    await api.addEmptyEngine();
  });
  afterEach(() => api.stop());
  const run = (args: string[], text: string) => {
    const files = { '/s/compose.yml': text, '/s/key.txt': 'secret', '/s/conf.txt': 'config' };
    return cli({ host: `unix://${api.socket}` } as FakeDaemon, ['stack', ...args], { files });
  };

  it('deploys the same again', async () => {
    const deploy = ['deploy', '-c', '/s/compose.yml', '--resolve-image=never', '--detach', 'shop'];
    const first = await run(deploy, original);
    assert.equal(first.code, 0, first.err);
    const specs = async () => {
      const { body } = await api.call('GET', '/services');
      return body.map(({ Spec }: { Spec: object }) => Spec);
    };
    const before = await specs();
    const { status, text } = await api.call('GET', '/shoal/stacks/shop/compose');
    assert.equal(status, 200);
    assert.doesNotMatch(text, /com\.docker\.stack/);
    assert.equal((await run(['export', 'shop'], '')).out, text);
    const again = await run(deploy, text);
    assert.equal(again.code, 0, `${again.err}\n${text}`);
    assert.deepEqual(await specs(), before, text);
  });

  const deploy = (stack: string, text: string) =>
    run(['deploy', '-c', '/s/compose.yml', '--resolve-image=never', '--detach', stack], text);

  it('keeps its volumes under its own name, and gets others under another', async () => {
    const file = `services: {db: {image: "db:1", volumes: ["data:/a", "named:/b", "lent:/c"]}}
volumes: {data: , named: {name: orders}, lent: {external: true}}`;
    await deploy('shop', file);
    const { out } = await run(['export', 'shop'], '');
    for (const [stack, sources] of Object.entries({
      shop: ['shop_data', 'orders', 'lent'],
      staging: ['staging_data', 'staging_orders', 'lent'],
    })) {
      const { code, err } = await deploy(stack, out);
      assert.equal(code, 0, err + out);
      const { ContainerSpec, Networks } = api.backend.view.byName('Service', `${stack}_db`)!.Spec!.TaskTemplate!;
      assert.deepEqual(
        ContainerSpec!.Mounts.map(({ Source }) => Source),
        sources,
      );
      assert.equal(api.backend.view.get('Network', Networks[0]!.Target)!.Spec!.Name, `${stack}_default`);
    }
  });

  it("is refused under another name if it would write in the original's project directory", async () => {
    const Mounts = [{ Type: 'bind', Source: '/srv/shoal/shop/project/data', Target: '/data' }];
    const Labels = { 'com.docker.stack.namespace': 'shop', 'shoal.project.paths': '{"/data":"./data"}' };
    const spec = { Name: 'shop_db', Labels, TaskTemplate: { ContainerSpec: { Image: 'db:1', Mounts } } };
    assert.equal((await api.call('POST', '/services/create', spec)).status, 201);
    const { out } = await run(['export', 'shop'], '');
    assert.match(
      (await deploy('staging', out)).err,
      /project\/data has the data of the stack that this file was exported/,
    );
    const { code, err } = await deploy('shop', out);
    assert.equal(code, 0, err);
  });

  it('is not there for a stack without services', async () => {
    const { code, err } = await run(['export', 'none'], '');
    assert.deepEqual([code, err], [1, 'Error response from daemon: there is no stack none\n']);
  });
});
