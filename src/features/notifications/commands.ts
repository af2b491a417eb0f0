import { entry, type FeatureCommands } from '../../cli/base/command-line/command.js';

const changes = () => import('./cli/changes.js');
const lists = () => import('./cli/lists.js');

export const notifyCommands: FeatureCommands = {
  group: 'notify',
  summary: 'Manage where the cluster tells of its problems',
  commands: [
    entry(['add', 'create'], 'Add a webhook, a chat, a topic of ntfy or a heartbeat as a receiver', () =>
      changes().then((m) => m.notifyAdd),
    ),
    entry('inspect', 'Display detailed information on one or more receivers', () =>
      lists().then((m) => m.notifyInspect),
    ),
    entry(['ls', 'list'], 'List receivers, and whether they take their messages', () =>
      lists().then((m) => m.notifyLs),
    ),
    entry(['rm', 'remove'], 'Remove one or more receivers', () => changes().then((m) => m.notifyRm)),
    entry('test', 'Have the leader send a test message now (default to all receivers)', () =>
      import('./cli/send-test.js').then((m) => m.notifyTest),
    ),
    entry('update', "Change a receiver's address or settings", () => changes().then((m) => m.notifyUpdate)),
  ],
};
