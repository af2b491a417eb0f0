import { ShoalError } from '../errors.js';

/** What a client says about its request. It is recorded beside the verified caller, and grants nothing. */
export interface ClientClaims {
  User: string;
  Message: string;
  /** A git commit, followed by `-dirty` if there were uncommitted changes. */
  Commit: string;
}

export const noClaims: ClientClaims = { User: '', Message: '', Commit: '' };

const line = (length: number) => ({
  form: new RegExp(`^[^\\p{Cc}\\p{Cs}\\p{Zl}\\p{Zp}\\p{Bidi_Control}]{0,${length}}$`, 'u'),
  rule: `must be one line of at most ${length} characters`,
});
const rules = {
  User: line(128),
  Message: line(500),
  Commit: {
    form: /^(?:[0-9a-f]{7,64}(?:-dirty)?)?$/,
    rule: 'must be a git commit hash, optionally followed by -dirty',
  },
};

/** Why the text is not valid; undefined if it is. */
export function claimProblem(field: keyof ClientClaims, text: string): string | undefined {
  return rules[field].form.test(text) ? undefined : rules[field].rule;
}

/** Percent-encoded, since headers have no character set. */
export function claimHeaders(claims: Partial<ClientClaims>): Record<string, string> {
  const given = Object.entries(claims).filter(([, text]) => text);
  return Object.fromEntries(given.map(([field, text]) => [`Shoal-${field}`, encodeURIComponent(text)]));
}

/** `headers`: by lower-case name. Throws `invalid-argument`. */
export function parseClaims(headers: Readonly<Record<string, string | string[] | undefined>>): ClientClaims {
  const read = (field: keyof ClientClaims) => {
    const text = decodeHeader(String(headers[`shoal-${field.toLowerCase()}`] ?? ''));
    const problem = text === undefined ? 'must be percent-encoded UTF-8' : claimProblem(field, text);
    if (problem !== undefined) throw new ShoalError('invalid-argument', `the header Shoal-${field} ${problem}`);
    return text!;
  };
  return { User: read('User'), Message: read('Message'), Commit: read('Commit') };
}

/** Also accepts raw UTF-8, which Docker's client sends from its `HttpHeaders`, and Node.js reads as Latin-1. */
function decodeHeader(value: string): string | undefined {
  try {
    return decodeURIComponent(value.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`));
  } catch {
    return undefined;
  }
}
