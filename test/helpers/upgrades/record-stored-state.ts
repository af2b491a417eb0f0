import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type protobuf from 'protobufjs';
import { run } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { reserveName } from '../../../src/raft/log/reserve.js';
import type { ObjectKind } from '../../../src/store/kinds.js';
import type { Store } from '../../../src/store/store.js';
import { eventually } from '../eventually.js';
import { docker, dockerOutput, relaxedHeartbeat, startClient, useTestLab } from '../lab.js';
import { loadImage } from '../real-programs/images.js';
import { tokenListenerFlags } from '../real-programs/remote-clients.js';
import { useRegistry } from '../registry.js';
import { converged, nodesReady } from '../service.js';
import { fieldsWithoutValue } from './field-values.js';
import { rareFieldsOf, recordOldDefaults } from './level-6.js';
import { releases, useRelease } from './releases.js';
import {
  backupFileOf,
  backupPassphrase,
  dumpObjects,
  eventsFileOf,
  fixtureOf,
  loadStore,
  logBaseOf,
  newFieldsFileOf,
  objectsFileOf,
  oldDefaultsBackupFile,
  type RecordedVersion,
  rareEntryFile,
  rareObjectsFile,
  recordedVersions,
} from './stored-state.js';
import { client, useFeatures } from './use-features.js';

const isState = (path: string) => basename(path) !== reserveName;

// Records the fixture of each release that has none: see test/data/stored-state/README.md. Mocha runs it, for the hooks that remove the lab.

const webhookServer = `require('http').createServer((request, response) => response.end()).listen(9000)`;

for (const release of recordedVersions.filter((each) => !existsSync(fixtureOf(each)))) {
  describe(`the stored state of ${release.version}`, function () {
    this.timeout(1_500_000);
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
    daemonFlags: [...failingBackups, ...tokenListenerFlags],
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
  /** Imports a module of the release. */
  const load = (path: string) => import(join(installation, 'dist/src', path));
  const allKinds = async (): Promise<ObjectKind[]> => (await load('store/kinds.js')).objectKinds;
  const awaitAllKinds = (source: Parameters<typeof loadStore>[1]) =>
    eventually(async () => {
      const store = await loadStore(stateDirectory(), source);
      const missing = (await allKinds()).filter((kind) => store.count(kind) === 0);
      return missing.length === 0 ? undefined : `the ${source} has no ${missing.join(', ')}`;
    });
  const backUp = (name: string) => shoal(`swarm backup --passphrase-file ${directory}/passphrase ${directory}/${name}`);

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
    const { Store } = await load('store/store.js');
    const history = new (await load('manager/event-store/event-history.js')).EventHistory(Date.now);
    const store = await loadStore(stateDirectory(), 'snapshot and log', new Store(undefined, undefined, history));
    for (const name of ['node.json', 'certificates', 'raft', 'uploads']) {
      cpSync(join(stateDirectory(), name), join(fixtureOf(release), name), { recursive: true, filter: isState });
    }
    writeFileSync(objectsFileOf(release), `${dumpObjects(store, release, await allKinds()).join('\n')}\n`);
    writeFileSync(
      eventsFileOf(release),
      history
        .list()
        .map((event: object) => `${JSON.stringify(event)}\n`)
        .join(''),
    );
    cpSync(logBaseOf(stateDirectory()), logBaseOf(fixtureOf(release)), { recursive: true });
    cpSync(join(directory, 'swarm.backup'), backupFileOf(release));
    writeFileSync(newFieldsFileOf(release), `${(await newFields()).join('\n')}\n`);
    if (release.featureLevel !== 6) return;
    cpSync(join(directory, 'old-defaults.backup'), oldDefaultsBackupFile);
    await saveRareFields(store);
  }

  async function newFields(): Promise<string[]> {
    const root: protobuf.Root = (await load('model/encoding/codec.js')).protobufRoot();
    const types = (root.lookup('shoal') as protobuf.Namespace).nestedArray as protobuf.Type[];
    return types.flatMap(({ name, fieldsArray = [] }) =>
      fieldsArray
        .filter(({ options }) => Number(options?.['(since)']) === release.featureLevel)
        .map((field) => `${name}.${field.name}`),
    );
  }

  /** `store`: the release's own. */
  async function saveRareFields(store: Store): Promise<void> {
    const before = new Set(dumpObjects(store, release));
    const entry = (await load('store/transaction-codec.js')).encodeTransaction(rareFieldsOf(store));
    const result = store.apply(store.index + 1, entry);
    assert.ok(result.ok, JSON.stringify(result));
    const changed = dumpObjects(store, release, await allKinds()).filter((line) => !before.has(line));
    writeFileSync(rareEntryFile, entry);
    writeFileSync(rareObjectsFile, `${changed.join('\n')}\n`);
  }

  it('is recorded with every kind of object, and a value in each new field', async () => {
    await loadImage(lab().hosts, 'restic/restic:0.18.1');
    const recording = { lab: lab(), manager: manager(), installation, registry, shoal, file };
    if (release.featureLevel === 6) await recordOldDefaults(recording, () => backUp('old-defaults.backup'));
    await formRestoredCluster();
    await nodesReady(manager(), 2);
    webhooks = startClient(lab(), [process.execPath, '-e', webhookServer]);
    await useFeatures(release.featureLevel, recording);
    await awaitAllKinds('log');
    await backUp('swarm.backup');
    await shoal('swarm update --snapshot-interval 20');
    await awaitAllKinds('snapshot');
    await shoal('service update -d --label-add n=6 web'); // an entry after the snapshot
    await manager().signalDaemon('SIGTERM');
    await awaitAllKinds('snapshot and log');
    await saveFixture();
    assert.deepEqual(await fieldsWithoutValue(release), []);
  });
}
