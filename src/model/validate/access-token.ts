import { accessRoles } from '../access/roles.js';
import type { AccessTokenSpec } from '../types.js';
import { checkNoControlCharacters, checkOneOf, fail, quotedValue } from './check.js';
import { checkObjectName } from './names.js';

const descriptionLength_max = 500;

/** Throws `invalid-argument`. `now_ms`: milliseconds since 1970. */
export function validateAccessTokenSpec(spec: AccessTokenSpec, now_ms: number): void {
  checkObjectName('Spec.Name', spec.Name);
  checkOneOf('Spec.Role', spec.Role, accessRoles);
  if (spec.Stack !== '' && !/^[\w.*?-]{1,128}$/.test(spec.Stack)) {
    fail('Spec.Stack', `${quotedValue(spec.Stack)} is not a valid stack name or pattern (* and ? are wildcards)`);
  }
  if (spec.Stack !== '' && spec.Role === 'admin') {
    fail('Spec.Stack', 'the role admin always applies to the whole cluster; use the role operate or view');
  }
  if (spec.AllowsBuilds && (spec.Role !== 'operate' || spec.Stack === '')) {
    fail('Spec.AllowsBuilds', "needs the role operate and a stack; use --stack '*' for all stacks");
  }
  if (spec.ExpiresAt !== '') {
    const expires_ms = /^\d{4}-\d\d-\d\dT/.test(spec.ExpiresAt) ? Date.parse(spec.ExpiresAt) : Number.NaN;
    if (Number.isNaN(expires_ms)) fail('Spec.ExpiresAt', `${quotedValue(spec.ExpiresAt)} is not an RFC 3339 time`);
    if (expires_ms <= now_ms) fail('Spec.ExpiresAt', `${quotedValue(spec.ExpiresAt)} is in the past`);
  }
  checkNoControlCharacters('Spec.Description', spec.Description);
  if (spec.Description.length > descriptionLength_max) {
    fail('Spec.Description', `at most ${descriptionLength_max} characters`);
  }
}
