import { withMessageFlag } from '../../cli/base/change-message.js';
import { entry, type FeatureCommands } from '../../cli/base/command-line/command.js';
import { withDataGuard } from '../../cli/base/data-loss.js';

const deployments = () => import('./cli/deploy.js');
const sources = () => import('./cli/sources.js');

export const gitStackCommands: FeatureCommands = {
  group: 'stack',
  commands: [
    entry(['deploy', 'up'], 'Deploy a new stack or update an existing stack', () =>
      deployments().then((m) => withMessageFlag(withDataGuard(m.stackDeployWithGit))),
    ),
  ],
};

export const gitCommands: FeatureCommands = {
  group: 'git',
  summary: 'Manage stacks that are deployed from git',
  commands: [
    entry('inspect', "Show a stack's repository, keys, webhook and latest runs", () =>
      sources().then((m) => m.gitInspect),
    ),
    entry('logs', 'Fetch the build log of a deployment from git', () => sources().then((m) => m.gitLogs)),
    entry(['ls', 'list'], 'List the stacks that are deployed from git', () => sources().then((m) => m.gitLs)),
    entry('pause', 'Stop deploying new commits of one or more stacks', () => sources().then((m) => m.gitPause)),
    entry('redeploy', "Deploy a stack's latest commit now, or its current commit with new variables", () =>
      deployments().then((m) => withDataGuard(m.gitRedeploy)),
    ),
    entry('resume', 'Deploy new commits of one or more paused stacks again', () => sources().then((m) => m.gitResume)),
    entry(
      ['rm', 'remove'],
      'Disconnect one or more stacks from git, and move their keys and variables to the trash; the services keep running',
      () => sources().then((m) => m.gitRm),
    ),
  ],
};
