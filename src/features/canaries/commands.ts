import type { FeatureCommands } from '../../cli/base/command-line/command.js';

export const canaryCommands: FeatureCommands = {
  group: 'service',
  commands: [
    {
      name: 'promote',
      summary: 'Let an update that waits for its canaries replace all tasks',
      load: () => import('./promote-command.js').then((m) => m.servicePromote),
    },
  ],
};
