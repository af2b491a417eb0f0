import type { Mutant } from '../../mutants.js';

const fileOf = (name: string) => `features/volume-data/${name}.js`;

// `npm run simulate:mutants -- owner`
export const ownerMutants: readonly Mutant[] = [
  {
    name: 'a trash that keeps its entries for six days',
    file: 'model/trash.js',
    find: 'trash_days = 7',
    replace: 'trash_days = 6',
  },
  {
    name: 'a trash that keeps its entries for eight days',
    file: 'model/trash.js',
    find: 'trash_days = 7',
    replace: 'trash_days = 8',
  },
  {
    name: 'an expired volume that is forgotten, and still takes its space',
    file: fileOf('changes/old-copies'),
    find: "if (view.get('Node', NodeID) === undefined)",
    replace: 'if (IsDiscarded && !IsInPlace)',
  },
  {
    name: 'a prune that takes the volume of a removed service',
    seed: 4,
    file: fileOf('protection/protected-volumes'),
    find: '(Owner?.ServiceName || Owner?.Stack) && !isAnonymous',
    replace: 'false',
  },
  {
    name: "a guard that only warns Docker's clients",
    file: 'features/data-guard/review.js',
    find: '!request.acceptsAllLosses',
    replace: '!request.acceptsAllLosses && !request.isFromDocker',
  },
  {
    name: "a token's removals that bypass the trash",
    seed: 3,
    file: 'api/access/restricted-backend.js',
    find: 'withRemovalToTrash(operation))',
    replace: '(isFree ? withRemovalToTrash(operation) : operation))',
  },
  {
    name: 'a stack that is restored without its volumes',
    file: 'features/trash/routes.js',
    find: 'withCompanions: true',
    replace: 'withCompanions: false',
  },
  {
    name: 'a trash that is emptied as a whole for one entry',
    seed: 3,
    file: 'features/trash/routes.js',
    find: 'reference === undefined ?',
    replace: 'true ?',
  },
  {
    name: 'a container that is removed with its own files',
    file: fileOf('container-files/file-saver'),
    find: 'if (!paths.some(isData))',
    replace: 'if (true)',
  },
];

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
