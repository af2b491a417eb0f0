import { type DiskReserve, defaultDiskReserve } from '../model/node/disks.js';
import type { GenericResource } from '../model/types.js';
import type { BackupSettings } from './scheduled-backups.js';

/** The options of `shoal daemon`. */
export interface DaemonOptions {
  /** Contains all persistent state: node.json, certificates/, raft/. */
  stateDirectory: string;
  /** Where the API is served: `unix:///path`, a plain path, or `tcp://host:port` (with TLS, or --tls=false). */
  apiHosts: readonly string[];
  /** Group that may use the API's unix sockets; undefined: not said, `defaultGroup` where the daemon may give them to it. */
  group: string | undefined;
  /** TLS on TCP; undefined: not said. */
  tls: boolean | undefined;
  /** Clients on TCP must show a certificate of --tlscacert. */
  tlsVerify: boolean;
  /** Paths of PEM files. */
  tlsCACert: string;
  tlsCert: string;
  tlsKey: string;
  /** The local Docker Engine's socket. */
  engineSocket: string;
  /** Cluster port for `swarm init` and `swarm join` calls that name none, `host:port`. */
  listenAddress: string;
  /** Address (or interface) other nodes reach this one at, for calls that name none; '' finds it out. */
  advertiseAddress: string;
  /** Address that published ports listen on; '' is all of the node's. */
  publishAddress: string;
  /** Where published ports are balanced; `auto`: in the kernel where that is possible. */
  dataPlane: 'auto' | 'kernel' | 'user-space';
  /** Name shown by `node ls`; '' is the machine's host name. */
  hostname: string;
  /** Engine labels of this node, as in `node.labels`-free constraints `engine.labels.x==y`; added to those of the engine. */
  labels: Readonly<Record<string, string>>;
  /** Generic resources, such as GPUs; added to those of the engine. */
  genericResources: readonly GenericResource[];
  /** How long images are kept that the cluster brought, and nothing needs any longer. */
  imageRetention_ms: number;
  /** With less free on its engine's disk, the node gets no new tasks. */
  diskReserve: DiskReserve;
  /** Redis (redis:// or rediss://) that keeps the cluster's events for all managers; '' keeps them in memory. */
  eventStoreURL: string;
  /** Undefined: no backups by itself. */
  backups: BackupSettings | undefined;
  /** Program that publishes and removes the TXT records for certificates of wildcards; '': none. */
  acmeDNSCommand: string;
  logLevel: 'error' | 'warn' | 'info' | 'debug';
  /** `host:port` that serves metrics and health, without authentication; '' does not. */
  metricsAddress: string;
  /** `host:port` that serves the dashboard and the API over TLS, to holders of access tokens; '' does not. */
  dashboardAddress: string;
}

export const defaultGroup = 'docker';

export const defaultDaemonOptions: DaemonOptions = {
  stateDirectory: '/var/lib/shoal',
  apiHosts: ['unix:///var/run/shoal.sock'],
  group: undefined,
  tls: undefined,
  tlsVerify: false,
  tlsCACert: '',
  tlsCert: '',
  tlsKey: '',
  engineSocket: '/var/run/docker.sock',
  listenAddress: '0.0.0.0:2377',
  advertiseAddress: '',
  publishAddress: '',
  dataPlane: 'auto',
  hostname: '',
  labels: {},
  genericResources: [],
  imageRetention_ms: 3_600_000,
  diskReserve: defaultDiskReserve,
  eventStoreURL: '',
  backups: undefined,
  acmeDNSCommand: '',
  logLevel: 'info',
  metricsAddress: '',
  dashboardAddress: '',
};
