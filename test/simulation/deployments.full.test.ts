import assert from 'node:assert/strict';
import type { LabelRow } from '../../src/model/labels/label-row.js';
import { isNameOf, rowsOn } from '../../src/model/labels/label-table.js';
import { driftIncidents, harmlessIncidents } from '../helpers/deployments/stack-history.js';
import { round } from './deployments.js';
import { seedRange, simulateEach } from './run-seeds.js';

describe('generated stacks of fixed seeds', function () {
  this.timeout(3_600_000);
  let seen: Set<string>;

  before(async () => {
    const dealt = await simulateEach('deployments', seedRange(1, round));
    const onceFailed = await simulateEach('deployments', [10]);
    seen = new Set([...dealt.keys(), ...onceFailed.keys()]);
  });

  it('have every shoal.* label of services', () => {
    const isStored = (row: LabelRow) => [...seen].some((name) => isNameOf(row, name));
    assert.deepEqual(
      rowsOn('service')
        .filter((row) => !isStored(row))
        .map(String),
      [],
    );
  });

  it('keep the pin of an image without a digest in its name, if the newer digest was rolled back', () =>
    simulateEach('deployments', [27147001]));

  it('announce a canary that runs beside the old task until its promotion', () =>
    simulateEach('deployments', [30337008]));

  it('add replicas beside a canary while the service whose network they still share is updated', () =>
    simulateEach('deployments', [32010421]));

  it('share a host path between a service that waits for a dependency and one that does not', () =>
    simulateEach('deployments', [35637016]));

  it('are rolled back past a change by hand to a service that the file no longer lists', () =>
    simulateEach('deployments', [38620008]));

  it('share a new volume between a sidecar and a service that ignores its location', () =>
    simulateEach('deployments', [38520128]));

  it('have replicas of a sidecar that compete for one external volume', () => simulateEach('deployments', [38630072]));

  it('have a running job that completes before it loses its namespaces', () => simulateEach('deployments', [38530223]));

  it('announce stop-first for a successor that was already waiting for a node', () =>
    simulateEach('deployments', [38620016]));

  it('meet every incident and every effect', () => {
    const expected = [
      ...Object.keys({ ...harmlessIncidents, ...driftIncidents }),
      ...['create', 'update', 'replace', 'remove'].map((action) => `${action} service`),
      ...[
        'create network',
        'update secret',
        'update config',
        'start',
        'stop',
        'wait',
        'unfinished',
        'refusal',
        'warning',
      ],
    ];
    assert.deepEqual(
      expected.filter((one) => !seen.has(one)),
      [],
    );
  });
});
