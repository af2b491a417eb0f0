/** What the options of a service's containers become in the request that creates a container (POST /containers/create). */
export interface EngineOptions {
  Domainname?: string;
  MacAddress?: string;
  HostConfig?: EngineHostOptions;
}

/** Fields of the request's HostConfig, in the Engine API's terms. */
export interface EngineHostOptions {
  Privileged?: boolean;
  Devices?: { PathOnHost: string; PathInContainer: string; CgroupPermissions: string }[];
  DeviceCgroupRules?: string[];
  DeviceRequests?: DeviceRequest[];
  Runtime?: string;
  ShmSize?: number;
  /** Options of mount(8) by target. */
  Tmpfs?: Record<string, string>;
  NetworkMode?: string;
  PidMode?: string;
  IpcMode?: string;
  /** Containers, each with `:ro` or `:rw` if it is set. */
  VolumesFrom?: string[];
  UTSMode?: string;
  UsernsMode?: string;
  CgroupnsMode?: string;
  CgroupParent?: string;
  CpuShares?: number;
  CpusetCpus?: string;
  CpusetMems?: string;
  /** Microseconds, as the three below. */
  CpuPeriod?: number;
  CpuQuota?: number;
  CpuRealtimePeriod?: number;
  CpuRealtimeRuntime?: number;
  /** Memory plus swap; -1: unlimited. */
  MemorySwap?: number;
  MemorySwappiness?: number;
  OomKillDisable?: boolean;
  BlkioWeight?: number;
  BlkioWeightDevice?: { Path: string; Weight: number }[];
  /** Bytes or operations a second. */
  BlkioDeviceReadBps?: DeviceRate[];
  BlkioDeviceWriteBps?: DeviceRate[];
  BlkioDeviceReadIOps?: DeviceRate[];
  BlkioDeviceWriteIOps?: DeviceRate[];
  StorageOpt?: Record<string, string>;
  Annotations?: Record<string, string>;
  SecurityOpt?: string[];
}

export interface DeviceRate {
  Path: string;
  Rate: number;
}

export interface DeviceRequest {
  Driver: string;
  /** -1: all. */
  Count: number;
  DeviceIDs?: string[];
  /** Alternatives, each a set of capabilities that a device must have. */
  Capabilities: string[][];
  Options?: Record<string, string>;
}

/** Joins lists and maps; of other values the later one applies. */
export function mergeOptions<T extends object>(a: T, b: Partial<T>): T {
  const merged = { ...a } as Record<string, unknown>;
  for (const [key, value] of Object.entries(b)) {
    const before = merged[key];
    if (Array.isArray(before) && Array.isArray(value)) merged[key] = [...before, ...value];
    else if (isObject(before) && isObject(value)) merged[key] = mergeOptions(before, value);
    else merged[key] = value;
  }
  return merged as T;
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;
