import type Docker from 'dockerode';
import type { ManagerBackend } from '../../api/backend.js';
import { getJSON } from '../../api/engine/engine-request.js';
import { Limiter } from '../../model/async/limiter.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import type { Node } from '../../model/types.js';
import { labelNames } from '../../worker/container/labels.js';
import type { ListedContainer } from '../../worker/engine/container.js';
import { parseContainerSummary } from '../../worker/engine/docker-responses.js';
import { failureMessage } from '../../worker/engine/failure-message.js';

export interface NodeInventory {
  node: Node;
  /** Without Shoal's tasks. */
  containers: ListedContainer[];
  networks: Docker.NetworkInspectInfo[];
}

const concurrentNodes = 20;
const timeout_ms = 30_000;

/** Throws `unavailable`. */
export async function getFromEngine<T>({ nodes }: ManagerBackend, node: Node, path: string): Promise<T> {
  const { response, body } = await getJSON(() => nodes.connectEngineOf(node), path, timeout_ms);
  if (response.statusCode !== 200) throw new ShoalError('unavailable', failureMessage(response, JSON.stringify(body)));
  return body as T;
}

/** What the engines of all ready nodes have. `errors`: a sentence for each that did not respond. `inTime` may end the wait for a node early. */
export async function readInventories(
  manager: ManagerBackend,
  inTime = (reading: Promise<NodeInventory>) => reading,
): Promise<{ inventories: NodeInventory[]; errors: string[] }> {
  const [limiter, errors] = [new Limiter(concurrentNodes), [] as string[]];
  const read = async (node: Node): Promise<NodeInventory> => {
    const listed = await getFromEngine<Docker.ContainerInfo[]>(manager, node, '/containers/json?all=1');
    const containers = listed.map(parseContainerSummary).filter(({ labels }) => !labels[labelNames.specHash]);
    return { node, containers, networks: containers.length > 0 ? await getFromEngine(manager, node, '/networks') : [] };
  };
  const tryRead = (node: Node) =>
    inTime(limiter.run(() => read(node))).catch((thrown) => {
      errors.push(`node ${nodeDisplayName(node)}: its containers cannot be listed: ${messageOf(thrown)}`);
      return [];
    });
  const ready = [...(await manager.read()).list('Node')].filter(({ Status }) => Status?.State === 'ready');
  return { inventories: (await Promise.all(ready.map(tryRead))).flat(), errors };
}
