import { concealValue } from '../../../model/access/secret-text.js';

/** Shorter values, such as `true`, occur in any text. */
const secretLength_min = 6;

/** Narrower than the names that are masked, which include `AUTH_URL` and `CERT_RESOLVER`. */
const confidentialName = /(?:password|passwd|passphrase|secret|token|apikey|(?:^|_)(?:pass|pwd?|key|salt))_?\d*$/i;
/** A path, or a word that a setting may contain by chance, such as `default`. */
const ordinaryValue = /^(?:\.{0,2}\/|[a-z]{1,11}$)/i;

/** Whether a value is a password, key or token, judging by its variable or its form. Owners often encrypt all variables, also a domain or a tag. */
export const isConfidential = (variable: string, value: string): boolean =>
  (confidentialName.test(variable) && !ordinaryValue.test(value)) || concealValue('', value) !== value;

/** What SOPS had encrypted in the files that a deployment has read. */
export class DecryptedValues {
  /** The values that were decrypted, except for short ones, each with its variable if the file can be read as an env file. */
  readonly secrets = new Map<string, string>();
  /** NAME=VALUE, of decrypted env files. */
  readonly #variables = new Set<string>();
  /** The stack's name, and the files as they are stored. Encrypted ones have plain parts too. */
  readonly #plainTexts = new Set<string>();

  /** The values of one file, and its variables if it is an env file. */
  add(secrets: Iterable<string>, variables: ReadonlyMap<string, string>): void {
    for (const [name, value] of variables) this.#variables.add(`${name}=${value}`);
    for (const secret of secrets) this.#addSecret(secret, '');
    for (const [name, value] of variables) this.#addSecret(value, name);
  }

  addPlainText(text: string): void {
    this.#plainTexts.add(text);
  }

  /** Whether a setting has a decrypted value, or contains one. */
  isDecrypted(name: string, value: string): boolean {
    return this.#variables.has(`${name}=${value}`) || [...this.secrets.keys()].some((secret) => value.includes(secret));
  }

  /** The entries of `secrets` that a text contains. What the repository also has in plain text, such as `postgres`, is no secret. */
  revealedBy(text: string): [value: string, variable: string][] {
    const isPlain = (secret: string) => [...this.#plainTexts].some((plain) => plain.includes(secret));
    return [...this.secrets].filter(([secret]) => text.includes(secret) && !isPlain(secret));
  }

  /** Of several variables with one value, a confidential one counts. */
  #addSecret(value: string, variable: string): void {
    const known = this.secrets.get(value);
    if (value.length < secretLength_min || (known && !isConfidential(variable, value))) return;
    const quoted = JSON.stringify(value).slice(1, -1); // as in the label of a hook
    this.secrets.set(value, variable).set(quoted, variable);
  }
}
