import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, getFromClient, shoal, useTestLab } from '../helpers/lab.js';
import { converged, nodesReady, runningOf, tasksOf } from '../helpers/service.js';

// What a compose file says is compared with what its containers see.
describe('a deployed compose file', function () {
  this.timeout(170_000);
  const lab = useTestLab(3);
  const manager = () => lab().hosts[0] as Host;
  const folder = () => join(dirname(dirname(manager().apiSocket)), 'project');

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 3);
    for (const host of lab().hosts) {
      const allowed = await shoal(manager(), 'node', 'update', '--label-add', 'shoal.allow-privileged=true', host.name);
      assert.equal(allowed.code, 0, allowed.stderr);
    }
  });

  const deploy = (stack: string, content: string) => {
    mkdirSync(folder(), { recursive: true });
    const file = join(folder(), `${stack}.yml`);
    writeFileSync(file, content);
    return shoal(manager(), 'stack', 'deploy', '--resolve-image=never', '-c', file, stack);
  };
  const must = async (stack: string, content: string) => {
    const { code, stderr } = await deploy(stack, content);
    assert.equal(code, 0, stderr);
  };
  /** The only running container of a service. */
  const containerOf = async (service: string) => {
    const [task] = await runningOf(manager(), service);
    assert.ok(task, `${service} has no running task`);
    const id = task.Status.ContainerStatus?.ContainerID ?? '';
    for (const host of lab().hosts) {
      const { code, stdout } = await docker(host, 'engine', 'container', 'inspect', id);
      if (code === 0)
        return { host, id, ...(JSON.parse(stdout)[0] as { State: { StartedAt: string }; Mounts: object[] }) };
    }
    throw new Error(`no host has the container of ${service}`);
  };
  const inside = async (service: string, command: string) => {
    const { host, id } = await containerOf(service);
    const { code, stdout, stderr } = await docker(host, 'engine', 'exec', id, 'sh', '-c', command);
    assert.equal(code, 0, stderr);
    return stdout.trim().split('\n');
  };

  it('gives containers what it says', async () => {
    mkdirSync(folder(), { recursive: true });
    writeFileSync(join(folder(), 'web.env'), 'QUOTED="a b" # comment\n');
    writeFileSync(join(folder(), 'key.txt'), 'key');
    await must(
      'shop',
      `x-app: &app {image: "shoal/web:1", restart: unless-stopped}
services:
  migrate:
    image: shoal/web:1
    command: sh -c 'sleep 1; date +%s > /data/migrated'
    volumes: ["./data:/data:z"]
  web:
    <<: *app
    depends_on: {migrate: {condition: service_completed_successfully}, cache: {condition: service_healthy}}
    command: ["sh", "-c", "trap 'exit 0' TERM; date +%s > /data/started; httpd -f -p 80 -h /www & wait"]
    hostname: front
    domainname: example.org
    user: "0:1000"
    group_add: [5]
    env_file: web.env
    environment: {EMPTY: "", DOLLARS: "a$$b", TOPIC: "to/{{ .ID }}", SLOT: "{{.Task.Slot}}"}
    init: true
    cap_add: [NET_ADMIN]
    cap_drop: [MKNOD]
    devices: ["/dev/null:/dev/nothing"]
    extra_hosts: ["host.docker.internal:host-gateway", "old:192.0.2.1"]
    mem_limit: 64m
    shm_size: 1m
    sysctls: [net.ipv4.conf.all.src_valid_mark=1]
    tmpfs: ["/scratch:size=2m"]
    ulimits: {nofile: {soft: 1000, hard: 2000}}
    secrets: [{source: key, target: app.key, uid: "7", mode: 0400}]
    configs: [{source: settings, target: /etc/settings}]
    volumes: ["./data:/data:z"]
  cache:
    <<: *app
    container_name: kept
    healthcheck: {test: "wget -q -O /dev/null localhost", interval: 500ms}
secrets: {key: {file: key.txt}}
configs: {settings: {content: "on"}}
`,
    );
    const { Mounts } = await containerOf('shop_web');
    const data = Mounts.find((mount) => (mount as { Destination: string }).Destination === '/data');
    assert.equal((data as { Mode: string }).Mode, 'rw,z');
    const seen = await inside(
      'shop_web',
      `hostname -f; id -G; echo "$QUOTED|$EMPTY|$DOLLARS|$TOPIC|$SLOT"; cat /proc/1/comm; ls /dev/nothing
       grep -c 'old\\|host.docker.internal' /etc/hosts; df -m /dev/shm /scratch | awk 'NR > 1 {print $2}'
       sysctl -n net.ipv4.conf.all.src_valid_mark; awk '/open files/ {print $4; print $5}' /proc/1/limits
       stat -c '%a %u' /run/secrets/app.key; cat /run/secrets/app.key /etc/settings; echo
       [ $(cat /data/migrated) -le $(cat /data/started) ] && echo in order
       wget -q -O - http://kept; wget -q -O - http://cache | cut -d' ' -f1`,
    );
    const [cache] = await inside('shop_cache', 'hostname');
    assert.deepEqual(seen, [
      'front.example.org',
      '1000 5',
      'a b||a$b|to/{{ .ID }}|1',
      'docker-init',
      '/dev/nothing',
      '2',
      '1',
      '2',
      '1',
      '1000',
      '2000',
      '400 7',
      'keyon',
      'in order',
      `v1 ${cache}`,
      'v1',
    ]);
  });

  it('runs a service in the network of another one, also after that was updated and has failed', async () => {
    const file = (version: number) => `services:
  client:
    image: shoal/web:1
    network_mode: service:gate
    pid: service:gate
    command: ["sh", "-c", "trap 'exit 0' TERM; httpd -f -p 81 -h /www & wait"]
  gate:
    image: shoal/web:${version}
    hostname: gate
    ports: ["8088:81"]
    deploy: {restart_policy: {delay: 100ms}}
`;
    const answers = () =>
      eventually(async () => {
        const answer = await getFromClient(lab(), (lab().hosts[1] as Host).address, 8088);
        return answer === 'v1 gate' ? undefined : `the client answers ${answer}`;
      });
    const together = async () => {
      const [client, gate] = [await containerOf('vpn_client'), await containerOf('vpn_gate')];
      assert.equal(client.host.name, gate.host.name);
      assert.ok(client.State.StartedAt > gate.State.StartedAt, 'the network is there first');
      return client;
    };
    await must('vpn', file(1));
    await answers();
    const first = await together();
    await must('vpn', file(2));
    await answers();
    const second = await together();
    assert.notEqual(second.id, first.id);
    const gate = await containerOf('vpn_gate');
    const [[oldGate], [oldClient]] = [await runningOf(manager(), 'vpn_gate'), await runningOf(manager(), 'vpn_client')];
    await docker(gate.host, 'engine', 'kill', gate.id);
    await eventually(async () => {
      const [task] = await runningOf(manager(), 'vpn_gate');
      const isBack = task !== undefined && task.ID !== oldGate!.ID;
      return isBack ? undefined : 'the gate is not back';
    });
    await answers();
    // The new client answers before the manager hears that it runs.
    await converged(manager(), 'vpn_client', 1, ({ ID }) => ID !== oldClient!.ID);
    assert.equal((await together()).id, second.id);
  });

  it('lets a health check use the name of its service, and another service its anonymous volumes', async () => {
    await must(
      'media',
      `services:
  reader: {image: "shoal/web:1", volumes_from: ["storage:ro"]}
  storage:
    image: shoal/web:1
    volumes: [/kept]
    command: ["sh", "-c", "trap 'exit 0' TERM; hostname > /kept/name; httpd -f -p 80 -h /www & wait"]
    healthcheck: {test: "wget -q -O /dev/null http://storage/", interval: 500ms, timeout: 2s, retries: 60}
`,
    );
    const [name] = await inside('media_storage', 'hostname');
    assert.deepEqual(await inside('media_reader', 'cat /kept/name; touch /kept/new 2>/dev/null || echo read-only'), [
      name,
      'read-only',
    ]);
    const tasks = await tasksOf(manager(), 'media_storage');
    assert.equal(tasks.length, 1, 'the first task became healthy');
  });

  it('restarts what depends on an updated service with restart', async () => {
    const file = (version: number) => `services:
  db: {image: "shoal/web:${version}", deploy: {update_config: {monitor: 1s}}}
  web: {image: "shoal/web:1", depends_on: {db: {condition: service_started, restart: true}}}
  other: {image: "shoal/web:1", depends_on: [db]}
`;
    await must('app', file(1));
    const [web, other] = [await containerOf('app_web'), await containerOf('app_other')];
    await must('app', file(2));
    await eventually(async () => {
      const [task] = await runningOf(manager(), 'app_web');
      const isNew = task !== undefined && task.Status.ContainerStatus?.ContainerID !== web.id;
      return isNew ? undefined : 'the service was not restarted';
    });
    assert.equal((await containerOf('app_other')).id, other.id);
  });

  it('is reported when a service keeps failing of which no history is kept', async () => {
    const set = await shoal(manager(), 'swarm', 'update', '--task-history-limit', '0');
    assert.equal(set.code, 0, set.stderr);
    const service = '{image: "shoal/web:1", command: ["sh", "-c", "exit 3"], deploy: {restart_policy: {delay: 100ms}}}';
    const { code, stderr } = await deploy('bad', `services: {web: ${service}}`);
    assert.equal(code, 1, stderr);
    assert.match(stderr, /non-zero exit \(3\)|a task keeps failing/);
  });
});
