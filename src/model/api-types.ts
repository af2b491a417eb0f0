import type { ApiType } from './encoding/api-type.js';
import type * as model from './types.js';

export type Service = ApiType<model.Service>;
export type DowntimeResult = ApiType<model.DowntimeResult>;
export type ServiceSpec = ApiType<model.ServiceSpec>;
export type TaskSpec = ApiType<model.TaskSpec>;
export type ContainerSpec = ApiType<model.ContainerSpec>;
export type Task = ApiType<model.Task>;
export type Node = ApiType<model.Node>;
export type NodeSpec = ApiType<model.NodeSpec>;
export type SwarmSpec = ApiType<model.SwarmSpec>;
export type ReplicatedJob = ApiType<model.ReplicatedJob>;
export type ScheduledRun = ApiType<model.ScheduledRun>;
export type PortConfig = ApiType<model.PortConfig>;
export type Mount = ApiType<model.Mount>;
export type NetworkAttachmentConfig = ApiType<model.NetworkAttachmentConfig>;
export type UpdateConfig = ApiType<model.UpdateConfig>;
export type HealthConfig = ApiType<model.HealthConfig>;
export type GenericResource = ApiType<model.GenericResource>;
export type Ulimit = ApiType<model.Ulimit>;
export type Driver = ApiType<model.Driver>;
export type PlacementPreference = ApiType<model.PlacementPreference>;
export type SecretReference = ApiType<model.SecretReference>;
export type ConfigReference = ApiType<model.ConfigReference>;
export type Secret = ApiType<model.Secret>;
export type AccessToken = ApiType<model.AccessToken>;
export type Config = ApiType<model.Config>;
export type Preview = ApiType<model.Preview>;
export type ComposeTakeover = ApiType<model.ComposeTakeover>;
export type TakeoverSurvey = ApiType<model.TakeoverSurvey>;
export type DeployRequest = ApiType<model.DeployRequest>;
export type DeployResult = ApiType<model.DeployResult>;
export type DeployStep = ApiType<model.DeployStep>;
export type StackHistory = ApiType<model.StackHistory>;
export type ImportRequest = ApiType<model.ImportRequest>;
export type ImportResult = ApiType<model.ImportResult>;
export type ExternalCA = ApiType<model.ExternalCA>;

/** The response of GET /swarm. */
export type Swarm = ApiType<model.Cluster>;

/** A network in responses of the API, with the fields that are used here. */
export interface Network {
  Id: string;
  Name: string;
  Created: string;
  Driver: string;
  Scope: string;
  EnableIPv4?: boolean;
  EnableIPv6?: boolean;
  Internal?: boolean;
  Attachable?: boolean;
  Options?: Record<string, string> | null;
  IPAM?: { Config?: Record<string, unknown>[] | null };
  Labels?: Record<string, string> | null;
}
