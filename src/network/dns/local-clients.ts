/** What a node knows of one of its containers on overlay networks, and the managers do not: how it is set up to resolve names. */
export interface LocalClient {
  /** Its id, or that of its task. */
  id: string;
  /** Its IPv4 addresses on overlay networks. */
  addresses: readonly string[];
  /** The servers that the node asks for it. None: it has others to ask itself. Undefined: those of its task, or else the node's. */
  forwarders: readonly string[] | undefined;
  /** Whether it has a name server that needs no external access: on its loopback, or on an overlay network. */
  hasInnerServer: boolean;
  /** Whether it is also on a network of the engine that is not internal. */
  hasOtherWayOut: boolean;
  diversion?: Diversion;
}

/** For a container whose engine does not know the node's DNS server: its queries to another server go there instead. */
export interface Diversion {
  /** The container's IPv4 addresses on all networks. */
  sources: readonly string[];
  server: string;
  /** One of its overlay networks: the gateway, and its address there. */
  gateway: string;
  address: string;
}

/** The containers of this node by address. Of two with one address the one that was set last counts. */
export class LocalClients {
  private readonly byID = new Map<string, LocalClient>();
  private readonly byAddress = new Map<string, LocalClient>();

  get all(): LocalClient[] {
    return [...this.byID.values()];
  }

  get(id: string): LocalClient | undefined {
    return this.byID.get(id);
  }

  at(address: string): LocalClient | undefined {
    return this.byAddress.get(address);
  }

  set(client: LocalClient): void {
    this.delete(client.id);
    this.byID.set(client.id, client);
    for (const address of addressesOf(client)) this.byAddress.set(address, client);
  }

  delete(id: string): void {
    const client = this.byID.get(id);
    if (client === undefined) return;
    this.byID.delete(id);
    for (const address of addressesOf(client)) if (this.at(address) === client) this.byAddress.delete(address);
  }
}

const addressesOf = ({ addresses, diversion }: LocalClient) => [...addresses, ...(diversion?.sources ?? [])];
