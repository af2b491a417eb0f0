import { sha256Hex } from '../../model/sha256.js';

/** The parts of an engine's answer about an image that decide what its containers do. */
export interface ImageContent {
  Os?: string;
  Architecture?: string;
  RootFS?: { Layers?: string[] | null } | null;
  Config?: Readonly<Record<string, unknown>> | null;
}

/** Engines before API 1.50 show further fields, which no container inherits. */
const inherited = [
  'Cmd',
  'Entrypoint',
  'Env',
  'ExposedPorts',
  'Healthcheck',
  'Labels',
  'Shell',
  'StopSignal',
  'User',
  'Volumes',
  'WorkingDir',
];

/**
 * Identifies an image by its layers and settings, as `sha256:…`. Its ID will not do: the two image stores give one image different ones, and BuildKit gives
 * an unchanged build a new one each time.
 */
export function imageKey({ Os, Architecture, RootFS, Config }: ImageContent): string {
  const content = [Os, Architecture, RootFS?.Layers ?? [], inherited.map((field) => canonical(Config?.[field]))];
  return `sha256:${sha256Hex(JSON.stringify(content))}`;
}

/** Engines show what is empty as null, as empty, or not at all. */
function canonical(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value || null;
  const items = Array.isArray(value) ? value : Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return items.length === 0 ? null : items;
}
