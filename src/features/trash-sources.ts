import type { TrashSource } from '../api/objects/trash-source.js';
import { objectTrash } from './trash/objects/source.js';
import { withContainerFiles } from './volume-data/container-files/trash-source.js';
import { volumeTrash } from './volume-data/trash/source.js';

/** What the trash has. A restore is planned in this order. */
export const trashSources: readonly TrashSource[] = [
  objectTrash, // first: services exist before their data comes back
  withContainerFiles(volumeTrash),
];
