import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import winston from 'winston';
import type { InitRequest, JoinRequest } from '../../src/api/backend.js';
import { Daemon } from '../../src/daemon/daemon.js';
import type { DaemonDependencies, RaftMemberOptions } from '../../src/daemon/dependencies.js';
import { type LocalWorker, removeNodeResources, startLocalWorker } from '../../src/daemon/membership/local-worker.js';
import { openRaft, prepareRaft } from '../../src/daemon/membership/raft.js';
import { type DaemonOptions, defaultDaemonOptions } from '../../src/daemon/options.js';
import { type Clock, systemClock } from '../../src/model/async/clock.js';
import { complete } from '../../src/model/encoding/codec.js';
import { ShoalError } from '../../src/model/errors.js';
import { systemRandom } from '../../src/model/random.js';
import type { NodeDisks } from '../../src/worker/disk-watch.js';
import { freePort } from './net.js';
import type { RaftGroup } from './raft/raft-group.js';
import { SimulatedEngine } from './worker/simulated-engine.js';

async function noSocket(): Promise<never> {
  throw new ShoalError('unavailable', 'a simulated engine has no socket');
}

export const initRequest = (request: Partial<InitRequest> = {}): InitRequest => ({
  listenAddress: '',
  advertiseAddress: '',
  dataPathAddress: '',
  dataPathPort: 0,
  defaultAddressPool: [],
  subnetSize: 24,
  forceNewCluster: false,
  availability: 'active',
  spec: complete('SwarmSpec', {}),
  ...request,
});

export const joinRequest = (token: string, remote: string, request: Partial<JoinRequest> = {}): JoinRequest => ({
  listenAddress: '',
  advertiseAddress: '',
  dataPathAddress: '',
  remoteAddresses: [remote],
  token,
  availability: 'active',
  ...request,
});

/** Daemons in this process, on loopback, with simulated engines; over Raft, or over a group that agrees without it. */
export class Daemons {
  readonly #directories: string[] = [];
  readonly #running: Daemon[] = [];
  /** Each daemon's engine, which outlives it. */
  readonly engines = new Map<Daemon, SimulatedEngine>();
  readonly #engineOf = new Map<string, SimulatedEngine>();
  readonly #optionsOf = new Map<Daemon, DaemonOptions>();
  readonly #workers = new Map<string, LocalWorker>();

  /** Of the daemons that are started from now on. */
  clock: Clock = systemClock;
  /** Undefined: their disks are not watched. */
  statfs: NodeDisks['statfs'] | undefined;
  /** Called when a daemon takes part in its group, before it knows that it does. */
  raftOpened: (place: RaftMemberOptions) => void = () => {};

  constructor(private readonly group?: RaftGroup) {}

  async options(): Promise<DaemonOptions> {
    const stateDirectory = await mkdtemp(join(tmpdir(), 'shoal-daemon-'));
    this.#directories.push(stateDirectory);
    const listenAddress = `127.0.0.1:${await freePort()}`;
    return { ...defaultDaemonOptions, stateDirectory, listenAddress, logLevel: 'error' };
  }

  async start(options: DaemonOptions): Promise<Daemon> {
    const daemon = this.create(options);
    await daemon.start();
    return daemon;
  }

  /** A daemon that is still to be started. */
  create(options: DaemonOptions): Daemon {
    const log = winston
      .createLogger({
        level: process.env.SHOAL_TEST_LOG ?? 'error',
        silent: process.env.SHOAL_TEST_LOG === undefined,
        format: winston.format.combine(winston.format.timestamp(), winston.format.json()),
        transports: [new winston.transports.Console()],
      })
      .child({ at: options.listenAddress });
    const { clock } = this;
    const engine = this.#engineOf.get(options.stateDirectory) ?? new SimulatedEngine(systemClock);
    this.#engineOf.set(options.stateDirectory, engine);
    const parts: DaemonDependencies = {
      clock,
      random: systemRandom,
      log,
      connectEngine: noSocket,
      connectEngineBuffered: noSocket,
      prepareRaft: async (directory, sealer) => {
        if (this.group === undefined) await prepareRaft(directory, sealer);
      },
      openRaft: async (place) => {
        const { group } = this;
        const open = async () => {
          if (group === undefined) return openRaft(place, { clock, random: systemRandom, log });
          const node = await group.open(place.self, place.stateMachine, place.isFirst);
          return { node, close: () => node.stop(), supportsLevel: () => true };
        };
        const opened = await open();
        this.raftOpened(place);
        return opened;
      },
      startWorker: (place) => {
        const worker = startLocalWorker(place, {
          engine,
          hostname: options.listenAddress,
          labels: options.labels,
          genericResources: options.genericResources,
          disks: this.statfs && { ...options, reserve: options.diskReserve, statfs: this.statfs },
          publishAddress: '127.0.0.1',
          apiPorts: [],
          kernelTools: undefined,
          kernelPlane: undefined,
          encryption: { unsupportedReason: 'the kernel is not ours' },
          clock,
          random: systemRandom,
          log,
        });
        this.#workers.set(options.stateDirectory, worker);
        return worker;
      },
      removeNodeResources: (nodeID) => removeNodeResources(nodeID, { engine, kernelTools: undefined, clock, log }),
    };
    const daemon = new Daemon(parts, options, { Version: 'test', Build: '' });
    this.engines.set(daemon, engine);
    this.#running.push(daemon);
    this.#optionsOf.set(daemon, options);
    return daemon;
  }

  directoryOf(daemon: Daemon): string {
    return this.optionsOf(daemon).stateDirectory;
  }

  optionsOf(daemon: Daemon): DaemonOptions {
    return this.#optionsOf.get(daemon)!;
  }

  /** The worker's side of the daemon that has this state directory. */
  workerOf(directory: string): LocalWorker {
    return this.#workers.get(directory)!;
  }

  async close(): Promise<void> {
    for (const daemon of this.#running.splice(0)) await daemon.stop();
    for (const directory of this.#directories.splice(0)) await rm(directory, { recursive: true, force: true });
  }
}
