import type { DaemonFeature } from '../../daemon/daemon-feature.js';
import type { GitContainers } from './container/git-containers.js';

export const gitDaemon: DaemonFeature = {
  start({ engine, log }) {
    let containers: Promise<GitContainers> | undefined;
    async function startGit() {
      containers ??= import('./container/git-containers.js').then((m) => new m.GitContainers(engine, log));
      return (await containers).start();
    }
    return { outside: { startGit } };
  },
};
