import { formatBytes } from '../../model/units.js';
import { type MeasuredNode, measureUse } from './measure-node.js';

const consumers_max = 3;

/**
 * See NodeFeature.relieveDisk. It names only kinds of data, since callers who are limited to other stacks can read a node's status. Throws if the
 * engine does not respond.
 */
export async function relieveDisk(node: MeasuredNode): Promise<string> {
  await node.unused.expireEarly();
  const { Images, Containers, Volumes, BuildCache, TaskLogs, Size, Free } = await measureUse(node);
  const sizes = {
    volumes: Volumes,
    images: Images,
    'task logs': TaskLogs,
    'build cache': BuildCache,
    'files in containers': Containers,
  };
  const parts = Object.entries(sizes).map(([what, bytes]) => ({ what, bytes: Number(bytes) }));
  // Unknown (NaN) if any part is.
  const rest_bytes = parts.reduce((rest, { bytes }) => rest - bytes, Number(Size) - Number(Free));
  return [...parts, { what: 'host directories and other files', bytes: rest_bytes }]
    .filter(({ bytes }) => bytes > 0)
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, consumers_max)
    .map(({ what, bytes }) => `${what} (${formatBytes(bytes)})`)
    .join(', ');
}
