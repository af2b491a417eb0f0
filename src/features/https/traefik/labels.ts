import { labelRow } from '../../../model/labels/label-row.js';
import { expecting } from '../../../model/labels/label-values.js';

const parseEntryPoints = expecting('names with their ports, such as web=80,websecure=443', (text) => {
  const entries = text.split(',').map((entry) => /^([\w-]+)=(80|443)$/.exec(entry.trim()));
  if (entries.includes(null)) return undefined;
  return new Map(entries.map((entry) => [entry![1]!.toLowerCase(), Number(entry![2])]));
});

export const traefikEntryPointsLabel = labelRow('shoal.http.traefik-entrypoints', parseEntryPoints, {
  on: 'cluster',
  help: "Names of Traefik's entry points for ports 80 and 443, if they cannot be read from the Traefik service",
  example: 'web=80,websecure=443',
  flag: 'http-traefik-entrypoints',
  guide: '../reference/traefik.md#what-is-imported',
});
