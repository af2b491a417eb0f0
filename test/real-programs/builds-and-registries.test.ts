import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import * as grpc from '@grpc/grpc-js';
import Docker from 'dockerode';
import type { Host } from '../../src/lab/hosts/host.js';
import { run, tryRun } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, formCluster } from '../helpers/lab.js';
import { startRegistry } from '../helpers/registry.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

const registry = '10.99.0.100:5000';
/** The same images on the manager itself: BuildKit of Engine 20.10 speaks plain HTTP only there. */
const localRegistry = '127.0.0.1:5000';
const shoal = join(packageRoot(), 'bin', 'shoal');
/** Passwords of three lengths, so that the header of a login has each padding, with their hashes (`htpasswd -nbB`). */
const users = [
  { name: 'a', password: 'canary', hash: '$2y$05$.5MQ1acZ4hb9VHhrUdct.uVdc4SjYwDWJiqbd46JVtkA3W2Eu1PzW' },
  { name: 'b', password: 'canary1', hash: '$2y$05$.5MQ1acZ4hb9VHhrUdct.uEdylRW1TFqYmaqkk.MvrITmN1mD8Mtq' },
  { name: 'c', password: 'canary12', hash: '$2y$05$.5MQ1acZ4hb9VHhrUdct.uLczFPN9BrmkVtZoeb1sKwhG8uGu7uGm' },
] as const;

/**
 * Makes the sessions that dockerode opens in `build` answer BuildKit's health checks. Dockerode's own do not, so an engine closes them at a check,
 * whether or not Shoal is between the two: Engine 20.10 after one second, which a build on a busy machine needs to get to its login.
 */
async function withHealthySessions<T>(build: () => Promise<T>): Promise<T> {
  const { createConnectionInjector } = grpc.Server.prototype;
  const serving = Buffer.from([0x08, 0x01]); // field 1, `status`: SERVING
  const check: grpc.handleUnaryCall<Buffer, Buffer> = (_call, answer) => answer(null, serving);
  const raw = (message: Buffer) => message;
  grpc.Server.prototype.createConnectionInjector = function (credentials) {
    this.register('/grpc.health.v1.Health/Check', check, raw, raw, 'unary');
    return createConnectionInjector.call(this, credentials);
  };
  return build().finally(() => Object.assign(grpc.Server.prototype, { createConnectionInjector }));
}

// Also runs on every version of the engine (test/runner/shards.ts), so it starts few containers.
describe('builds, and a registry that wants a login (Debian’s docker-registry)', () => {
  // First, so that it runs while the hosts exist.
  after(async () => {
    await server?.stop();
    await manager().exec(['sh', '-c', `kill $(cat ${folder}/pid)`]);
    rmSync(folder, { recursive: true, force: true });
  });
  const lab = useSharedLab(2);
  const manager = () => lab().hosts[0] as Host;
  const folder = mkdtempSync(join(tmpdir(), 'shoal-builds-'));
  let server: { stop(): Promise<string> } | undefined;
  const envOf = (user: string) => {
    const host = `unix://${manager().apiSocket}`;
    return { DOCKER_CONFIG: join(folder, user), DOCKER_HOST: host, SHOAL_HOST: host };
  };
  const as = (user: string, client: string, ...args: string[]) => run(client, args, { env: envOf(user) });
  /** Leaves the image in the registry only. */
  const publish = async (name: string, to = registry) => {
    const image = `${to}/${name}:1`;
    await as('a', 'docker', 'tag', 'shoal/web:1', image);
    await as('a', 'docker', 'push', '-q', image);
    await as('a', 'docker', 'rmi', image);
    return image;
  };

  before(async () => {
    writeFileSync(join(folder, 'htpasswd'), users.map(({ name, hash }) => `${name}:${hash}\n`).join(''));
    server = startRegistry(lab(), folder, registry);
    const serve = `echo $$ >${folder}/pid; REGISTRY_HTTP_ADDR=${localRegistry} exec docker-registry serve ${folder}/registry.yml`;
    void manager().exec(['sh', '-c', serve]);
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    for (const { name, password } of users) {
      for (const address of [registry, localRegistry]) {
        await eventually(async () => {
          const login = ['login', '-u', name, '--password-stdin', address];
          const { code, stderr } = await tryRun('docker', login, { env: envOf(name), input: password });
          return code === 0 ? undefined : stderr;
        });
      }
    }
  });

  it('logins of every length reach the registry from a worker, through shoal and through docker', async () => {
    const services: string[] = [];
    for (const [label, client] of Object.entries({ shoal, docker: 'docker' })) {
      for (const { name: user } of users) {
        const name = `${label}-${user}`;
        const flags = ['-d', '--with-registry-auth', '--constraint', 'node.role==worker', '--stop-grace-period', '0s'];
        // Each has a repository of its own, so that no pull serves for another.
        await as(user, client, 'service', 'create', ...flags, '--name', name, await publish(name));
        services.push(name);
      }
    }
    for (const name of services) {
      const [task] = await converged(manager(), name, 1);
      assert.match(task!.Spec.ContainerSpec.Image, new RegExp(`/${name}:1@sha256:`));
    }
    await dockerOutput(manager(), 'service', 'rm', ...services);
  });

  it('a stack is built from an image of the registry, runs on a node that did not build it, and is built again only for a new base', async () => {
    const builder = 'built';
    const project = join(folder, builder);
    mkdirSync(project);
    writeFileSync(join(project, 'Dockerfile'), `FROM ${await publish(builder, localRegistry)}\nCOPY builder /\n`);
    writeFileSync(join(project, 'builder'), builder);
    const web = {
      build: '.',
      stop_grace_period: '0s',
      deploy: { placement: { constraints: ['node.role==worker'] } },
    };
    writeFileSync(join(project, 'compose.yml'), JSON.stringify({ services: { web } }));
    const deploy = ['stack', 'deploy', '-d', '-c', join(project, 'compose.yml'), builder];
    const deployStack = () => run(shoal, deploy, { env: { ...envOf('b'), XDG_CACHE_HOME: folder } });
    await deployStack();
    await converged(manager(), `${builder}_web`, 1);
    const [task] = await runningOf(manager(), `${builder}_web`);
    assert.equal(await dockerOutput(manager(), 'exec', `${builder}_web.1.${task!.ID}`, 'cat', '/builder'), builder);
    assert.match(await deployStack(), /^Image built-web:latest is up to date$/m);
    await as('a', 'docker', 'tag', 'built-web', `${localRegistry}/built:1`);
    for (const command of ['push', 'rmi']) await as('a', 'docker', command, `${localRegistry}/built:1`);
    assert.match(await deployStack(), /^Building image built-web:latest$/m);
  });

  it('dockerode builds with BuildKit through the daemon, and its session answers for the login', async () => {
    const context = join(folder, 'dockerode');
    mkdirSync(context);
    writeFileSync(
      join(context, 'Dockerfile'),
      `FROM ${await publish('dockerode', localRegistry)}\nLABEL by=dockerode\n`,
    );
    const client = new Docker({ socketPath: manager().apiSocket });
    const authconfig = { username: users[2].name, password: users[2].password, serveraddress: localRegistry };
    const options = { t: 'built:1', version: '2', authconfig } as const;
    const build = () => client.buildImage({ context, src: ['Dockerfile'] }, options);
    const output = await text(await withHealthySessions(build));
    assert.match(output, /moby\.buildkit\.trace/);
    assert.doesNotMatch(output, /errorDetail/);
    assert.equal((await client.getImage('built:1').inspect()).Config.Labels.by, 'dockerode');
  });
});
