import { statfs } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'winston';
import { RegistryLookups } from '../api/engine/registry-lookups.js';
import type { ApiAddress } from '../api/http/listen.js';
import { MetricsRegistry } from '../api/metrics/metrics-registry.js';
import { createApiServer } from '../api/server.js';
import * as features from '../features/daemon.js';
import { createBackup } from '../manager/backup/create-backup.js';
import { registryAuthOf } from '../manager/images/needed-images.js';
import { StartChecks } from '../migrations/check/check-at-start.js';
import { systemClock } from '../model/async/clock.js';
import { StallTolerantClock } from '../model/async/stall-tolerant-clock.js';
import { installedBuild } from '../model/build.js';
import { messageOf, ShoalError } from '../model/errors.js';
import { setDefaultProxy } from '../model/network/default-proxy.js';
import { NodeLimitations } from '../model/node/node-limitations.js';
import { systemRandom } from '../model/random.js';
import { type Runtime, runtimeOf } from '../model/runtime.js';
import { descriptorLimit } from '../network/user-space/connection-limit.js';
import { probeWireGuard } from '../network/wireguard/interface.js';
import { askWeb } from '../security/ask-web.js';
import { DockerEngine } from '../worker/engine/docker-engine.js';
import { MachinePortProbe } from '../worker/readiness/machine-port-probe.js';
import { proxyWait_ms_max } from '../worker/tasks/proxied-tasks.js';
import { apiAddresses, tokenTLS } from './api-addresses.js';
import { watchApiCertificates } from './api-certificate-expiry.js';
import { Daemon } from './daemon.js';
import type { DaemonFeature } from './daemon-feature.js';
import { clusterCertificate } from './dashboard-certificate.js';
import type { DaemonDependencies } from './dependencies.js';
import { eventStoreFactory } from './event-store.js';
import { connectBufferedEngineSocket } from './host/buffered-engine-socket.js';
import { connectEngineSocket } from './host/engine-socket.js';
import { acquireKernelTools, detectEncryptionSupport, selectKernelFeatures } from './host/kernel-features.js';
import { isReadOnlyDisk } from './host/read-only-disk.js';
import { dashboardAddress, metricsAddress } from './listen-addresses.js';
import { readElectionTimeout_ms } from './membership/election-timeout.js';
import { removeNodeResources, startLocalWorker } from './membership/local-worker.js';
import { openRaft, prepareRaft } from './membership/raft.js';
import { type DaemonOptions, defaultDaemonOptions } from './options.js';
import { daemonProxyFor } from './outbound-proxy.js';
import { hardenProcess } from './process/hardening.js';
import { createLog } from './process/log.js';
import { awaitBoot, isMachineStopping } from './process/machine-state.js';
import { raisePriority } from './process/priority.js';
import { notifyReady } from './process/service-manager.js';
import { handleUncaughtErrors } from './process/uncaught-errors.js';
import { serveApiSocket, withPassedSockets } from './sockets/api-socket.js';
import { engineSocketPath } from './sockets/engine-path.js';
import { LostSockets } from './sockets/lost-sockets.js';
import { passedSockets } from './sockets/unix-listeners.js';
import { StartupGate } from './startup-gate.js';
import { holdEngineReserve } from './state/engine-reserve.js';
import { lockStateDirectory } from './state/state-lock.js';
import { validateDaemonOptions } from './validate-options.js';

export type { DaemonOptions };
export { defaultDaemonOptions };

const linger_ms_max = 500;
const drain_ms_max = 5_000;
/** A hanging engine must not keep a manager from the others. */
const recovery_ms_max = 2_000;
const stop_ms_max = 20_000; // systemd and Docker kill the process a little later

/** Outside a cluster the daemon does not need an engine, so a missing one would be noticed only when the first tasks arrive. */
async function logEngineVersion(engine: DockerEngine, socket: string, log: Logger): Promise<void> {
  try {
    log.info('connected to the Docker Engine', { socket, version: (await engine.info()).version });
  } catch (error) {
    log.warn('the Docker Engine does not respond: this node cannot run tasks until it does', {
      socket,
      reason: messageOf(error),
    });
  }
}

/** Throws `failed-precondition`, which names the address and what to do, when the API cannot be served there. */
async function serve<T>(host: ApiAddress, listen: () => Promise<T>): Promise<T> {
  try {
    return await listen();
  } catch (error) {
    if (error instanceof ShoalError) throw error;
    const where = 'path' in host ? `unix://${host.path}` : `tcp://${host.host}:${host.port}`;
    const isDenied = ['EACCES', 'EPERM', 'EROFS'].includes((error as NodeJS.ErrnoException).code ?? '');
    const then = isDenied ? '. Run the daemon as root, or choose another address with --host' : '';
    throw new ShoalError('failed-precondition', `--host ${where}: cannot be served: ${messageOf(error)}${then}`, {
      cause: error,
    });
  }
}

