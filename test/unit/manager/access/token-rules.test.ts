import assert from 'node:assert/strict';
import type protobuf from 'protobufjs';
import { rightsForService } from '../../../../src/manager/access/required-rights.js';
import { fieldRules, labelRules } from '../../../../src/manager/access/token-rules.js';
import { complete, type MessageName, messageType } from '../../../../src/model/encoding/codec.js';
import { labelTable } from '../../../../src/model/labels/label-table.js';
import { Store } from '../../../../src/store/store.js';

describe('the table of rules for access tokens', () => {
  it('has a rule for exactly the fields that a client can send in a service or a network', () => {
    const types = new Set([messageType('ServiceSpec'), messageType('NetworkSpec')]);
    for (const { name, fieldsArray } of types) {
      const rules: Record<string, unknown> = fieldRules[name as MessageName] ?? {};
      const fields = fieldsArray.filter(({ options }) => !options?.['(internal)']);
      assert.deepEqual({ [name]: Object.keys(rules).sort() }, { [name]: fields.map((one) => one.name).sort() });
      for (const field of fields)
        if (field.resolvedType && rules[field.name] !== 'admin') types.add(field.resolvedType as protobuf.Type);
    }
    assert.ok(types.has(messageType('VolumeOptions')));
  });

  it('has a rule for each label that users or Shoal set on services, and that users set on networks or containers', () => {
    const rows = labelTable.filter(
      ({ on, isOwn }) => on === 'service' || (!isOwn && ['network', 'container', 'volume'].includes(on)),
    );
    const names = new Set(rows.map(({ name }) => name));
    assert.deepEqual(Object.keys(labelRules).sort(), [...names, 'shoal.project.files'].sort());
    for (const { name, role } of rows)
      assert.equal([labelRules[name]].flat().includes('role'), role !== undefined, name);
  });

  it('leaves a field or a label without a rule to admins', () => {
    const spec = complete('ServiceSpec', {
      Labels: { 'shoal.notify': 'off' },
      TaskTemplate: { ContainerSpec: { Dir: '/a' } },
    });
    const privileges = () => rightsForService(new Store(), 'shop', spec).privileges;
    const setRules = (rule: string | undefined) => {
      Object.assign(fieldRules.ContainerSpec!, { Dir: rule });
      Object.assign(labelRules, { 'shoal.notify': rule });
    };
    assert.deepEqual(privileges(), []);
    setRules(undefined);
    try {
      assert.deepEqual(privileges(), ['shoal.notify=off', 'Dir=/a']);
    } finally {
      setRules('own');
    }
  });
});
