import { createHash, randomBytes } from 'node:crypto';
import { isSameSecret } from '../../../../model/same-secret.js';
import { hashKindOf, splitUserLine } from '../../routes/password-lines.js';
import { clientKeyOf } from '../clients/shares.js';
import { hashInThread } from './hashing-thread.js';

/** `busy`: it was not checked. */
export type Verdict = { user: string } | 'wrong' | 'busy';

/** Of one route. A password that is known to be right never waits. */
export const passwordLimits = { waiting: 32, waitingOfClient: 4, remembered: 1000, credentials_bytes: 512 };

const salt = randomBytes(16);

/** Checks the header Authorization against lines of htpasswd. */
export class Passwords {
  private readonly hashes = new Map<string, string>();
  /** These two are by a digest of the header, so that no password stays in memory. */
  private readonly right = new Map<string, Verdict>();
  private readonly waiting = new Map<string, { client: string; verdict: Promise<Verdict> }>();
  /** A route has one password hashed at a time, so that routes take turns, and guessing at one delays the others little. */
  private last: Promise<unknown> = Promise.resolve();

  constructor(lines: readonly string[]) {
    for (const { user, hash } of lines.map(splitUserLine)) if (hashKindOf(hash)) this.hashes.set(user, hash);
  }

  check(header: string, clientAddress: string): Verdict | Promise<Verdict> {
    const encoded = /^basic +([a-z\d+/]+={0,2})$/i.exec(header)?.[1];
    if (encoded === undefined) return 'wrong';
    const key = createHash('sha256').update(salt).update(encoded).digest('base64');
    const known = this.right.get(key) ?? this.waiting.get(key)?.verdict;
    if (known !== undefined) return known;

    const credentials = Buffer.from(encoded, 'base64');
    const [, user, password] = /^([^:]*):(.*)$/s.exec(credentials.toString()) ?? [];
    // An unknown user takes as long as a known one.
    const hash = this.hashes.get(user ?? '') ?? this.hashes.values().next().value;
    if (user === undefined || hash === undefined || credentials.length > passwordLimits.credentials_bytes)
      return 'wrong';
    const conclude = (computed: string) =>
      isSameSecret(computed, hash) && this.hashes.has(user) ? this.remember(key, user) : 'wrong';
    if (hashKindOf(hash) === 'sha1') return conclude(`{SHA}${createHash('sha1').update(password!).digest('base64')}`);

    const client = clientKeyOf(clientAddress);
    const ofClient = [...this.waiting.values()].filter((one) => one.client === client).length;
    if (this.waiting.size >= passwordLimits.waiting || ofClient >= passwordLimits.waitingOfClient) return 'busy';
    const verdict = this.last
      .then(() => hashInThread(password!, hash))
      .then(conclude, (): Verdict => 'busy')
      .finally(() => this.waiting.delete(key));
    this.last = verdict;
    this.waiting.set(key, { client, verdict });
    return verdict;
  }

  private remember(key: string, user: string): Verdict {
    if (this.right.size >= passwordLimits.remembered) this.right.delete(this.right.keys().next().value!);
    this.right.set(key, { user });
    return { user };
  }
}
