import { labelRow } from '../labels/label-row.js';

/** On the requests of a build, with the ID of the node whose engine is to get them. */
export const builderHeader = 'Shoal-Builder';

export const builderLabel = labelRow(
  'shoal.builder',
  Object.assign((text: string) => text === 'true', { words: ['true'] }),
  {
    on: 'node',
    help: 'Run builds on this node. Once a node has this label, no builds run on nodes without it',
    guide: '../guide/images.md#choose-where-builds-run',
  },
);
