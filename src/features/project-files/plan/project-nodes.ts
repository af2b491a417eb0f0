import { Limiter } from '../../../model/async/limiter.js';
import type { NodeEndpoint } from '../../../model/encoding/rpc.js';
import { codeOf, messageOf, ShoalError } from '../../../model/errors.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type { Checkout, FileComparison, Node, RecognisedCheckout } from '../../../model/types.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import type { UploadEntry } from '../../../model/volume/upload-format.js';
import { callOnce } from '../../../security/grpc-calls.js';
import type { View } from '../../../store/view.js';

/** A node's first helper container imports an image. */
const timeout_ms = 150_000;
const concurrentCalls_max = 20;

/** What a manager asks nodes about a project. */
export class ProjectNodes {
  constructor(
    private readonly view: View,
    private readonly ownID: string,
    private readonly endpointOf: (node: Node) => NodeEndpoint,
  ) {}

  /** Whether the client runs on a node, and that node's engine sees its directory. */
  async recognise(checkout: Checkout): Promise<RecognisedCheckout> {
    for (const node of checkout.Machine ? [...this.view.list('Node')] : []) {
      const isNamed = node.Description?.Hostname === checkout.Hostname && node.Status?.State === 'ready';
      if (node.ID !== this.ownID && !isNamed) continue;
      const { address, credentials } = this.endpointOf(node);
      const found = await callOnce('NodeProjects', 'Recognise', address, checkout, { credentials, timeout_ms }).catch(
        (error) => {
          if (codeOf(error) === 'unknown-method' && !isNamed) return undefined;
          throw failedOn(node, `cannot find out whether it has ${checkout.Directory}`, error);
        },
      );
      if (found?.IsSameMachine) return found;
    }
    return { IsSameMachine: false, IsSameDirectory: false };
  }

  /** Compares with the nodes on which tasks use the source, or else with all. Throws if the only ones that may have it do not respond. */
  async compare(Source: string, entries: readonly UploadEntry[]): Promise<FileComparison[]> {
    const all = [...this.view.list('Node')];
    const users = all.filter(({ ID }) =>
      [...this.view.tasksOfNode(ID)].some(
        ({ Status, Spec }) => Status?.State === 'running' && hostMountsOf(Spec).some(({ path }) => path === Source),
      ),
    );
    const request = { Source, Entries: JSON.stringify(entries) };
    const limiter = new Limiter(concurrentCalls_max);
    const found: FileComparison[] = [];
    let failure: Error | undefined;
    const ask = async (node: Node) => {
      try {
        const { address, credentials } = this.endpointOf(node);
        found.push(await callOnce('NodeProjects', 'Compare', address, request, { credentials, timeout_ms }));
      } catch (error) {
        failure = failedOn(node, `cannot inspect ${Source}`, error);
      }
    };
    const askAll = (nodes: Node[]) => Promise.all(nodes.map((node) => limiter.run(() => ask(node))));
    await askAll(users);
    if (!found.some(hasContent)) await askAll(all.filter((node) => !users.includes(node)));
    if (failure && !found.some(hasContent)) throw failure;
    return found;
  }
}

export const hasContent = ({ Kind }: FileComparison): boolean => Kind !== 'missing' && Kind !== 'empty';

const failedOn = (node: Node, what: string, error: unknown) =>
  new ShoalError('failed-precondition', `node ${nodeDisplayName(node)} ${what}: ${messageOf(error)}`);
