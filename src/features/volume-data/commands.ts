import { entry, type FeatureCommands, shoalEntry } from '../../cli/base/command-line/command.js';
import { withDataGuard } from '../../cli/base/data-loss.js';

export const volumeDataCommands: FeatureCommands = {
  group: 'volume',
  commands: [
    entry('discard', 'Permanently delete a standby copy of a volume, or a copy in the trash', () =>
      import('./cli/discard-command.js').then((m) => m.volumeDiscard),
    ),
    entry('move', 'Move a volume to another node, with the tasks that use it', () =>
      import('./cli/move-command.js').then((m) => m.volumeMove),
    ),
    entry('promote', 'Fail over to a standby copy of a volume, or roll back to an old copy', () =>
      import('./cli/promote-command.js').then((m) => m.volumePromote),
    ),
    entry(['rm', 'remove'], 'Move one or more volumes to the trash, on whichever nodes they are', () =>
      import('./cli/rm-command.js').then((m) => m.volumeRm),
    ),
  ],
};

export const drainCommands: FeatureCommands = {
  group: 'node',
  commands: [
    shoalEntry('drain', 'Move all tasks and their volumes off one or more nodes, and wait for completion', () =>
      import('./cli/drain-command.js').then((m) => withDataGuard(m.nodeDrain)),
    ),
  ],
};
