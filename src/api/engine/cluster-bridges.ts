import { ShoalError } from '../../model/errors.js';
import { networkLabel, segmentLabel } from '../../worker/networks/network-labels.js';
import { type EngineTransport, getJSON } from './engine-request.js';

/** A network of an engine that stands for a network of the cluster on its node. */
export interface ClusterBridge {
  id: string;
  name: string;
  /** What clients know it as. */
  network: { id: string; name: string; driver: string };
}

interface ListedNetwork {
  Id?: unknown;
  Name?: unknown;
  Driver?: unknown;
  Labels?: Record<string, unknown> | null;
  Options?: Record<string, unknown> | null;
}

/** The oldest are forgotten beyond it; an engine has a few dozen at a time. */
const networks_max = 10_000;
const listPath = `/networks?filters=${encodeURIComponent(JSON.stringify({ label: [networkLabel] }))}`;

/** Which networks of one engine are those of the cluster. The labels of a network never change, so the engine is asked once about each. */
export class ClusterBridges {
  /** By the engine's ID; undefined for a network of its own. Removed ones stay, for their last events. */
  readonly #known = new Map<string, ClusterBridge | undefined>();

  constructor(private readonly engine: EngineTransport) {}

  /** Those that the engine has now. Throws `unavailable`. */
  async list(): Promise<ClusterBridge[]> {
    const { response, body } = await getJSON(this.engine, listPath);
    if (!Array.isArray(body)) {
      throw new ShoalError(
        'unavailable',
        `the Docker Engine does not list its networks: status ${response.statusCode}`,
      );
    }
    const bridges = body.flatMap((network) => bridgeOf(network ?? {}) ?? []);
    for (const bridge of bridges) this.#remember(bridge.id, bridge);
    return bridges;
  }

  /** Makes `get` right for these IDs of the engine. Throws `unavailable`. */
  async learn(ids: readonly string[]): Promise<void> {
    if (ids.every((id) => this.#known.has(id))) return;
    await this.list();
    for (const id of ids) if (!this.#known.has(id)) this.#remember(id, undefined);
  }

  get(id: unknown): ClusterBridge | undefined {
    return typeof id === 'string' ? this.#known.get(id) : undefined;
  }

  #remember(id: string, bridge: ClusterBridge | undefined): void {
    this.#known.set(id, bridge);
    if (this.#known.size > networks_max) this.#known.delete(this.#known.keys().next().value!);
  }
}

/** Of bounded length, as it is kept, and may come from another node. */
const isName = (text: unknown): text is string => typeof text === 'string' && text.length <= 256;

function bridgeOf({ Id: id, Name: name, Driver, Labels, Options }: ListedNetwork): ClusterBridge | undefined {
  const networkID = Labels?.[networkLabel];
  if (!isName(id) || !isName(name) || !isName(networkID) || !isName(Driver)) return undefined;
  // See src/worker/networks/bridge-config.ts: bridges of overlay networks do not masquerade, and those of further segments are numbered.
  const isOverlay = Driver === 'bridge' && Options?.['com.docker.network.bridge.enable_ip_masquerade'] === 'false';
  const isNumbered = Number(Labels?.[segmentLabel] ?? 0) > 0;
  const driver = isOverlay ? 'overlay' : Driver;
  return { id, name, network: { id: networkID, name: isNumbered ? name.replace(/\.\d+$/, '') : name, driver } };
}
