import type { HostConditions } from '../conditions.js';
import type { CommandOutput } from '../run.js';

/** A host of a test cluster. */
export interface Host {
  readonly index: number;
  readonly name: string;
  /** The advertised address of its daemon, on which published ports listen. */
  readonly address: string;
  readonly engineSocket: string;
  readonly apiSocket: string;
  readonly daemonLog: string;

  /** Starts the host and waits until engine and daemon respond. Does nothing when it is up. */
  start(): Promise<void>;
  /** Kills all processes of the host at once, as in a power failure. Its disk stays; with `disks`, without the unflushed writes. */
  crash(): Promise<void>;
  /** Stops the daemon and the host, and releases their resources. */
  stop(): Promise<void>;

  startDaemon(): Promise<void>;
  /** Signals the daemon and waits until it has exited, except for SIGSTOP and SIGCONT. */
  signalDaemon(name: NodeJS.Signals): Promise<void>;

  /** Version of the engine, or the folder with its programs; undefined for the machine's own. */
  readonly engine: string | undefined;
  /** Replaces the engine as an upgrade of its package does: it stops, and the new one starts with the same containers, images and volumes. */
  replaceEngine(engine: string): Promise<void>;

  /** Folder of the installed Shoal; undefined for the one that this program belongs to. */
  readonly installation: string | undefined;
  /** Replaces the files of Shoal as an upgrade of its package does: the daemon runs on until it is restarted. */
  install(folder: string): Promise<void>;

  /** Disconnects the host from the network; `heal` reconnects it. */
  partition(): Promise<void>;
  heal(): Promise<void>;
  /** Delays everything that the host sends to its network, also after a crash; 0 ends that. */
  setDelay(delay_ms: number): Promise<void>;

  /** Whether the daemon was started with its own clock, so that it can be set. */
  readonly hasOwnClock: boolean;
  /** Sets the clock offset of the daemon (`+400d`). Takes effect within two seconds, or when it starts. */
  setClock(offset: string): void;

  exec(command: readonly string[]): Promise<CommandOutput>;
  /** Like `exec`, on the terminal of this process. Resolves with the exit code. */
  execInteractive(command: readonly string[]): Promise<number>;
  isUp(): boolean;
  isDaemonUp(): Promise<boolean>;
}

export interface HostOptions extends HostConditions {
  /** Version of the engine, or the folder with its programs; undefined for the machine's own. */
  engine?: string;
  /** Folder of the installed Shoal; undefined for the one that this program belongs to. */
  installation?: string;
  /** Each host has a file system of its own for its engine's data and its state directory, which only the host sees. */
  disks?: boolean;
  /** The memory limit of each daemon, together with its child processes. Not for hosts that share an engine. */
  daemonMemory_bytes?: number;
  /** Additional flags for `dockerd`. */
  engineFlags: readonly string[];
  /** Additional flags for `shoal daemon`; undefined to start only the engine. */
  daemonFlags: readonly string[] | undefined;
}
