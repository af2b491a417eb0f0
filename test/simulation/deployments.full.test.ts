import assert from 'node:assert/strict';
import type { LabelRow } from '../../src/model/labels/label-row.js';
import { isNameOf, rowsOn } from '../../src/model/labels/label-table.js';
import { driftIncidents, harmlessIncidents } from '../helpers/deployments/stack-history.js';
import { round, testDeployments } from './deployments.js';
import { seedRange } from './run-seeds.js';

/** Each has found a bug once. */
const notable = [10];

describe('generated stacks of fixed seeds', () => {
  const { storedLabels, seen } = testDeployments([...seedRange(1, round), ...notable]);

  it('have every shoal.* label of services', () => {
    const isStored = (row: LabelRow) => [...storedLabels].some((name) => isNameOf(row, name));
    assert.deepEqual(
      rowsOn('service')
        .filter((row) => !isStored(row))
        .map(String),
      [],
    );
  });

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
