import assert from 'node:assert/strict';
import { settingText } from '../../../src/model/defaults/settings.js';
import { defaultOf, settingNames, settingTable } from '../../../src/model/defaults/table.js';
import {
  type DefaultsVersion,
  defaultsFields,
  defaultsVersionOf,
  parseDefaultsVersion,
} from '../../../src/model/defaults/versions.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { clusterSetting } from '../../../src/model/labels/cluster-setting.js';
import { valueProblem } from '../../../src/model/labels/label-row.js';
import { rowsOn } from '../../../src/model/labels/label-table.js';
import { taskPortsLabel } from '../../../src/model/network/task-ports-label.js';
import { fixtureOf, loadStore, recordedVersions } from '../../helpers/upgrades/stored-state.js';

const clusterOf = (version: DefaultsVersion, Labels = {}) =>
  complete('Cluster', { ...defaultsFields(version), Spec: { Labels } });

describe('the table of defaults', () => {
  it('has only values that the label of their setting accepts', () => {
    for (const name of settingNames) {
      const { label, labelValues, values } = settingTable[name];
      const row = rowsOn('cluster').find((one) => (labelValues ? one.name === label : one.setting === name));
      assert.equal(row?.name, label, name);
      if (labelValues) assert.deepEqual(Object.keys(labelValues), row!.parse.words);
      else if (row) for (const value of Object.values(values)) assert.equal(valueProblem(row, value), undefined);
    }
  });

  it('has the values that 0.3.0 and 0.4.0 were released with', () => {
    const changed = settingNames.filter((name) => defaultOf(name, '0.3') !== defaultOf(name, '0.4'));
    assert.deepEqual(
      Object.fromEntries(changed.map((name) => [name, [defaultOf(name, '0.3'), defaultOf(name, '0.4')]])),
      {
        'connection-hold': ['0s', '2m'],
        'rollback-target': ['previous', 'working'],
        'mass-silence-period': ['0s', '10m'],
        'volume-on-loss': ['start-empty', 'wait'],
        'firewall-match': ['task-port', 'published-port'],
        'http-proxy-subnet': ['off', '10.253.83.0/24'],
        'task-ports': ['open', 'closed'],
        'local-restarts': ['off', 'on'],
        'image-lookup': ['all-nodes', 'indexed'],
        'image-expiry': ['builds', 'all'],
        'log-rotation': ['off', 'on'],
        'adaptive-heartbeat': ['off', 'on'],
        'volume-missing-external': ['wait', 'fail'],
        'http-default-port': ['fixed', 'exposed'],
        'http-breaking-changes': ['allow', 'refuse'],
        'http-orders-per-token': ['0', '20'],
        'http-internal-dns': ['off', 'on'],
        'on-listen-timeout': ['continue', 'fail'],
        'volume-backup-timeout': ['0s', '12h'],
        'volume-backup-keep-within': ['0s', '48h'],
        'volume-anonymous': ['discard', 'keep'],
        'backup-check': ['off', '0 5 * * 0'],
        'outbound-proxy': ['off', 'environment'],
        'volume-prune-protection': ['off', 'on'],
        'backup-coverage-warnings': ['off', 'on'],
        'backup-follows-move': ['off', 'on'],
        'image-update-dump-check': ['off', 'on'],
        'notification-logs': ['off', 'on'],
        'canary-traffic': ['optional', 'required'],
      },
    );
  });

  it('gives way to a label, unless that is malformed', () => {
    const read = (version: DefaultsVersion, text?: string) =>
      clusterSetting(taskPortsLabel, clusterOf(version, text && { [taskPortsLabel.name]: text }));
    assert.deepEqual([read('0.3'), read('0.5', 'open'), read('0.3', 'shut')], ['open', 'open', 'open']);
    assert.deepEqual([read('0.4'), read('0.3', 'closed'), read('0.5', 'ajar')], ['closed', 'closed', 'closed']);
  });

  it('lets --volume-on-loss override all that it did in 0.4.0', () => {
    const read = (version: DefaultsVersion, text: string) =>
      (
        [
          'volume-prune-protection',
          'backup-coverage-warnings',
          'backup-follows-move',
          'image-update-dump-check',
        ] as const
      ).map((name) => settingText(name, clusterOf(version, { 'shoal.volume.on-loss': text })));
    assert.deepEqual([read('0.3', 'wait'), read('0.5', 'start-empty')], [Array(4).fill('on'), Array(4).fill('off')]);
  });

  for (const release of recordedVersions) {
    it(`has the version of a cluster that ${release.version} has stored`, async () => {
      const store = await loadStore(fixtureOf(release), 'snapshot and log');
      assert.equal(defaultsVersionOf(store.cluster()), parseDefaultsVersion(release.version));
    });
  }
});
