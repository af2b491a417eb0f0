import type { FeatureCommands } from '../../cli/base/command-line/command.js';

export const migrationCommands: FeatureCommands = {
  group: 'swarm',
  commands: [
    {
      name: 'import',
      summary: 'Import the services, networks, secrets and configs of a Docker Swarm',
      load: () => import('./import/import.js').then((m) => m.swarmImport),
    },
    {
      name: 'takeover',
      summary: 'Move the running services of a Docker Swarm here, or back',
      load: () => import('./takeover/takeover.js').then((m) => m.swarmTakeover),
    },
  ],
};
