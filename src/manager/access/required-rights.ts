import type protobuf from 'protobufjs';
import { type MessageName, messageType } from '../../model/encoding/codec.js';
import { isFieldSet } from '../../model/encoding/field-levels.js';
import type { LabelMap } from '../../model/labels/label-row.js';
import { isNameOf, labelTable } from '../../model/labels/label-table.js';
import type { NetworkSpec, Service, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { fieldRules, labelRules, type RuleContext, type TokenRule } from './token-rules.js';

/** What the table of rules says about one specification. */
export interface RequiredRights {
  /** Descriptions of what only admins may add, each with its whole value. */
  privileges: string[];
  /** The names of the rules that apply. */
  rules: Set<string>;
}

/** `stacks`: those of the caller, as a pattern; '' for all. */
export const rightsForService = (view: View, stacks: string, service: ServiceSpec): RequiredRights =>
  applyRules('ServiceSpec', service, { view, stacks, service });

export const rightsForNetwork = (view: View, stacks: string, network: NetworkSpec): RequiredRights =>
  applyRules('NetworkSpec', network, { view, stacks, service: null });

/** Whether a token may have given the service something that the table has not checked, and no admin has changed it since. */
export function awaitsApproval({ IsAuthorized, LastChange, HasLabelsOfStackToken }: Service): boolean {
  // A manager of the previous release leaves the mark when an admin without a token changes a service that no stack's token has written.
  return IsAuthorized === false && (HasLabelsOfStackToken || LastChange?.Kind === 'token');
}

function applyRules(root: MessageName, spec: object, context: RuleContext): RequiredRights {
  const found: RequiredRights = { privileges: [], rules: new Set() };
  const apply = (name: string, value: unknown, rule: TokenRule<never> = 'admin') => {
    if (typeof rule === 'function') found.privileges.push(...rule(value as never, context, name));
    else if (rule === 'admin')
      found.privileges.push(`${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`);
    else for (const one of [rule].flat()) found.rules.add(one);
  };
  const visitLabels = (labels: LabelMap) => {
    for (const [name, text] of Object.entries(labels)) {
      if (!name.startsWith('shoal.')) continue;
      for (const row of labelTable.filter((one) => one.on === 'service' && isNameOf(one, name)))
        apply(name, text, labelRules[row.name]);
    }
  };
  const visit = (type: protobuf.Type, message: object) => {
    const rules = (fieldRules[type.name as MessageName] ?? {}) as Record<string, TokenRule<never>>;
    for (const field of type.fieldsArray) {
      const value: unknown = Reflect.get(message, field.name);
      if (field.options?.['(internal)'] || !isFieldSet(field, value)) continue;
      const rule = rules[field.name] ?? 'admin';
      apply(field.name, value, rule);
      if (rule === 'labels') visitLabels(value as LabelMap);
      if (rule === 'admin' || field.resolvedType === null) continue;
      for (const item of [value].flat()) visit(field.resolvedType as protobuf.Type, item as object);
    }
  };
  visit(messageType(root), spec);
  return found;
}
