import { networkInterfaces } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'winston';
import { messageOf } from '../../model/errors.js';
import { joinHostPort } from '../../model/network/host-port.js';
import type { ClusterListener } from '../../security/access/cluster-listener.js';
import { addressSource, currentAdvertisedAddress, overriddenAddress } from '../addresses/advertised-address.js';
import {
  dialAddress,
  findLocalAddresses,
  findOwnAddresses,
  type LocalAddresses,
} from '../addresses/local-addresses.js';
import { type HostPort, isUnspecified, resolveListenAddress, splitHostPort } from '../addresses/node-addresses.js';
import { isLocalAddress } from '../addresses/probe.js';
import { findSingleNodeMove } from '../addresses/single-node-address.js';
import type { NodeStateFile } from '../state/node-state-file.js';
import type { NodeState } from '../state/state-directory.js';

/** A move restarts the member and replaces tasks with published ports, which the restart of a VPN is not worth. */
const singleNodeMoveDelay_ms = 60_000;
const loopbackHost = '127.0.0.1';

/** The addresses of a member. They are fixed while it runs: when the machine gets others, the member is started again. */
export class MemberAddresses {
  #local: LocalAddresses | undefined;
  #problem = '';
  /** host:port of the cluster port while the machine lacks the listen address. */
  #loopback: string | undefined;
  /** When a single node last had no reason to move. One that starts without its address serves nothing, and does not wait. */
  #settledAt_ms = Number.NEGATIVE_INFINITY;

  /** `configured`: the daemon's --advertise-addr. */
  constructor(
    private readonly stateFile: NodeStateFile,
    private readonly configured: string,
    private readonly log: Logger,
    private readonly findMove = findSingleNodeMove,
  ) {}

  /** The advertised ones while no others were found. */
  get local(): LocalAddresses {
    const { advertiseAddress, dataPathAddress } = this.stateFile.state;
    const { host } = splitHostPort(advertiseAddress, 0, '');
    return this.#local ?? { address: host, dataPathAddress: dataPathAddress || host };
  }

  /** Where to connect to reach the cluster port that is advertised at `address`. */
  readonly dialAddress = (address: string): string =>
    dialAddress(address, { ...this.stateFile.state, listenAddress: this.listenAddress }, this.local);

  get listenAddress(): string {
    return this.#loopback ?? this.stateFile.state.listenAddress;
  }

  /**
   * Opens the cluster port. If its address is gone, a changed --listen-addr of the daemon replaces it. Without one, a manager that may be the only node
   * listens on loopback, since the owner has kept the port off other networks; this then resolves with the error.
   */
  async listen(
    listener: Pick<ClusterListener, 'listen'>,
    configured = '0.0.0.0',
    hasOtherNodes = false,
  ): Promise<Error | undefined> {
    const { listenAddress, role, managers } = this.stateFile.state;
    const { host, port } = splitHostPort(listenAddress, 0, 'listen address');
    const named = await this.#findChangedListenHost(configured);
    try {
      await listener.listen(host, port);
    } catch (error) {
      if (await isLocalAddress(host)) throw error;
      if (named === undefined || !(await isLocalAddress(named))) {
        if (role !== 'manager' || managers.length > 1 || hasOtherNodes) throw error;
        this.#loopback = joinHostPort({ host: loopbackHost, port: await listener.listen(loopbackHost, port) });
        return error as Error;
      }
      await listener.listen(named, port);
      await this.#saveListenAddress({ host: named, port });
    }
    return undefined;
  }

  /** A setting that the node already had is no reason to move: `swarm join` may have overridden it with a VPN that is late at boot. */
  async #findChangedListenHost(configured: string): Promise<string | undefined> {
    const { host } = resolveListenAddress('', configured, networkInterfaces());
    const before = this.stateFile.state.configuredListenHost;
    if (host === before) return undefined;
    if (before !== undefined && !isUnspecified(host)) return host;
    await this.stateFile.update({ configuredListenHost: host }).catch(this.#warnUnsaved);
    return undefined;
  }

