import type { FeatureCommands } from '../../cli/base/command-line/command.js';

export const execCommands: FeatureCommands = {
  commands: [
    {
      name: 'exec',
      summary: 'Open a shell or run a command in a running task of a service',
      load: () => import('./cli/exec-command.js').then((m) => m.execCommand),
    },
    {
      name: 'cp',
      summary: 'Copy files between a running task and this machine',
      load: () => import('./copy/command.js').then((m) => m.copyFilesCommand),
    },
    {
      name: 'port-forward',
      summary: 'Forward local TCP ports to a running task of a service',
      load: () => import('./port-forward/command.js').then((m) => m.portForwardCommand),
    },
  ],
};
