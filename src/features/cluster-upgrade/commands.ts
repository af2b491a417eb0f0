import { existsSync } from 'node:fs';
import type { FeatureCommands } from '../../cli/base/command-line/command.js';

export const upgradeCommands: FeatureCommands = {
  commands: [
    {
      name: 'upgrade',
      summary: 'Upgrade this node or all nodes to the installed version',
      // A node upgrades its own cluster, whatever its current context is.
      get isLocal() {
        return ['/var/run/shoal.sock', '/var/lib/shoal'].some((path) => existsSync(path));
      },
      load: () => import('./cli/upgrade-command.js').then((m) => m.upgradeCommand),
    },
  ],
};
