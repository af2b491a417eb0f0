// What features need of the machine: the daemon gives it to the worker, and simulations have their own.

export { PackageReceiver } from './cluster-upgrade/receiver/package-receiver.js';
export { UpgradePeer } from './cluster-upgrade/transfer/upgrade-peer.js';
export { machineAcmeSteps } from './https/acme/authority/machine-access.js';
export { ProcessEntrance } from './https/entrance/process-entrance.js';
export { machineRegistryReach } from './image-updates/registry/machine/engine-reach.js';
export { ProcessWatchdog } from './leases/watchdog/process-watchdog.js';
export { NodeVolumeMachine } from './volume-data/machine/node-volume-machine.js';
