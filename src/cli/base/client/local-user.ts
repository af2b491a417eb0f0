/** The person who runs this command, also behind sudo or doas; '' if the environment names none. */
export function localUser(env: Readonly<Record<string, string | undefined>>): string {
  const name = env.SHOAL_USER || env.SUDO_USER || env.DOAS_USER || env.USER || env.LOGNAME || env.USERNAME || '';
  return name.slice(0, 64).replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '');
}
