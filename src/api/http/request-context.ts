import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { ShoalError } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import { parseUnsignedInteger } from '../../model/unsigned-integer.js';
import type { View } from '../../store/view.js';
import type { AccessControl, ConnectionGrant } from '../access/access-control.js';
import type { Caller } from '../access/caller.js';
import type { Backend, ManagerBackend } from '../backend.js';
import type { ReplicaHistory } from '../dashboard/replica-history.js';
import type { EngineConnections, EngineRouter } from '../engine/engine-router.js';
import type { RegistryLookup, RegistryLookups } from '../engine/registry-lookups.js';
import type { MetricsRegistry } from '../metrics/metrics-registry.js';
import type { Monitoring } from '../metrics/monitoring.js';
import type { EventLog } from '../system/event-log.js';
import type { ApiLimits } from './request-limits.js';

// What handlers need to read a request (request-body.ts, filters.ts) and to respond (response.ts) meets here.

/** Shared by all handlers. */
export interface Api extends Runtime {
  backend: Backend;
  engines: EngineRouter;
  registries: RegistryLookups;
  events: EventLog;
  replicas: ReplicaHistory;
  limits: ApiLimits;
  metrics: MetricsRegistry;
  monitoring: Monitoring;
  access: AccessControl;
  /** Serves the API on a connection to one of the daemon's helper programs. */
  serve(connection: Duplex, grant: ConnectionGrant): void;
  /** What registries have said of images, by name and login, where several requests are to go by the same answers. */
  registryDigests?: Map<string, Promise<RegistryLookup>>;
  /** Where several requests have one answer: it gets the nodes that were silent about each image, and they warn of none. */
  silentNodes?: Map<string, readonly string[]>;
  /** Its requests are the steps of this deployment, which is reviewed as a whole. */
  deploymentID?: string;
  /** The whole cluster before the deployment's first step. */
  beforeDeployment?: View;
  /** In the steps of a deployment: it is a dry run. */
  isDryDeployment?: boolean;
  /** The deployment's client has said which bind mounts are relative to its project. */
  hasProjectPlan?: boolean;
  /** Its updates are those of a stack's rollback. `restoredImages`: the services that also lose automatic image updates, by name. */
  stackRollback?: { restoredImages: readonly string[]; runsJobs: boolean } | undefined;
}

/** One request and its response. */
export interface RequestContext {
  request: IncomingMessage;
  response: ServerResponse;
  /** Known once the request was admitted. */
  caller: Caller;
  /** For a step of a build that may run on another node. */
  builder?: EngineConnections;
  /** Aborted once the response is complete or the client has disconnected. Everything that a response uses must end with it. */
  closed: AbortSignal;
  /** Minor of the API version that the client speaks: 47 for v1.47. */
  minor: number;
  /** Whether the request named its version. */
  hasExplicitVersion: boolean;
  /** Without version prefix and query, percent-encoded. */
  path: string;
  query: URLSearchParams;
  /** Decoded path parameters, by their name in the route's pattern. */
  params: Readonly<Record<string, string>>;
  /** Of a request that offers another protocol: the connection, and what was received after the request. */
  upgrade?: { socket: Duplex; head: Buffer };
}

export type Handler = (api: Api, context: RequestContext) => Promise<void>;

/** The manager that this node is; throws `not-a-manager` in Docker's words when it is none. */
export function requireManager(api: Api): ManagerBackend {
  const manager = api.backend.manager();
  if (manager !== undefined) return manager;
  const { state, error, managerPhase } = api.backend.local();
  if (state === 'error') {
    throw new ShoalError('not-a-manager', `This node could not rejoin its cluster: ${error}`);
  }
  if (state === 'locked') {
    throw new ShoalError(
      'not-a-manager',
      'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.',
    );
  }
  if (managerPhase !== undefined) {
    throw new ShoalError('not-a-manager', `This manager is ${managerPhase}. Try again later, or use another manager.`);
  }
  throw new ShoalError(
    'not-a-manager',
    state === 'active'
      ? "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run this command on a manager node or promote the current node to a manager."
      : state === 'pending'
        ? 'This node is not a swarm manager. Manager is being prepared or has trouble connecting to the cluster.'
        : 'This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.',
  );
}

/** A boolean query parameter, by Docker's reading (httputils BoolValue): empty, 0, no, false and none are false. */
export function booleanParameter(context: RequestContext, name: string, defaultValue = false): boolean {
  const value = context.query.get(name);
  if (value === null) return defaultValue;
  return !['', '0', 'no', 'false', 'none'].includes(value.trim().toLowerCase());
}

/** The `version` query parameter of an update. Throws `invalid-argument` in Docker's words when it is no number. */
export function versionParameter(context: RequestContext, kind: string): number {
  const text = context.query.get('version') ?? '';
  const value = parseUnsignedInteger(text);
  if (value === undefined) {
    throw new ShoalError(
      'invalid-argument',
      `invalid ${kind} version '${text}': strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`,
    );
  }
  return value;
}
