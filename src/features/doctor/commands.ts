import type { FeatureCommands } from '../../cli/base/command-line/command.js';

export const doctorCommands: FeatureCommands = {
  commands: [
    {
      name: 'doctor',
      summary: 'Check machines and the network between nodes, and show how to fix problems',
      load: () => import('./cli/doctor-command.js').then((m) => m.doctorCommand),
    },
  ],
};
