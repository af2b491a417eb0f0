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
    const { body } = await getJSON(this.engine, listPath);
    const bridges = Array.isArray(body) ? body.flatMap((network) => bridgeOf(network ?? {}) ?? []) : [];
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

function bridgeOf({ Id: id, Name: name, Driver, Labels, Options }: ListedNetwork): ClusterBridge | undefined {
  const networkID = Labels?.[networkLabel];
  if (typeof id !== 'string' || typeof name !== 'string' || typeof networkID !== 'string') return undefined;
  // See src/worker/networks/bridge-config.ts: bridges of overlay networks do not masquerade, and those of further segments are numbered.
  const isOverlay = Driver === 'bridge' && Options?.['com.docker.network.bridge.enable_ip_masquerade'] === 'false';
  const isNumbered = Number(Labels?.[segmentLabel] ?? 0) > 0;
  const driver = isOverlay ? 'overlay' : String(Driver);
  return { id, name, network: { id: networkID, name: isNumbered ? name.replace(/\.\d+$/, '') : name, driver } };
}
