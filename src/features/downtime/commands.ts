import { withMessageFlag } from '../../cli/base/change-message.js';
import { type FeatureCommands, shoalEntry } from '../../cli/base/command-line/command.js';
import { withDataGuard } from '../../cli/base/data-loss.js';

const load = () => import('./cli/stack-downtime.js');

export const downtimeCommands: FeatureCommands = {
  group: 'stack',
  commands: [
    shoalEntry('maintenance', 'Show visitors a maintenance page while a stack keeps running', () =>
      load().then((m) => withMessageFlag(m.stackMaintenance)),
    ),
    shoalEntry('restart', 'Stop all services of a stack, and start them again', () =>
      load().then((m) => withMessageFlag(withDataGuard(m.stackRestart))),
    ),
    shoalEntry('start', 'Start a stopped stack', () => load().then((m) => withMessageFlag(m.stackStart))),
    shoalEntry('stop', 'Stop a stack, and keep its replica counts, images and data', () =>
      load().then((m) => withMessageFlag(withDataGuard(m.stackStop))),
    ),
  ],
};
