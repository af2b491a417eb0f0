import { encode } from '../encoding/codec.js';
import type { VolumeDescription } from '../types.js';

// What a node reports is replicated to every manager.
const volumes_max = 5_000;
const volume_bytes_max = 32 * 1024;
const report_bytes_max = 2 * 1024 * 1024;

/** The first of the volumes that fit into a report. */
export function withinReportLimits(volumes: readonly VolumeDescription[]): VolumeDescription[] {
  const kept: VolumeDescription[] = [];
  let left_bytes = report_bytes_max;
  for (const volume of volumes) {
    const size_bytes = encode('VolumeDescription', volume).length;
    if (size_bytes > volume_bytes_max) continue;
    left_bytes -= size_bytes;
    if (left_bytes < 0 || kept.length === volumes_max) break;
    kept.push(volume);
  }
  return kept;
}
