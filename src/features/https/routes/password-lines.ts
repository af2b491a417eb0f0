import { decodeSecret } from '../../../model/text-files.js';

/** Each step doubles the time of a check; this one takes over a second. */
const bcryptCost_max = 14;

export type HashKind = 'bcrypt' | 'md5' | 'sha1';

/** Of a hash as htpasswd writes it. Undefined for what the proxy does not check. */
export function hashKindOf(hash: string): HashKind | undefined {
  const cost = Number(/^\$2[aby]\$(\d\d)\$[./A-Za-z\d]{53}$/.exec(hash)?.[1]);
  if (cost >= 4 && cost <= bcryptCost_max) return 'bcrypt';
  if (/^\$(?:apr1|1)\$[!-#%-~]{0,8}\$[./A-Za-z\d]{22}$/.test(hash)) return 'md5';
  return /^\{SHA\}[A-Za-z\d+/]{27}=$/.test(hash) ? 'sha1' : undefined;
}

export function splitUserLine(line: string): { user: string; hash: string } {
  const [user = '', hash = ''] = line.split(':');
  return { user, hash };
}

/** The users of a file of htpasswd, or what is wrong with it. A problem quotes nothing, since a line may be a password. */
export function readPasswordLines(text: string): { users: string[] } | { problem: string } {
  const users: string[] = [];
  for (const [at, line] of text
    .split(/\r\n?|\n/)
    .map((one) => one.trim())
    .entries()) {
    if (line === '' || line.startsWith('#')) continue;
    const { user, hash } = splitUserLine(line);
    if (user === '' || hashKindOf(hash) === undefined) {
      const kinds = `bcrypt (cost ${bcryptCost_max} at most), apr1 or SHA`;
      return { problem: `line ${at + 1} is not USER:HASH with ${kinds}; write it with "htpasswd -nB USER"` };
    }
    users.push(`${user}:${hash}`);
  }
  return users.length > 0 ? { users } : { problem: 'it has no user; write one with "htpasswd -nB USER"' };
}

/** UTF-8 or UTF-16. In another encoding only the users whose names are not ASCII cannot log in, which is no reason to lock out the others. */
export function readPasswordFile(content: Uint8Array): ReturnType<typeof readPasswordLines> {
  return readPasswordLines(decodeSecret(content));
}
