import { fail, quotedValue } from '../validate/check.js';

/** Names that only the tasks of this service have for others on its networks: `NAME:ALIAS,…`. */
export const externalLinksLabel = 'shoal.external-links';

const link = /^([\w.-]+):([\w.-]+)$/;

const entriesOf = (labels: Readonly<Record<string, string>>) =>
  labels[externalLinksLabel]?.split(',').map((entry) => entry.trim()) ?? [];

/** The names by their alias, in lower case. Leaves out malformed entries, which a manager of an older release may have accepted. */
export function externalLinksOf(labels: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    entriesOf(labels).flatMap((entry) => {
      const [, name, alias] = link.exec(entry.toLowerCase()) ?? [];
      return name === undefined ? [] : [[alias, name]];
    }),
  );
}

/** Throws `invalid-argument` on a malformed label. */
export function validateExternalLinks(where: string, labels: Readonly<Record<string, string>>): void {
  const wrong = entriesOf(labels).find((entry) => !link.test(entry));
  if (wrong === undefined) return;
  fail(`${where}[${quotedValue(externalLinksLabel)}]`, `${quotedValue(wrong)} is no link; expected NAME:ALIAS`);
}
