import type { Runtime } from '../../model/runtime.js';
import { nodeDisk } from '../../raft/log/node-disk.js';
import { ReserveFile } from '../../raft/log/reserve.js';

/** Failed tasks get the first half at most. deploy/shoal.socket releases a quarter at each boot, before the engine starts. */
const size_bytes = 32 * 1024 ** 2;
const container_bytes = 1024 ** 2;

/** Holds disk space for the engine, which can start neither itself nor a container without any. The result releases enough for a container. */
export async function holdEngineReserve(stateDirectory: string, { clock, log }: Runtime): Promise<() => void> {
  const reserve = new ReserveFile(await nodeDisk(stateDirectory), { size_bytes, user: 'the engine', clock, log });
  return () => void reserve.release(container_bytes);
}
