import { objectPath } from '../../../cli/base/client/client.js';
import type { CommandContext } from '../../../cli/base/context.js';
import type { Info } from '../../../cli/system/info.js';
import type { Node } from '../../../model/api-types.js';
import { rootCommand, SetupError } from '../setup-error.js';
import type { RemoteServer } from '../ssh/remote-server.js';

const ready_ms_max = 60_000;

/** Resolves once the server's node is ready. Until then, doctor does not know its limitations. */
export async function waitForNode({ client, clock, sleep }: CommandContext, server: RemoteServer): Promise<Node> {
  const id = (await server.client.get<Info>('/info')).Swarm?.NodeID ?? '';
  const end_ms = clock.monotonic() + ready_ms_max;
  for (; ; await sleep(250)) {
    const node = await client.get<Node>(objectPath('nodes', id));
    if (node.Status?.State === 'ready') return node;
    if (clock.monotonic() < end_ms) continue;
    throw new SetupError(
      `${server.name} has joined, but is not ready`,
      node.Status?.Message || 'it has not reported to a manager',
      'Check the server.',
      rootCommand(server, 'shoal doctor'),
    );
  }
}
