import { parseJSONValue, parseList } from '../../labels/label-values.js';

const known = ['no-new-privileges', 'seccomp', 'apparmor', 'label', 'systempaths'];

/**
 * Parses options as `docker run --security-opt` does, except that a seccomp profile is given by its content: the file would have to be on each node.
 */
export function parseSecurityOptions(text: string): string[] {
  return parseList(text).map((option) => {
    const [, name = '', value] = /^([a-z-]+)(?:[=:](.*))?$/s.exec(option) ?? [];
    if (!known.includes(name)) {
      throw new Error(`${JSON.stringify(option.slice(0, 100))} is not known; expected one of ${known.join(', ')}`);
    }
    if (name === 'no-new-privileges') return value === undefined ? name : `${name}=${value}`;
    if (!value) throw new Error(`${name} needs a value, as ${name}=VALUE`);
    if (name === 'systempaths' && value !== 'unconfined') throw new Error('systempaths can only be unconfined');
    if (name === 'seccomp' && !['unconfined', 'builtin'].includes(value)) checkProfile(value);
    return `${name}=${value}`;
  });
}

function checkProfile(profile: string): void {
  if (!profile.trimStart().startsWith('{')) {
    throw new Error('seccomp must be unconfined, builtin, or the content of a profile (JSON), not the path of a file');
  }
  parseJSONValue(profile);
}

/**
 * Whether options open more than a service's own fields can: those allow `seccomp=unconfined`, `apparmor=unconfined` and every SELinux label.
 */
export const opensSystemPaths = (options: readonly string[]) => options.includes('systempaths=unconfined');

/** Whether an option only takes rights away. */
export const isRestriction = (option: string) => /^(?:no-new-privileges|seccomp=builtin$)/.test(option);