  /** An advertised address that came from the listen address moves with it, and does not return. */
  async #saveListenAddress(listen: HostPort): Promise<void> {
    const { listenAddress: before, advertiseAddress, lostAddress } = this.stateFile.state;
    const listenAddress = joinHostPort(listen);
    const wasAdvertised = this.configured === '' && (lostAddress ?? advertiseAddress) === before;
    const changes = {
      listenAddress,
      configuredListenHost: listen.host,
      lostAddress: undefined,
      ...(wasAdvertised && { advertiseAddress: listenAddress, managers: this.#managersWith(listenAddress) }),
    };
    await this.stateFile.update(changes).catch(this.#warnUnsaved);
  }

  /** Takes the machine's current addresses. `requested` replaces the advertised one; throws if that cannot be used. */
  async adopt(requested = ''): Promise<void> {
    const { stateFile, configured, log } = this;
    const { listenAddress, advertiseAddress: before } = stateFile.state;
    const { advertised: address, local } = await this.#find(requested);
    this.#local = local;
    if (address !== before) log.info('the address of this node has changed', { before, address });
    if (address !== before || requested !== '') {
      const saved = stateFile.update({
        advertiseAddress: address,
        ...(requested !== '' && {
          advertiseSource: addressSource(requested, splitHostPort(listenAddress, 0, '')),
          ownAddresses: [],
          lostAddress: undefined,
        }),
        overriddenAddress: await overriddenAddress(address, { requested, configured }),
        managers: this.#managersWith(address),
      });
      await (requested === '' ? saved.catch(this.#warnUnsaved) : saved);
    }
    await this.#rememberOwn();
    if (local.address !== splitHostPort(address, 0, '').host)
      log.info('the advertised address is taken for that of a NAT', { advertised: address, local: local.address });
  }

  /** A node starts on a full disk too. */
  readonly #warnUnsaved = (error: unknown) =>
    void this.log.warn('the addresses of this node could not be saved', { reason: messageOf(error) });

  async #rememberOwn(): Promise<void> {
    const { stateFile } = this;
    const ownAddresses = await findOwnAddresses(stateFile.state);
    if (isDeepStrictEqual(ownAddresses, stateFile.state.ownAddresses ?? [])) return;
    await stateFile.update({ ownAddresses }).catch(this.#warnUnsaved);
  }

  /** Whether the machine has other addresses by now. `now_ms` is monotonic. */
  async haveChanged(isOnlyNode: boolean, now_ms: number): Promise<boolean> {
    const { stateFile, log } = this;
    const before = stateFile.state.advertiseAddress;
    const { advertised, local } = await this.#find('');
    if (advertised !== before || !isDeepStrictEqual(local, this.local)) return true;
    const move = isOnlyNode ? await this.findMove(stateFile.state) : undefined;
    if (move === undefined && this.#problem === '') this.#settledAt_ms = now_ms;
    if (move === undefined)
      return this.#loopback !== undefined && isLocalAddress(splitHostPort(stateFile.state.listenAddress, 0, '').host);
    if (move.lostAddress && now_ms - this.#settledAt_ms < singleNodeMoveDelay_ms) return false;
    // Decided here: when the member starts again, it does not know yet that it is alone.
    await stateFile.update({ ...move, managers: this.#managersWith(move.advertiseAddress) }).catch(this.#warnUnsaved);
    log.info('the address of this node has changed', { before, address: move.advertiseAddress });
    return true;
  }

  #managersWith(Addr: string): NodeState['managers'] {
    const { nodeID, managers } = this.stateFile.state;
    return managers.map((one) => (one.NodeID === nodeID ? { ...one, Addr } : one));
  }

  /** The current addresses; the former ones while no others are found. */
  async #find(requested: string): Promise<{ advertised: string; local: LocalAddresses }> {
    const { state } = this.stateFile;
    try {
      const advertised = await currentAdvertisedAddress(state, { requested, configured: this.configured });
      const known = { ...state, advertiseAddress: advertised, ...(requested !== '' && { ownAddresses: [] }) };
      const local = await findLocalAddresses(known, this.#local);
      this.#problem = '';
      return { advertised, local };
    } catch (error) {
      if (requested !== '') throw error;
      const reason = messageOf(error);
      if (reason !== this.#problem)
        this.log.warn('the address of this node is gone, and no other could be found', { reason });
      this.#problem = reason;
      return { advertised: state.advertiseAddress, local: this.local };
    }
  }
}
