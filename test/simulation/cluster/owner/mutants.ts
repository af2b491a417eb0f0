import type { Mutant } from '../../mutants.js';

const fileOf = (name: string) => `features/volume-data/${name}.js`;

// `npm run simulate:mutants -- owner`
export const ownerMutants: readonly Mutant[] = [];

// `npm run simulate:mutants -- owner-recovery`
export const recoveryMutants: readonly Mutant[] = [
  {
    name: 'retention that ignores the history of a volume',
    seed: 13,
    file: fileOf('backups/suspect-snapshots'),
    find: 'if (history === undefined)',
    replace: 'if (true)',
  },
  {
    name: 'retention that spares no recent snapshot',
    file: fileOf('backups/retention'),
    find: 'now_ms - within_ms',
    replace: 'now_ms',
  },
  {
    name: 'a much smaller backup that counts as good',
    seed: 18,
    file: fileOf('backups/suspect-snapshots'),
    find: 'bytes < before_bytes / 2',
    replace: 'false',
  },
  {
    name: 'volumes that are not protected from pruning',
    file: fileOf('protection/volume-protection'),
    find: 'this.engine.protect(names)',
    replace: 'this.engine.protect([])',
  },
  {
    name: 'restored managers that ignore generations',
    seed: 8,
    file: 'manager/volumes/follow-generations.js',
    find: 'adoptions.length > 0',
    replace: 'false',
  },
  {
    name: 'a task that starts empty although it has a backup',
    seed: 4,
    file: 'manager/volumes/lost-data.js',
    find: "=== 'wait'",
    replace: "=== 'never'",
  },
];
