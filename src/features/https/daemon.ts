import type { DaemonFeature } from '../../daemon/daemon-feature.js';
import { machineAcmeSteps } from './acme/authority/machine-access.js';
import { ProcessEntrance } from './entrance/process-entrance.js';

export const httpsDaemon: DaemonFeature = {
  start({ options, log }) {
    const { SHOAL_ACME_DIRECTORY: directory } = process.env;
    const acme = machineAcmeSteps({ directory, dnsCommand: options.acmeDNSCommand, log: log.child({ part: 'acme' }) });
    return { outside: { acme } };
  },
  createHttpEntrance: (options) => new ProcessEntrance(options),
};
