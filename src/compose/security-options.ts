import type { ContainerSpec } from '../model/api-types.js';

type Privileges = NonNullable<ContainerSpec['Privileges']>;

/** Returns undefined for options that a service has no field for, such as custom profiles. */
function parseSecurityOption(option: string): Privileges | undefined {
  const [, name, value = ''] = /^([a-z-]+)(?:[:=](.*))?$/s.exec(option) ?? [];
  switch (name) {
    case 'no-new-privileges':
      if (value === '' || value === 'true') return { NoNewPrivileges: true };
      return value === 'false' ? {} : undefined;
    case 'seccomp':
      return value === 'unconfined' ? { Seccomp: { Mode: 'unconfined' } } : undefined;
    case 'apparmor':
      return value === 'unconfined' ? { AppArmor: { Mode: 'disabled' } } : undefined;
    case 'label': {
      if (value === 'disable') return { SELinuxContext: { Disable: true } };
      const [, field, of] = /^(user|role|type|level)[:=](.+)$/s.exec(value) ?? [];
      return field === undefined ? undefined : { SELinuxContext: { [field[0]!.toUpperCase() + field.slice(1)]: of } };
    }
  }
  return undefined;
}

/** Whether a service specification has a field for the option. */
export function isPrivilege(option: string): boolean {
  return parseSecurityOption(option) !== undefined;
}

/** Returns an object without options too, as Docker's client sends it. */
export function convertSecurityOptions(options: readonly string[]): Privileges {
  const merged: Privileges = {};
  for (const option of options) {
    const { SELinuxContext, ...others } = parseSecurityOption(option) ?? {};
    Object.assign(merged, others);
    if (SELinuxContext) merged.SELinuxContext = { ...merged.SELinuxContext, ...SELinuxContext };
  }
  return merged;
}
