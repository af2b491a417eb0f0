import { compareCodeUnits, splitPair } from '../model/text.js';
import type { NodeDescription } from '../model/types.js';
import type { EngineInfo } from './engine/engine.js';

/** Describes the node from its engine's info; `info` is undefined if the engine was never reached. */
export function nodeDescription(hostname: string, info: EngineInfo | undefined): NodeDescription {
  const plugins = Object.entries(info?.plugins ?? {}).flatMap(([Type, names]) => names.map((Name) => ({ Type, Name })));
  return {
    Hostname: hostname,
    Platform: { Architecture: info?.architecture ?? '', OS: info?.os ?? '' },
    Resources: {
      NanoCPUs: (info?.cpus ?? 0) * 1e9,
      MemoryBytes: info?.memory_bytes ?? 0,
      GenericResources: [...(info?.genericResources ?? [])],
    },
    Engine: {
      EngineVersion: info?.version ?? '',
      Labels: Object.fromEntries((info?.labels ?? []).map(splitPair)),
      Plugins: plugins.sort((a, b) => compareCodeUnits(a.Type, b.Type) || compareCodeUnits(a.Name, b.Name)),
    },
    TLSInfo: null,
    Encryption: null,
    HostNetwork: null,
    Tunnel: null,
    Http: null,
    Limitations: [],
  };
}
