import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { run } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { reserveName } from '../../../src/raft/log/reserve.js';
import { eventually } from '../eventually.js';
import { docker, dockerOutput, formCluster, relaxedHeartbeat, startClient, useTestLab } from '../lab.js';
import { loadImage } from '../real-programs/images.js';
import { tokenListenerFlags } from '../real-programs/remote-clients.js';
import { useRegistry } from '../registry.js';
import { converged, nodesReady } from '../service.js';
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
import { client, useFeatures } from './use-features.js';

const isState = (path: string) => basename(path) !== reserveName;

// Records the fixture of each release that has none: see test/data/stored-state/README.md. Mocha runs it, for the hooks that remove the lab.

const webhookServer = `require('http').createServer((request, response) => response.end()).listen(9000)`;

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
    daemonFlags: [
      ...(release.featureLevel >= 4 ? failingBackups : []),
      ...(release.featureLevel >= 6 ? tokenListenerFlags : []),
    ],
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
    webhooks = startClient(lab(), [process.execPath, '-e', webhookServer]);
    await useFeatures(release.featureLevel, { lab: lab(), manager: manager(), installation, registry, shoal, file });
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
