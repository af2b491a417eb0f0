/** What a caller of the API may do, each role all that the one before may: read, change what runs in the cluster, administer it. */
export const accessRoles = ['view', 'operate', 'admin'] as const;
export type AccessRole = (typeof accessRoles)[number];

/** Whether a caller with the role may do what needs `required`. */
export function hasRole(role: AccessRole, required: AccessRole): boolean {
  return accessRoles.indexOf(role) >= accessRoles.indexOf(required);
}

/** Whether the pattern, in which `*` stands for any text and `?` for one character, is that of the stack. No stack ('') has one. */
export function matchesStack(pattern: string, stack: string): boolean {
  const parts = [...pattern].map((one) => (one === '*' ? '.*' : one === '?' ? '.' : one.replace(/\W/, '\\$&')));
  return stack !== '' && new RegExp(`^${parts.join('')}$`).test(stack);
}
