import { once } from 'node:events';
import { createServer } from 'node:net';

/** An abstract socket: there is one of the name in each network namespace, and it goes with its process. */
const lockName = '\0shoal-kernel-networking';

/**
 * Claims the kernel's networking in this network namespace until the process ends: two daemons would remove each other's configuration. False when
 * another daemon has it. `name`: for a separate claim.
 */
export function lockKernelNetworking(name = lockName): Promise<boolean> {
  const server = createServer((socket) => socket.destroy());
  server.unref().on('error', () => {}); // of a single accept
  return once(server.listen(name), 'listening').then(
    () => true,
    () => false,
  );
}
