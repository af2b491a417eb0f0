import { existsSync } from 'node:fs';
import { readdir, readFile, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { messageOf, ShoalError } from '../../model/errors.js';
import { newestLevel, versionOfLevel } from '../../model/feature-level.js';
import { isID } from '../../model/ids.js';
import type { NodeRole } from '../../model/types.js';
import { shoalVersion } from '../../model/version.js';
import { lostFileAdvice, syncDirectory, writeFileAtomically } from '../../security/storage/atomic-file.js';

/** What a node needs to rejoin its cluster: the content of node.json. */
export interface NodeState {
  nodeID: string;
  clusterID: string;
  /** The role it runs as; its certificate says the same, but for the moment of a change. */
  role: NodeRole;
  /** host:port of its own cluster port. */
  listenAddress: string;
  /** The host in the daemon's --listen-addr that is no reason to leave `listenAddress`. */
  configuredListenHost?: string;
  /** host:port other nodes reach it at. */
  advertiseAddress: string;
  /** Where that was found, unless it was given as an address: see advertised-address.ts. */
  advertiseSource?: string;
  /** The daemon's --advertise-addr when a command gave an address behind NAT in its place. */
  overriddenAddress?: string | undefined;
  /** The given host:port that a single node has lost, and returns to when it is back. */
  lostAddress?: string | undefined;
  /** Advertised addresses that the machine has had itself. While one is gone, as that of a VPN may be, it is not taken for that of a NAT. */
  ownAddresses?: readonly string[];
  /** Address for the data plane between nodes; that of `resolveAdvertiseAddress` when ''. */
  dataPathAddress: string;
  /** As a member of the managers' Raft group; 0 when it is none (yet). */
  raftID: number;
  /** The Raft ID whose log the node deleted. The node may have voted under it, and must not use it again. 0: none. */
  previousRaftID: number;
  /** The managers it knows: where it looks for a session after a restart. */
  managers: { NodeID: string; Addr: string }[];
  /** The nodes whose manager's certificates count, as managers last said, and as of which entry of their log; none: not told yet. */
  trustedManagers: string[];
  trustedAsOf: number;
  /** The highest feature level that the manager's state had; absent on workers. A build that does not support it must not open the state. */
  featureLevel?: number | undefined;
}

/** The file's `format` is this without a feature level, and the next number with one, so that no build opens a state whose level it cannot check. */
const formatVersion = 1;

/** Paths within the state directory. */
export class StateDirectory {
  constructor(readonly path: string) {}

  get nodeFile() {
    return join(this.path, 'node.json');
  }
  /** Stays when the node leaves its cluster. */
  get formerNodeFile() {
    return join(this.path, 'former-node.json');
  }
  get certificates() {
    return join(this.path, 'certificates');
  }
  get uploads() {
    return join(this.path, 'uploads');
  }
  get raft() {
    return join(this.path, 'raft');
  }
  /** Stays when the node leaves its cluster. */
  get trash() {
    return join(this.path, 'trash');
  }

  /** The node's state; undefined when it is in no cluster. Throws naming the file: `failed-precondition` when it is damaged, `internal` when it cannot be read. */
  async load(): Promise<NodeState | undefined> {
    let text: string;
    try {
      text = await readFile(this.nodeFile, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw new ShoalError('internal', `${this.nodeFile}: cannot be read: ${messageOf(error)}`, { cause: error });
    }
    try {
      return parse(text);
    } catch (error) {
      if (error instanceof ShoalError) throw error;
      throw new ShoalError('failed-precondition', `${this.nodeFile}: damaged: ${messageOf(error)}. ${lostFileAdvice}`, {
        cause: error,
      });
    }
  }

  /** What is there of a member's keys and log, `node.json` or not. */
  async leftovers(): Promise<string[]> {
    const names = await readdir(this.path).catch((): string[] => []);
    return [this.certificates, this.raft].filter((path) => names.includes(basename(path)));
  }

  /** Resolves once the state is on disk. */
  async save({ previousRaftID, featureLevel, ...state }: NodeState): Promise<void> {
    const content = {
      format: featureLevel ? formatVersion + 1 : formatVersion,
      ...(featureLevel && { featureLevel, neededVersion: versionOfLevel(featureLevel) }),
      ...state,
      forgottenRaftID: previousRaftID, // its name in the file
    };
    await writeFileAtomically(this.nodeFile, `${JSON.stringify(content, null, 2)}\n`, 0o600);
  }

  /** Makes node.json durable. A daemon that was killed in `save` may have left one that a power cut would undo. */
  async sync(): Promise<void> {
    await syncDirectory(this.path);
  }

  /** Forgets the cluster: node.json first, so that a crash in between leaves a node that is in none. */
  async clear(): Promise<void> {
    await rm(this.nodeFile, { recursive: true, force: true }); // whatever was put in its place
    await rm(this.certificates, { recursive: true, force: true });
    await rm(join(this.path, 'logs'), { recursive: true, force: true });
    await this.clearRaft();
  }

  async clearRaft(): Promise<void> {
    await rm(this.raft, { recursive: true, force: true });
    await rm(this.uploads, { recursive: true, force: true });
    if (existsSync(this.path)) await syncDirectory(this.path); // or a power cut would undo a leave
  }
}

function tooNew(neededVersion: string): ShoalError {
  return new ShoalError(
    'failed-precondition',
    `the state of this manager needs shoal ${neededVersion} or newer; this is ${shoalVersion()}. Nothing was changed`,
  );
}

function parse(text: string): NodeState {
  const value: unknown = JSON.parse(text);
  if (typeof value !== 'object' || value === null) throw new Error('it is not an object');
  const fields = value as Record<string, unknown>;
  const { featureLevel, neededVersion } = fields;
  if (featureLevel === undefined && fields.format !== formatVersion)
    throw new Error(`format: ${String(fields.format)} is not ${formatVersion}`);
  if (featureLevel !== undefined && !Number.isSafeInteger(featureLevel)) throw new Error('featureLevel: not a number');
  if (Number(featureLevel) > newestLevel) throw tooNew(String(neededVersion));
  const string = (name: string): string => {
    const field = fields[name];
    if (typeof field !== 'string') throw new Error(`${name}: not a string`);
    return field;
  };
  const { role, raftID, forgottenRaftID = 0, managers, trustedManagers = [], trustedAsOf = 0 } = fields;
  if (role !== 'worker' && role !== 'manager') throw new Error('role: neither worker nor manager');
  for (const [name, number] of Object.entries({ raftID, forgottenRaftID, trustedAsOf })) {
    if (!Number.isSafeInteger(number) || Number(number) < 0) throw new Error(`${name}: not a number`);
  }
  if (!Array.isArray(managers)) throw new Error('managers: not a list');
  if (!Array.isArray(trustedManagers)) throw new Error('trustedManagers: not a list');
  for (const name of ['nodeID', 'clusterID']) if (!isID(string(name))) throw new Error(`${name}: not an id`);
  return {
    nodeID: string('nodeID'),
    clusterID: string('clusterID'),
    role,
    listenAddress: string('listenAddress'),
    advertiseAddress: string('advertiseAddress'),
    ...(fields.advertiseSource !== undefined && { advertiseSource: string('advertiseSource') }),
    ...(fields.configuredListenHost !== undefined && { configuredListenHost: string('configuredListenHost') }),
    ...(fields.overriddenAddress !== undefined && { overriddenAddress: string('overriddenAddress') }),
    ...(fields.lostAddress !== undefined && { lostAddress: string('lostAddress') }),
    ...(Array.isArray(fields.ownAddresses) && { ownAddresses: fields.ownAddresses.map(String) }),
    dataPathAddress: string('dataPathAddress'),
    raftID: Number(raftID),
    previousRaftID: Number(forgottenRaftID),
    trustedManagers: trustedManagers.map(String),
    trustedAsOf: Number(trustedAsOf),
    ...(featureLevel !== undefined && { featureLevel: Number(featureLevel) }),
    managers: managers.map((manager: { NodeID?: unknown; Addr?: unknown }) => ({
      NodeID: String(manager?.NodeID ?? ''),
      Addr: String(manager?.Addr ?? ''),
    })),
  };
}
