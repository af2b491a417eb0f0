import { resolve } from 'node:path';
import type { DaemonFeature } from '../../daemon/daemon-feature.js';
import { serviceDefinition } from '../../model/encoding/rpc.js';
import { PackageReceiver } from './receiver/package-receiver.js';

export const upgradeDaemon: DaemonFeature = {
  start({ options: { stateDirectory, diskReserve }, apiSocket, log }) {
    const directory = resolve(stateDirectory, 'upgrade');
    const receiver = new PackageReceiver({ directory, diskReserve, apiSocket, env: process.env, log });
    return {
      serve: (port) => port.addService(serviceDefinition('UpgradeTransfer'), receiver.handlers(port.identityOf)),
    };
  },
};
