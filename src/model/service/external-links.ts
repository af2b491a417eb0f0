import { labelRow } from '../labels/label-row.js';
import { refuseValue } from '../labels/label-values.js';

const link = /^([\w.-]+):([\w.-]+)$/;

const entriesOf = (text: string | undefined) => text?.split(',').map((entry) => entry.trim()) ?? [];

function checkLinks(text: string): void {
  for (const entry of entriesOf(text)) if (!link.test(entry)) refuseValue(entry, 'NAME:ALIAS', 'is not a link');
}

export const externalLinksLabel = labelRow('shoal.external-links', checkLinks, {
  help: "DNS aliases (NAME:ALIAS): in this service's tasks, ALIAS resolves to the service or container NAME on a shared network",
  example: 'shop_db:db,other:cache',
});

/** The names by their alias, in lower case. Leaves out malformed entries. */
export function externalLinksOf(labels: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    entriesOf(labels[externalLinksLabel.name]).flatMap((entry) => {
      const [, name, alias] = link.exec(entry.toLowerCase()) ?? [];
      return name === undefined ? [] : [[alias, name]];
    }),
  );
}
