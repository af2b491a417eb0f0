import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { run } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { composeLabels } from '../../../src/model/service/compose-labels.js';
import type { Service } from '../../../src/model/types.js';
import { shoalVersion } from '../../../src/model/version.js';
import { reserveName } from '../../../src/raft/log/reserve.js';
import { eventually } from '../eventually.js';
import { api, docker, dockerOutput, formCluster, relaxedHeartbeat, startClient, useTestLab } from '../lab.js';
import { loadImage } from '../real-programs/images.js';
import { useRegistry } from '../registry.js';
import { converged, nodesOf, nodesReady } from '../service.js';
import { changeNode } from './change-node.js';
import { releases, useRelease } from './releases.js';
import {
  backupFileOf,
  backupPassphrase,
  dumpObjects,
  eventsFileOf,
  fixtureOf,
  loadStore,
  logBaseOf,
  missingKinds,
  objectsFileOf,
  type RecordedVersion,
  recordedVersions,
} from './stored-state.js';

const isState = (path: string) => basename(path) !== reserveName;

// Records the fixture of each release that has none: see test/data/stored-state/README.md. Mocha runs it, for the hooks that remove the lab.

/** The lab's client, which runs the registry and the webhook server. */
const client = '10.99.0.100';
const webhookServer = `require('http').createServer((request, response) => response.end()).listen(9000)`;

const stack = `services:
  site:
    image: ${client}:5000/site:1.0.0
    environment: { DATABASE_HOST: db }
    deploy:
      labels:
        shoal.http.host: shop.internal
        shoal.http.port: "80"
        shoal.image.follow: patch
        shoal.image.action: report
  db:
    image: shoal/web:1
    volumes: ["data:/etc"] # filled from the image
    deploy:
      labels:
        shoal.at-most-one: "true"
        shoal.at-most-one.lease: 1m
        shoal.volume.copies: "1"
        shoal.volume.backup: 0 3 * * *
        shoal.volume.backup.repository: \${REPOSITORY}
        shoal.volume.backup.password: password
        shoal.volume.backup.keep: daily=7,weekly=4
volumes:
  data: {}
`;

for (const release of recordedVersions.filter((each) => !existsSync(fixtureOf(each)))) {
  describe(`the stored state of ${release.version}`, function () {
    this.timeout(900_000);
    record(release);
  });
}

