import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'winston';
import { messageOf } from '../../model/errors.js';
import { addressSource, currentAdvertisedAddress, overriddenAddress } from '../addresses/advertised-address.js';
import {
  dialAddress,
  findLocalAddresses,
  findOwnAddresses,
  type LocalAddresses,
} from '../addresses/local-addresses.js';
import { splitHostPort } from '../addresses/node-addresses.js';
import type { NodeStateFile } from '../state/node-state-file.js';

/** The addresses of a member. They are fixed while it runs: when the machine gets others, the member is started again. */
export class MemberAddresses {
  #local: LocalAddresses | undefined;
  #problem = '';

  /** `configured`: the daemon's --advertise-addr. */
  constructor(
    private readonly stateFile: NodeStateFile,
    private readonly configured: string,
    private readonly log: Logger,
  ) {}

  /** The advertised ones while no others were found. */
  get local(): LocalAddresses {
    const { advertiseAddress, dataPathAddress } = this.stateFile.state;
    const { host } = splitHostPort(advertiseAddress, 0, '');
    return this.#local ?? { address: host, dataPathAddress: dataPathAddress || host };
  }

  /** Where to connect to reach the cluster port that is advertised at `address`. */
  readonly dialAddress = (address: string): string => dialAddress(address, this.stateFile.state, this.local);

  /** Takes the machine's current addresses. `requested` replaces the advertised one; throws if that cannot be used. */
  async adopt(requested = ''): Promise<void> {
    const { stateFile, configured, log } = this;
    const { nodeID, listenAddress, advertiseAddress: before } = stateFile.state;
    const { advertised: address, local } = await this.#find(requested);
    this.#local = local;
    if (address !== before) log.info('the address of this node has changed', { before, address });
    if (address !== before || requested !== '') {
      await stateFile.update({
        advertiseAddress: address,
        ...(requested !== '' && {
          advertiseSource: addressSource(requested, splitHostPort(listenAddress, 0, '')),
          ownAddresses: [],
        }),
        overriddenAddress: await overriddenAddress(address, { requested, configured }),
        managers: stateFile.state.managers.map((one) => (one.NodeID === nodeID ? { ...one, Addr: address } : one)),
      });
    }
    await this.#rememberOwn();
    if (local.address !== splitHostPort(address, 0, '').host)
      log.info('the advertised address is taken for that of a NAT', { advertised: address, local: local.address });
  }

  /** Never rejects: a node starts on a full disk too. */
  async #rememberOwn(): Promise<void> {
    const { stateFile, log } = this;
    const ownAddresses = await findOwnAddresses(stateFile.state);
    if (isDeepStrictEqual(ownAddresses, stateFile.state.ownAddresses ?? [])) return;
    await stateFile
      .update({ ownAddresses })
      .catch((error) => log.warn('the addresses of this node could not be saved', { reason: messageOf(error) }));
  }

  /** Whether the machine has other addresses by now. */
  async haveChanged(): Promise<boolean> {
    const { advertised, local } = await this.#find('');
    return advertised !== this.stateFile.state.advertiseAddress || !isDeepStrictEqual(local, this.local);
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
