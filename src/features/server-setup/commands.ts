import { entry, type FeatureCommands, shoalEntry } from '../../cli/base/command-line/command.js';

export const swarmSetupCommands: FeatureCommands = {
  group: 'swarm',
  commands: [entry('init', 'Initialize a swarm', () => import('./init-command.js').then((m) => m.initCommand))],
};

export const nodeSetupCommands: FeatureCommands = {
  group: 'node',
  commands: [
    shoalEntry('add', 'Install Shoal on one or more servers over SSH, and join them to the swarm', () =>
      import('./add-command.js').then((m) => m.nodeAdd),
    ),
  ],
};