function record(release: RecordedVersion): void {
  const directory = mkdtempSync(join(tmpdir(), 'shoal-record-'));
  const file = (name: string, content: string) => {
    writeFileSync(join(directory, name), content, { mode: 0o600 });
    return join(directory, name);
  };
  /** A manager stores a report only while it has a problem. */
  const failingBackups = [
    `--backup-dir=${directory}/cluster`,
    `--backup-passphrase-file=${file('passphrase', backupPassphrase)}`,
    '--backup-command=/bin/false',
  ];
  const released = releases.find(({ version }) => version === release.version);
  const installation = released ? useRelease(released) : packageRoot();
  const lab = useTestLab(2, {
    installation,
    engineFlags: [`--insecure-registry=${client}:5000`],
    daemonFlags: release.featureLevel >= 4 ? failingBackups : [],
  });
  const registry = useRegistry(lab);
  let webhooks: ReturnType<typeof startClient> | undefined;
  after(async () => {
    await webhooks?.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  const manager = () => lab().host('1');
  const stateDirectory = () => lab().layout.host(1).stateDirectory;
  /** Runs the release's own client. */
  const shoal = (line: string, ...more: string[]) =>
    run(join(installation, 'bin/shoal'), ['-H', `unix://${manager().apiSocket}`, ...line.split(' '), ...more], {
      env: { DOCKER_CONFIG: registry.at(''), REPOSITORY: join(directory, 'restic') },
    });
  const post = async (path: string, request: object) => {
    const { status, body } = await api(manager(), 'POST', path, request);
    assert.ok(status < 300, `POST ${path}: ${JSON.stringify(body)}`);
  };
  const awaitAllKinds = (source: 'log' | 'snapshot') =>
    eventually(async () => {
      const missing = missingKinds(await loadStore(stateDirectory(), source), release);
      return missing.length === 0 ? undefined : `the ${source} has no ${missing.join(', ')}`;
    });

  /** Only a cluster that was restored from a repository has a Recovery. */
  async function formRestoredCluster(): Promise<void> {
    const repository = join(directory, 'cluster-restic');
    const password = file('backup-password', 'for-restic');
    await shoal(`swarm init ${relaxedHeartbeat}`);
    await shoal('secret create backup-password', password);
    await shoal(
      'service create -d --name notes --constraint node.hostname==node1 --mount source=notes,target=/etc --mount target=/www shoal/web:1',
    );
    await converged(manager(), 'notes', 1);
    await shoal(`swarm update --backup @daily --backup-repository ${repository} --backup-password backup-password`);
    await shoal('swarm backup');
    await shoal('swarm leave --force');
    await eventually(async () => (await docker(manager(), 'engine', 'volume', 'rm', 'notes')).stderr || undefined);
    await shoal(`swarm restore --force --repository ${repository} --password-file ${password}`);
    cpSync(join(stateDirectory(), 'raft'), logBaseOf(stateDirectory()), {
      recursive: true,
      filter: (path) => !basename(path).startsWith('wal-') && isState(path),
    });
    const token = (await shoal('swarm join-token -q worker')).trim();
    await dockerOutput(lab().host('2'), 'swarm', 'join', '--token', token, `${manager().address}:2377`);
  }

  async function useLevel2(): Promise<void> {
    await changeNode(manager(), manager(), 'update', '--label-add', 'disk=ssd');
    await shoal('network create -d overlay back');
    await shoal('network create -d overlay --ipv6 six');
    await shoal('secret create password', file('password', 'hunter2'));
    await shoal('config create site', file('site', 'worker_processes 1;\n'));
    await shoal(
      'service create -d --name web --replicas 2 -p 8080:80 --network back --secret password --config site -e A=1 -e B=2 --label shoal.lb.sticky=ip shoal/web:1',
    );
    await shoal('service create -d --name each --mode global shoal/web:1');
    await shoal('service create -d --name job --mode replicated-job shoal/web:1 true');
    await converged(manager(), 'web', 2);
  }

  async function useLevel3(): Promise<void> {
    // Fields of this level that no flag sets.
    const { Spec, Version } = (await api<Service>(manager(), 'GET', '/services/web')).body;
    const Resources = { Limits: { MemoryBytes: 64 * 2 ** 20 }, SwapBytes: 32 * 2 ** 20, MemorySwappiness: 30 };
    await post(`/services/web/update?version=${Version!.Index}`, {
      ...Spec,
      TaskTemplate: { ...Spec!.TaskTemplate, Resources },
    });
    await shoal('token create --role operate --stack shop* --expires 30d ci');
    await shoal('service create -d --name report --schedule', '0 4 * * *', 'shoal/web:1', 'true');
    await shoal('service create -d --name files --mount source=uploads,target=/etc shoal/web:1');
    await converged(manager(), 'files', 1);
    // The location of a volume is stored once its last task is gone.
    await shoal('service create -d --name former --mount source=archive,target=/etc shoal/web:1');
    await converged(manager(), 'former', 1);
    await shoal('service rm former');
  }

  async function useLevel4(): Promise<void> {
    webhooks = startClient(lab(), [process.execPath, '-e', webhookServer]);
    await shoal(`notify add pager --format webhook --url http://${client}:9000/shoal`);
    await shoal('network create -d macvlan --scope swarm --config-from office lan');
    // What `shoal upgrade --all` sends after a failure. The command itself needs packages and systemd.
    const { ID: NodeID } = (await nodesOf(manager())).find(({ ManagerStatus }) => ManagerStatus)!;
    const failure = { State: 'failed', Cause: 'no space left on device', NodeID, NodesDone: 0, Nodes: 2 };
    await post('/shoal/upgrade/runs/first', { ToVersion: shoalVersion(), ...failure });

    await registry.publish('site', '1.0.0');
    await registry.publish('site', '1.0.1', 'ENV PATCH=1');
    await shoal('stack deploy -d --with-registry-auth -c', file('stack.yaml', stack), 'shop');
    await converged(manager(), 'shop_site', 1);
    await converged(manager(), 'shop_db', 1);
    await shoal('volume move uploads');
    await shoal('volume backup shop_data');
    await shoal('service outdated');
    await shoal('notify test pager');
  }

  async function useLevel5(): Promise<void> {
    // Some settings differ from the defaults, some repeat them, and the rest stay unset.
    await shoal(
      'swarm update --connection-hold 45s --rollback-target previous --log-rotation off --volume-on-loss wait',
    );
    await shoal('swarm update --mass-silence-period 5m --http-orders-per-token 7 --task-ports closed');
    await shoal(
      'swarm update --backup-keep daily=7 --backup-check @monthly --backup-verify @weekly --volume-backup-timeout 2h',
    );
    await shoal('notify update --deployments --image-updates pager');
    await shoal(
      'service create -d --name crash --restart-max-attempts 1 --restart-delay 1s shoal/web:1 sh -c',
      'echo no database; exit 3',
    );
    await shoal(
      'service create -d --name blog --http-host blog.internal --http-compress --http-rate-limit 10/s --listen-timeout 1m shoal/web:1',
    );
    await converged(manager(), 'blog', 1);
    const changed = file('stack.yaml', stack.replace('DATABASE_HOST: db', 'DATABASE_HOST: shop_db'));
    await shoal('stack deploy --with-registry-auth -c', changed, '-m', 'Use the full name', 'shop');
    await shoal('volume backup notes');
    await shoal('volume verify --command true notes');
    await shoal('volume check');
    await shoal('exec -T notes true');
    await shoal('run -T blog true');
  }

  /** A takeover, a project with data and two versions of an upload, a new backup password, a stack from git, a stopped stack, and a mistyped mount. */
  async function useLevel6(): Promise<void> {
    const labels = [`--label=${composeLabels.project}=wiki`, `--label=${composeLabels.service}=web`];
    const { code, stderr } = await docker(
      manager(),
      'engine',
      'run',
      '-d',
      '--name=wiki-web-1',
      '--network=none',
      ...labels,
      'shoal/web:1',
    );
    assert.equal(code, 0, stderr);
    const wiki = (volumes: string) =>
      file(
        'wiki.yaml',
        `services: {web: {image: "shoal/web:1", networks: [back], volumes: [${volumes}]}}\nnetworks: {back: {external: true}}`,
      );
    await shoal('stack deploy --takeover -c', wiki(''), 'wiki');
    for (const version of ['1', '2']) {
      file('wiki.conf', version);
      await shoal('stack deploy -c', wiki('"./data:/data", "./wiki.conf:/wiki.conf:ro"'), 'wiki');
    }
    await shoal('volume rotate-password backup-password', file('new-password', 'for-restic-too'));
    // Nothing listens there, so the run is retried, and logs its attempts.
    await shoal(
      `stack deploy -d --git https://${client}:9443/blog.git --watch --env-file ${file('blog.env', 'A=1')} blog`,
    );
    await shoal('token create --role operate --stack forum --allow-builds builder');
    const forum = 'services: {web: {image: "shoal/web:1", volumes: ["posts:/posts"]}}\nvolumes: {posts: {}}';
    await shoal('stack deploy -c', file('forum.yaml', forum), 'forum');
    // Only the loss of a client that cannot accept it is stored.
    const mistyped = ['--mount-rm=/posts', '--mount-add=source=forum_posts,target=/post'];
    await dockerOutput(manager(), 'service', 'update', '--quiet', ...mistyped, 'forum_web');
    await shoal('stack stop --retry-after 30m --page', file('maintenance.html', '<p>Back soon</p>'), 'forum');
  }

  /** Saves what the release's own code reads from the stopped manager. */
  async function saveFixture(): Promise<void> {
    const load = (path: string) => import(join(installation, 'dist/src', path));
    const { Store } = await load('store/store.js');
    const history =
      release.featureLevel >= 5
        ? new (await load('manager/event-store/event-history.js')).EventHistory(Date.now)
        : undefined;
    const store = await loadStore(stateDirectory(), 'snapshot and log', new Store(undefined, undefined, history));
    for (const name of ['node.json', 'certificates', 'raft', ...(release.featureLevel >= 6 ? ['uploads'] : [])]) {
      cpSync(join(stateDirectory(), name), join(fixtureOf(release), name), { recursive: true, filter: isState });
    }
    writeFileSync(objectsFileOf(release), `${dumpObjects(store, release).join('\n')}\n`);
    if (release.featureLevel < 5) return;
    writeFileSync(
      eventsFileOf(release),
      history
        .list()
        .map((event: object) => `${JSON.stringify(event)}\n`)
        .join(''),
    );
    cpSync(logBaseOf(stateDirectory()), logBaseOf(fixtureOf(release)), { recursive: true });
    cpSync(join(directory, 'swarm.backup'), backupFileOf(release));
  }

  it('is recorded with every kind of object', async () => {
    await loadImage(lab().hosts, 'restic/restic:0.18.1');
    await (release.featureLevel >= 5 ? formRestoredCluster() : formCluster(lab(), 1));
    await nodesReady(manager(), 2);
    await useLevel2();
    if (release.featureLevel >= 3) await useLevel3();
    if (release.featureLevel >= 4) await useLevel4();
    if (release.featureLevel >= 5) await useLevel5();
    if (release.featureLevel >= 6) await useLevel6();
    await awaitAllKinds('log');
    if (release.featureLevel >= 5)
      await shoal(`swarm backup --passphrase-file ${directory}/passphrase ${directory}/swarm.backup`);
    await shoal('swarm update --snapshot-interval 20');
    await awaitAllKinds('snapshot');
    await shoal('service update -d --label-add n=6 web'); // an entry after the snapshot
    await manager().signalDaemon('SIGTERM');
    assert.deepEqual(missingKinds(await loadStore(stateDirectory(), 'snapshot and log'), release), []);
    await saveFixture();
  });
}
