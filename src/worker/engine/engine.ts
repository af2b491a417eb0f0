// The Docker Engine. In: requests in the terms of engine.ts, container.ts and engine-networks.ts. Out: responses and events in the same terms,
// whatever the engine's version. engine-monitor.ts tracks whether the engine is available.

import type { ContainerHook } from '../../model/service/container-options/hooks.js';
import type { GenericResource, VolumeContents, VolumeDescription } from '../../model/types.js';
import type {
  Container,
  ContainerConfig,
  ContainerEnd,
  ContainerEvent,
  ListedContainer,
  LogConfig,
} from './container.js';
import type { ContainerEvidence } from './container-evidence.js';
import type { EngineNetworks } from './engine-networks.js';
import type { HookResult } from './run-command.js';

/**
 * The node's Docker Engine, as far as the worker needs it. Implemented by docker-engine.ts and, with simulated faults and time, by
 * test/helpers/worker/simulated-engine.ts; test/helpers/worker/engine-contract.ts tests both.
 * All calls throw ShoalError. `unavailable`: the engine cannot be reached, did not answer in time or was `reset`, and the call may have
 * taken effect. Any other code: the engine rejected the call, with its own message.
 */
export interface Engine extends EngineNetworks {
  readonly volumes: EngineVolumes;

  /** Health check: fails fast if the engine does not answer. */
  ping(): Promise<void>;
  info(): Promise<EngineInfo>;

  /** Pulls an image. `auth` is the value of X-Registry-Auth (base64 of JSON). */
  pull(image: string, options: { auth?: string; signal: AbortSignal }): Promise<void>;

  /** When the image got its name on this node, in milliseconds since 1970; undefined if the node does not have it. */
  imageTaggedAt(image: string): Promise<number | undefined>;

  /**
   * Resolves with the container's id. Throws `not-found` ("No such image: …") if the image is not on the node, `name-conflict` if the name
   * is taken. `onWarning` gets what the engine says of options that it ignores.
   */
  create(name: string, config: ContainerConfig, onWarning?: (warning: string) => void): Promise<string>;
  /** What a container without log settings gets, from daemon.json or dockerd's flags. Needs a free container name and an image; throws as `create` does. */
  defaultLogConfig(name: string, image: string): Promise<LogConfig>;
  /** Succeeds if the container is already running. */
  start(id: string): Promise<void>;
  /**
   * Sends the container's stop signal (`StopSignal`), after `grace_ms` the kill signal, and resolves once the container has exited.
   * Succeeds if it is stopped or does not exist.
   */
  stop(id: string, grace_ms: number): Promise<void>;
  /** Throws `not-found` if the container does not exist, `name-conflict` if the name is taken. */
  rename(id: string, name: string): Promise<void>;
  /** As `docker update --restart`. Throws `not-found` if the container does not exist. */
  setRestartPolicy(id: string, name: string, retries_max: number): Promise<void>;
  /**
   * Runs a command in a running container and resolves once it has ended. Throws `unavailable` after `timeout_ms`, or when `signal` is aborted; the
   * command may run on.
   */
  run(id: string, command: ContainerHook, options: HookOptions): Promise<HookResult>;
  /** Removes a running or stopped container and its anonymous volumes. Succeeds if it does not exist. */
  remove(id: string): Promise<void>;
  /** By id or name; undefined if it does not exist. */
  inspect(id: string): Promise<Container | undefined>;
  /** How a container has ended, also one that was removed since. Throws `unavailable` while the engine shuts down, as other calls may not. */
  endOf(id: string): Promise<ContainerEnd>;
  /** Of a container in any phase; its log from `since_ms` on. Throws `not-found` if it does not exist. */
  evidenceOf(id: string, since_ms?: number): Promise<ContainerEvidence>;
  /** Running and stopped containers that were created with all these labels. Containers and events have their `currentLabels`. */
  list(labels: Readonly<Record<string, string>>): Promise<ListedContainer[]>;

  /**
   * Events of containers that have all these labels, from the moment this resolves until the stream ends. Engines drop events for slow
   * listeners: only `list` is reliable.
   */
  events(labels: Readonly<Record<string, string>>, call: (event: ContainerEvent) => void): Promise<EventStream>;

  /** Aborts all calls and streams with `unavailable`. For an engine that hangs. */
  reset(): void;
}

/** The volumes of the node's engine. Implemented by docker-volumes.ts, and simulated beside the engine. Calls throw as those of `Engine` do. */
export interface EngineVolumes {
  /** Without `Anonymous`. The volumes of a plugin that does not answer are left out. */
  list(): Promise<VolumeDescription[]>;
  has(name: string): Promise<boolean>;
  /** The volumes of the containers, running or not, that have all these labels; the newest container first. */
  mounts(labels: Readonly<Record<string, string>>): Promise<MountedVolume[]>;
  /** Compares the files at a container's mount with those of its image. */
  contentsOf(container: MountingContainer, target: string): Promise<VolumeContents>;
  /** Calls back at the next change in the top directory of a listed volume, if the daemon can see that. Returns the function that ends the watch. */
  watch?(name: string, call: () => void): () => void;
  /** Calls back when a volume is created, mounted or removed, from the moment this resolves until the stream ends. */
  events(call: (event: VolumeEvent) => void): Promise<EventStream>;
}

export interface MountedVolume {
  name: string;
  target: string;
  isReadOnly: boolean;
  /** Of the container. */
  labels: Readonly<Record<string, string>>;
  container?: MountingContainer;
}

export interface MountingContainer {
  id: string;
  imageID: string;
  phase: 'created' | 'running' | 'exited';
  /** Of all its mounts. */
  targets: readonly string[];
}

export interface VolumeEvent {
  /** `prune` names no volume, and is all that older engines say of those that it removed. */
  kind: 'create' | 'mount' | 'destroy' | 'prune';
  name: string;
  /** A mount through which a container can change the volume. */
  isWritableMount: boolean;
}

export interface EventStream {
  /** Resolves with the reason once the stream has ended. */
  readonly ended: Promise<string>;
  close(): void;
}

export interface EngineInfo {
  version: string;
  os: string;
  /** As in `uname -m`: x86_64, aarch64. */
  architecture: string;
  cpus: number;
  memory_bytes: number;
  /** `key=value`. */
  labels: readonly string[];
  /** From dockerd's --node-generic-resource. */
  genericResources: readonly GenericResource[];
  /** Names by type: Volume, Network, Log, Authorization. */
  plugins: Readonly<Record<string, readonly string[]>>;
  /** The host's user and group for a container's root. Not root if the engine uses user namespaces (--userns-remap). */
  containerRoot: { uid: number; gid: number };
  /** Whether SELinux denies containers access to files without their label (--selinux-enabled). */
  labelsFiles: boolean;
  /** Where it keeps images, containers and volumes (--data-root). */
  dataDirectory?: string;
  /** With --firewall-backend=nftables, whose rules Shoal's cannot overrule. */
  filtersByNftables?: boolean;
  /** Of memory, cpu and pids: those for which the kernel has no cgroup controller. */
  unsupportedLimits?: readonly string[];
}

export interface HookOptions {
  timeout_ms: number;
  signal?: AbortSignal;
  /** A paused container is resumed, as a stop would do. Otherwise the command waits for the end of the pause. */
  resumes?: boolean;
}
