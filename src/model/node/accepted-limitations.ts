import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';
import { limitationTable } from './limitations.js';

export const acceptLabelOf = (code: string) => `shoal.accept.${code}`;

/** A label for each code, so that accepting one limitation never replaces another. */
export const acceptedLimitationLabel = labelRow(acceptLabelOf('LIMITATION'), oneOf('true', 'false'), {
  on: 'node',
  pattern: new RegExp(`^shoal\\.accept\\.(?:${[...limitationTable.keys()].join('|')})$`),
  help: 'Accept a limitation of the node, and hide it from "shoal status"',
  guide: '../reference/limitations.md',
});
