import type { Mutant } from '../../../mutants.js';

export const imageMutants: Mutant[] = [
  {
    name: 'an image that is tried again after its rollback',
    seed: 7,
    file: 'features/image-updates/verdict.js',
    find: 'rollbackOf(one) === undefined',
    replace: 'true',
  },
  {
    name: 'an image update in the middle of another update',
    file: 'features/image-updates/verdict.js',
    find: 'busy !== undefined',
    replace: 'false',
  },
  {
    name: 'an image that is lost when the unchanged file is deployed',
    file: 'features/image-updates/service-writes.js',
    find: '? withPresentImage(after, before) : after',
    replace: '? after : after',
  },
];
