import type { DaemonFeature } from '../../daemon/daemon-feature.js';
import { tryReadFile } from '../../model/optional-file.js';
import { acmeStepsWith } from './acme/authority/authority-steps.js';
import { machineAcmeAccess } from './acme/authority/machine-access.js';
import { legoContainers } from './acme/lego/containers.js';
import { ProcessEntrance } from './entrance/process-entrance.js';
import { entranceUser } from './process/privileges.js';

export const httpsDaemon: DaemonFeature = {
  start({ options, engine, log: daemonLog }) {
    const log = daemonLog.child({ part: 'acme' });
    const { SHOAL_ACME_DIRECTORY: directory } = process.env;
    const access = machineAcmeAccess({
      directory,
      dnsCommand: options.acmeDNSCommand,
      startLego: legoContainers(engine, log),
      log,
    });
    return { outside: { acme: acmeStepsWith(access) } };
  },
  createHttpEntrance: (options) => new ProcessEntrance(options),
  httpProxyUser: () => entranceUser(tryReadFile('/etc/passwd') ?? '').uid,
};
