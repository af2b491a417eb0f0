// What `shoal doctor` observes on a machine. The daemon does this, or the client if there is none.

import { existsSync, readFileSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { machine as architecture, hostname, release } from 'node:os';
import { dirname, resolve } from 'node:path';
import type { Backend } from '../../api/backend.js';
import { systemClock } from '../../model/async/clock.js';
import { waitAtMost } from '../../model/async/pause.js';
import { withTimeLimit } from '../../model/async/time-limit.js';
import { installedBuild } from '../../model/build.js';
import { complete } from '../../model/encoding/codec.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { dataPathPort_default } from '../../model/network/data-path.js';
import { isReserveOff } from '../../model/node/disks.js';
import { NodeLimitations } from '../../model/node/node-limitations.js';
import { tryReadFile } from '../../model/optional-file.js';
import { systemRandom } from '../../model/random.js';
import type { Runtime } from '../../model/runtime.js';
import type { MachineFacts } from '../../model/types.js';
import { type KernelTools, systemTools } from '../../network/tools/kernel-tools.js';
import { findDiskShortage } from '../../worker/disk-watch.js';
import { DockerEngine } from '../../worker/engine/docker-engine.js';
import type { Engine } from '../../worker/engine/engine.js';
import { resolveListenAddress } from '../addresses/node-addresses.js';
import { checkPortFree } from '../addresses/probe.js';
import { apiAddresses } from '../api-addresses.js';
import { dashboardAddress, metricsAddress } from '../listen-addresses.js';
import type { DaemonOptions } from '../options.js';
import { createLog } from '../process/log.js';
import { engineSocketPath } from '../sockets/engine-path.js';
import { StateDirectory } from '../state/state-directory.js';
import { validateDaemonOptions } from '../validate-options.js';
import { findFirewallObstacles, tunnelPortConflict } from './inspect-network.js';
import { detectEncryptionSupport, selectKernelFeatures } from './kernel-features.js';
import { isReadOnlyDisk } from './read-only-disk.js';

export interface InspectedMachine extends Runtime {
  options: DaemonOptions;
  engine: Pick<Engine, 'info'>;
  kernel: KernelTools | { missing: string };
  daemon: Pick<Backend, 'version' | 'build' | 'local' | 'readiness' | 'verifyNetworks'> | undefined;
}

const check_ms_max = 15_000;
const engine_ms_max = 10_000;
/** A daemon applies a change, or repairs the kernel's state, within three seconds. */
const settle_ms = 3_500;

const notApplicable = (reason: string) => new ShoalError('not-supported', reason);

/** Leaves the machine as it is, and never rejects. `dataPathPort`: that of the cluster; 0 if it is not known. */
export async function inspectMachine(machine: InspectedMachine, dataPathPort: number): Promise<MachineFacts> {
  const { options, kernel, daemon, clock } = machine;
  const { Version, Build } = daemon ? { Version: daemon.version, Build: daemon.build } : installedBuild();
  const os = /^PRETTY_NAME="(.*)"/m.exec(tryReadFile('/etc/os-release') ?? '')?.[1] ?? '';
  const facts = complete('MachineFacts', {
    Hostname: options.hostname || hostname(),
    Versions: { shoal: Version, build: Build, node: process.version, os, kernel: `${release()} ${architecture()}` },
    HasSystemd: existsSync('/run/systemd/system'),
    NodeState: daemon?.local().state,
  });
  const isMember = !['', 'inactive'].includes(facts.NodeState);
  const listen = resolveListenAddress('', options.listenAddress, {});
  const tunnelPort = dataPathPort || (isMember ? 0 : dataPathPort_default);
  const tools = () => {
    if ('missing' in kernel) throw daemon ? notApplicable(kernel.missing) : new Error(kernel.missing);
    return kernel;
  };
  /** Without a daemon, the state directory tells whether the ports of the options apply. */
  const hasJoined = async () =>
    isMember || (!daemon && (await new StateDirectory(options.stateDirectory).load()) !== undefined);
  const engine = withTimeLimit(clock, engine_ms_max, machine.engine.info()).catch((error): undefined => {
    facts.EngineError = messageOf(error);
  });
  const checks = {
    async daemon() {
      if (!daemon)
        facts.NodeError = await hasJoined().then(
          () => '',
          (error) => ('missing' in kernel ? '' : messageOf(error)),
        );
      else {
        const readError = async () => daemon.local().error || (await daemon.readiness()).pendingReason;
        // The number of adopted tasks, for one, changes while a node makes progress.
        facts.NodeError = (await findLasting(machine, async () => [await readError()].filter(Boolean))).join();
      }
    },
    async engine() {
      facts.Versions.engine = (await engine)?.version ?? '';
    },
    capabilities: () => inspectCapabilities(machine, facts),
    disks: async () => inspectDisks(machine, (await engine)?.dataDirectory, facts),
    async ports() {
      if (!(await hasJoined())) {
        await checkPortFree(listen).catch((error) => {
          facts.UnusablePorts[`${listen.port}/tcp`] = messageOf(error);
        });
      } else if (dataPathPort === 0)
        throw new Error("the cluster's ports are known only while the daemon is running and can reach a manager");
      const conflict = await tunnelPortConflict(tools(), tunnelPort, machine.random);
      if (conflict) facts.UnusablePorts[`${tunnelPort}/udp`] = conflict;
    },
    async firewall() {
      // In a cluster, real packets tell whether these ports are open.
      const ports = (await hasJoined()) ? [] : [`${listen.port}/tcp`, `${tunnelPort}/udp`];
      facts.Obstacles = await findLasting(machine, () => findFirewallObstacles(tools(), ports));
    },
    async 'network-state'() {
      if (!daemon) throw new Error('needs the daemon');
      if (!isMember) throw notApplicable('this node is not in a cluster');
      if (daemon.local().nodeID === '') throw new Error('this node has not rejoined its cluster');
      facts.NetworkDifferences = (
        await findLasting(machine, async () => (await daemon.verifyNetworks()).differences)
      ).slice(0, 100);
    },
  };
  await Promise.all(
    Object.entries(checks).map(([name, check]) =>
      withTimeLimit(clock, check_ms_max, check()).catch((error) => {
        facts[codeOf(error) === 'not-supported' ? 'Skipped' : 'Unknown'][name] = messageOf(error);
      }),
    ),
  );
  return structuredClone(facts); // a check that took too long may still write
}

/** Throws what the daemon would throw for these options. */
export async function inspectWithoutDaemon(options: DaemonOptions): Promise<MachineFacts> {
  const log = Object.assign(createLog('error'), { silent: true });
  validateDaemonOptions(options);
  metricsAddress(options);
  dashboardAddress(options);
  const apiSockets = apiAddresses(options, log).flatMap((host) => ('path' in host ? host.path : []));
  const engine = new DockerEngine(
    () => engineSocketPath(options.engineSocket.replace(/^unix:\/\//, ''), apiSockets),
    systemClock,
  );
  const kernel = process.geteuid?.() === 0 ? systemTools : { missing: 'needs root' };
  const runtime = { clock: systemClock, random: systemRandom, log, limitations: new NodeLimitations(systemClock) };
  const keepAlive = setInterval(() => {}, check_ms_max); // the clock's timers do not keep the process alive
  try {
    return await inspectMachine({ ...runtime, options, engine, kernel, daemon: undefined }, 0);
  } finally {
    clearInterval(keepAlive);
    engine.reset();
  }
}

/** What two looks in a row find. */
async function findLasting<T>({ clock }: Runtime, find: () => Promise<T[]>): Promise<T[]> {
  const first = new Set((await find()).map((one) => JSON.stringify(one)));
  if (first.size === 0) return [];
  await waitAtMost(clock, settle_ms, () => {});
  return (await find()).filter((one) => first.has(JSON.stringify(one)));
}

async function inspectCapabilities(machine: InspectedMachine, facts: MachineFacts): Promise<void> {
  const { kernel, daemon, options, limitations } = machine;
  facts.Limitations = limitations?.list() ?? [];
  if ('missing' in kernel) {
    if (daemon) return; // its limitations say so
    throw new Error(kernel.missing);
  }
  facts.TrackedConnections = Number(kernel.sysctl('net/netfilter/nf_conntrack_count') ?? 0);
  facts.TrackedConnectionsMax = Number(kernel.sysctl('net/netfilter/nf_conntrack_max') ?? 0);
  for (const tool of ['ip', 'bridge', 'nft', 'iptables', 'conntrack'] as const) {
    facts.Versions[tool] = await kernel.run(tool, [tool === 'nft' ? '-v' : '-V']).then(
      (output) => output.trim(),
      (error) => {
        if (codeOf(error) !== 'not-found') throw error;
        if (tool !== 'conntrack' || options.dataPlane !== 'user-space') facts.MissingTools.push(messageOf(error));
        return '';
      },
    );
  }
  if (daemon) return;
  // Probes would disturb those of a daemon. Taking its lock instead would leave one that starts now without networking.
  if (readFileSync('/proc/net/unix', 'utf8').includes('@shoal-kernel-networking'))
    throw new Error('a daemon is using the kernel');
  const { tunnelUnsupportedReason } = await selectKernelFeatures(
    { ...options, dataPlane: options.dataPlane === 'kernel' ? 'auto' : options.dataPlane },
    kernel,
    machine,
  );
  limitations?.set('tunnel-unavailable', tunnelUnsupportedReason);
  await detectEncryptionSupport(kernel, machine);
  facts.Limitations = limitations?.list() ?? [];
}

async function inspectDisks({ options }: InspectedMachine, engineDirectory: string | undefined, facts: MachineFacts) {
  const { diskReserve: reserve } = options;
  if (isReserveOff(reserve)) throw notApplicable('--min-free-disk is 0');
  const measure = async (directory: string) => {
    const lacks = (await isReadOnlyDisk(directory, true))
      ? 'read-only'
      : findDiskShortage(await statfs(directory), reserve);
    if (lacks) facts.DiskShortages[directory] = lacks;
  };
  let stateDirectory = resolve(options.stateDirectory);
  while (!existsSync(stateDirectory)) stateDirectory = dirname(stateDirectory);
  await measure(stateDirectory);
  if (!engineDirectory) throw new Error('the engine has not reported its data directory');
  if (!existsSync(engineDirectory))
    throw notApplicable(`${engineDirectory} of the engine is not visible to the daemon`);
  await measure(engineDirectory);
}
