import { valuesOf } from '../generated/unions.js';
import type { NodeSpec } from '../types.js';
import { checkNoControlCharacters, checkOneOf, fail, quotedValue } from './check.js';
import { validateLabels } from './labels.js';
import { checkObjectLabels } from './names.js';

/** Role and availability are both required, as in Docker. */
export function validateNodeSpec(spec: NodeSpec): void {
  checkNoControlCharacters('Spec.Name', spec.Name);
  if (spec.Name.length > 255) fail('Spec.Name', 'must be 255 characters or fewer');
  checkObjectLabels('Spec', spec.Labels);
  validateLabels('Spec', 'node', spec.Labels);
  if (!spec.Role) fail('Spec.Role', 'invalid Role: "", expected one of worker, manager');
  checkOneOf('Spec.Role', spec.Role, valuesOf.NodeRole, `invalid Role: ${quotedValue(spec.Role)}`);
  if (!spec.Availability) {
    fail('Spec.Availability', 'invalid Availability: "", expected one of active, pause, drain');
  }
  const words = `invalid Availability: ${quotedValue(spec.Availability)}`;
  checkOneOf('Spec.Availability', spec.Availability, valuesOf.NodeAvailability, words);
}
