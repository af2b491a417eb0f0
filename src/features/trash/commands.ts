import { withMessageFlag } from '../../cli/base/change-message.js';
import { entry, type FeatureCommands } from '../../cli/base/command-line/command.js';
import { withDataGuard } from '../../cli/base/data-loss.js';
import { trash_days } from '../../model/trash.js';

const load = () => import('./cli/trash.js');

export const trashCommands: FeatureCommands = {
  group: 'trash',
  summary: `Restore what was removed in the last ${trash_days} days`,
  commands: [
    entry('empty', 'Permanently delete entries of the trash (all by default)', () => load().then((m) => m.trashEmpty)),
    entry(['ls', 'list'], 'List what was removed and can be restored', () => load().then((m) => m.trashLs)),
    entry('restore', 'Restore one or more entries of the trash', () =>
      load().then((m) => withMessageFlag(withDataGuard(m.trashRestore))),
    ),
  ],
};