/** Throws `failed-precondition`, which names the option, when nothing can be served there. */
async function serveAt(option: string, listen: () => Promise<ApiAddress>): Promise<void> {
  try {
    await listen();
  } catch (error) {
    throw new ShoalError('failed-precondition', `${option}: cannot be served: ${messageOf(error)}`, { cause: error });
  }
}

/** Resolves at the first SIGTERM or SIGINT; a second one ends the process at once. */
function stopSignal(): Promise<string> {
  return new Promise((done) => {
    let signals = 0;
    for (const signal of ['SIGTERM', 'SIGINT'] as const) {
      process.on(signal, () => {
        signals += 1;
        if (signals > 1) process.exit(1);
        done(signal);
      });
    }
  });
}

/**
 * Runs the daemon until SIGTERM or SIGINT, then stops it cleanly: a leading manager hands over first, containers run on. Throws
 * ShoalError when it cannot start: options that make no sense, a state directory that another daemon has, a socket that is taken.
 */
export async function runDaemon(given: Partial<DaemonOptions>): Promise<void> {
  const options: DaemonOptions = { ...defaultDaemonOptions, ...given };
  validateDaemonOptions(options);
  const log = createLog(options.logLevel);
  const electionTimeout_ms = readElectionTimeout_ms(process.env.SHOAL_ELECTION_TIMEOUT);
  const passed = passedSockets();
  const hosts = apiAddresses({ ...options, apiHosts: withPassedSockets(options.apiHosts, passed) }, log);
  const monitoringAddress = metricsAddress(options);
  const dashboard = dashboardAddress(options);
  const dashboardTLS = dashboard && tokenTLS(options, log);
  const clock = new StallTolerantClock(systemClock);
  const limitations = new NodeLimitations(clock);
  hardenProcess(log, limitations);
  raisePriority(log, limitations);
  const lock = await lockStateDirectory(resolve(options.stateDirectory));
  const checks = new StartChecks(resolve(options.stateDirectory));
  await checks.atStart(() => awaitBoot(log));
  const stopping = stopSignal();
  handleUncaughtErrors(log, () => {
    log.once('finish', () => process.exit(1));
    log.end();
    setTimeout(() => process.exit(1), 1_000);
  });

  const metrics = new MetricsRegistry();
  const runtime: Runtime = { clock, random: systemRandom, log, metrics, limitations };
  watchApiCertificates(
    options,
    [...hosts.map((host) => ('tls' in host ? host.tls : undefined)), dashboardTLS],
    runtime,
  );
  const kernel = await acquireKernelTools();
  const kernelTools = 'missing' in kernel ? undefined : kernel;
  const { kernelPlane, tunnelUnsupportedReason, requestCounting } = await selectKernelFeatures(
    options,
    kernel,
    runtime,
  );
  const unreachablePeers = new Set<string>();
  const encryption = await detectEncryptionSupport(kernel, runtime);
  const apiSockets = hosts.flatMap((host) => ('path' in host ? host.path : []));
  const [socket] = apiSockets;
  const engineSocket = () => engineSocketPath(options.engineSocket.replace(/^unix:\/\//, ''), apiSockets);
  const engine = new DockerEngine(engineSocket, clock, metrics);
  const connectEngine = () => connectEngineSocket(engineSocket());
  const registries = new RegistryLookups(connectEngine, clock);
  const lostSockets = new LostSockets(connectEngine, log);
  const context = {
    ...runtime,
    options,
    engine: engine.access,
    apiSocket: socket && resolve(socket),
    kernel,
    backend: () => daemon,
  };
  const startedFeatures = Object.values<DaemonFeature>(features).flatMap((one) => one.start?.(context) ?? []);
  const releaseReserve = await holdEngineReserve(resolve(options.stateDirectory), runtime);
  const parts: DaemonDependencies = {
    ...runtime,
    connectEngine,
    connectEngineBuffered: () => connectBufferedEngineSocket(engineSocket(), clock),
    outside: Object.assign({ askWeb }, ...startedFeatures.map(({ outside }) => outside)),
    machine: {
      hostname: options.hostname || hostname(),
      engine: engine.access,
      diskReserve: options.diskReserve,
      diagnose: startedFeatures.find((one) => one.diagnose)?.diagnose,
    },
    prepareRaft,
    beforeJoin: () => checks.beforeJoin(),
    checkMigration: (view) => checks.beforeMigration(view),
    openRaft: (place) => openRaft(place, runtimeOf(runtime, 'raft'), electionTimeout_ms),
    startWorker: (place) =>
      startLocalWorker(place, {
        engine,
        engineAccess: engine.access,
        backUpState: (passphrase) =>
          daemon
            .manager()
            ?.read()
            .then((view) => createBackup(view, passphrase, clock, daemon.manager()?.uploads)),
        isInRegistry: (image) => registries.provides(image, registryAuthOf(daemon.manager()?.view, image)),
        usageFromEngine: (id) => engine.usage(id),
        images: {
          store: engine.images,
          directory: join(resolve(options.stateDirectory), 'images'),
          retention_ms: options.imageRetention_ms,
        },
        startedFeatures,
        portProbe: new MachinePortProbe(clock),
        disks: {
          reserve: options.diskReserve,
          stateDirectory: resolve(options.stateDirectory),
          statfs,
          releaseReserve,
          isReadOnly: isReadOnlyDisk,
        },
        hostname: options.hostname || hostname(),
        labels: options.labels,
        rulesCheck: checks.rulesCheck,
        genericResources: options.genericResources,
        publishAddress: options.publishAddress,
        apiPorts: [...hosts, monitoringAddress, dashboard].flatMap((one) => (one && 'port' in one ? one.port : [])),
        sockets: { api: socket, engine: engineSocket, lostBy: lostSockets.tasks },
        descriptorLimit: descriptorLimit(),
        kernelTools,
        kernelPlane,
        tunnelUnsupportedReason,
        requestCounting,
        unreachablePeers,
        encryption,
        ...runtime,
        limitations: limitations.forWorker(),
      }),
    probeWireGuard: async () => tunnelUnsupportedReason ?? probeWireGuard(kernelTools!),
    removeNodeResources: (nodeID) => removeNodeResources(nodeID, { engine, kernelTools, clock, log }),
  };
  const build = installedBuild();
  const daemon: Daemon = new Daemon(parts, { ...options, stateDirectory: resolve(options.stateDirectory) }, build);
  setDefaultProxy((target) => daemonProxyFor(target, daemon.manager()?.view));
  const newHistory = await eventStoreFactory(options.eventStoreURL, () => daemon.clusterID, log);
  const gate = new StartupGate(daemon);
  const api = createApiServer(daemon, {
    ...runtimeOf(runtime, 'api'),
    metrics,
    newHistory,
    waitFor: (path) => gate.waitFor(path),
  });
  const withdrawals: (() => Promise<void>)[] = [];
  try {
    // The API starts before the node has rejoined its cluster, so that it can report why that takes long.
    for (const host of hosts) {
      if ('path' in host) {
        const recover = () => void lostSockets.recover(host.path);
        withdrawals.push(await serve(host, () => serveApiSocket(api, host, passed, log, recover)));
      } else await serve(host, () => api.listen(host));
    }
    // Before the node adopts its tasks.
    const recovered = Promise.all(apiSockets.map((path) => lostSockets.recover(path)));
    await Promise.race([recovered, sleep(recovery_ms_max, undefined, { ref: false })]);
    const started = daemon.start();
    void gate.openAfter(started);
    await daemon.stateRead;
    if (monitoringAddress !== undefined) {
      await serveAt(`--metrics-addr ${options.metricsAddress}`, () => api.listenForMonitoring(monitoringAddress));
    }
    if (dashboard !== undefined) {
      const certificate = { backend: daemon, ...runtime, hostname: options.hostname, host: dashboard.host };
      const tls = dashboardTLS ?? clusterCertificate(certificate);
      await serveAt(`--dashboard-addr ${options.dashboardAddress}`, () => api.listen({ ...dashboard, tls }));
    }
    log.info('daemon started', {
      version: build.Version,
      build: build.Build,
      process: process.pid,
      hosts: options.apiHosts,
      state: options.stateDirectory,
    });
    notifyReady(log);
    void logEngineVersion(engine, engineSocket(), log);
    await started;
    const signal = await Promise.race([stopping, checks.refused]);
    log.info('stopping', { signal });
  } finally {
    const shutsDown = await isMachineStopping();
    const late = setTimeout(
      () => {
        log.error('shutdown timed out; exiting');
        process.exit(1);
      },
      stop_ms_max + (shutsDown ? proxyWait_ms_max : 0),
    );
    gate.open();
    await Promise.all(withdrawals.map((withdraw) => withdraw()));
    await api.drain(drain_ms_max);
    await daemon.stop({ shutsDown }).catch((error) => log.error('shutdown failed', { reason: messageOf(error) }));
    await api.close();
    await lock.release();
    clearTimeout(late);
    log.info('stopped');
    // A connection attempt that a library has not given up yet must not keep the process.
    setTimeout(() => process.exit(), linger_ms_max).unref();
  }
}
