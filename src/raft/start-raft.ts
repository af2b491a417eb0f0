import type { Random } from '../model/random.js';
import { defaultLimits } from './core/context.js';
import { RaftCore } from './core/core.js';
import { membershipOf } from './core/membership.js';
import type { Recovered } from './core/state.js';
import type { Entry } from './core/types.js';
import { RaftMember } from './driver/member.js';
import type { Disk } from './log/disk.js';
import type { RecordCipher } from './log/record-cipher.js';
import { RaftStorage } from './log/storage.js';
import type { Member, RaftNode } from './node.js';
import type { RaftOptions } from './options.js';
import { encodeMembership } from './wire/membership.js';

const defaultSegmentBytes = 16 * 1024 * 1024;

/**
 * Creates the empty log of a member that is about to join a group. Must be done before its id is stored: from then on it starts with
 * `isRestart`, which distinguishes a lost log from one that never existed.
 */
export async function initialiseLog(disk: Disk, sealer?: RecordCipher): Promise<void> {
  const { storage } = await RaftStorage.open(disk, { segmentBytes: defaultSegmentBytes, cipher: sealer });
  await storage.close();
}

/**
 * Creates the log of the only member of a new group, which starts with a state: `chunks` is the state machine's snapshot as of `index`. The member
 * starts with `isRestart`.
 */
export async function initialiseFromState(
  disk: Disk,
  self: Member,
  index: number,
  chunks: AsyncIterable<Uint8Array>,
  cipher?: RecordCipher,
): Promise<void> {
  const { storage } = await RaftStorage.open(disk, { segmentBytes: defaultSegmentBytes, cipher });
  try {
    const term = 1;
    await storage.saveSnapshot({ index, term, membership: membershipOf([self]) }, chunks);
    await storage.append({ reset: { index, term }, entries: [], hardState: { term, vote: 0, commit: index } });
  } finally {
    await storage.close();
  }
}

/**
 * Starts one member of a Raft group from its disk. It takes part as soon as this resolves. A single member is the leader by then, with its
 * whole log applied. Throws ShoalError `failed-precondition` when the log is corrupt or missing.
 */
export async function startRaft(options: RaftOptions): Promise<RaftNode> {
  const { storage, recovered, isNew } = await RaftStorage.open(options.disk, {
    segmentBytes: options.segmentBytes ?? defaultSegmentBytes,
    cipher: options.cipher,
    mustExist: options.isRestart === true,
  });
  try {
    return await startMember(options, storage, recovered, isNew);
  } catch (error) {
    await storage.close();
    throw error;
  }
}

async function startMember(
  options: RaftOptions,
  storage: RaftStorage,
  recovered: Recovered,
  isNew: boolean,
): Promise<RaftNode> {
  const { self, stateMachine, clock, random } = options;
  let start = recovered;
  if (isNew && options.bootstrap !== undefined) start = await bootstrap(storage, options.bootstrap);
  else if (options.forceNewCluster === true) start = await forceNewCluster(storage, recovered, self);
  if (start.snapshot !== undefined) {
    await stateMachine.restore(start.snapshot.index, storage.chunks(start.snapshot));
  }
  const { tick_ms = 100, electionTimeout_ms = defaultLimits.electionTicks * tick_ms } = options;
  const electionTicks = Math.ceil(electionTimeout_ms / tick_ms);
  // Five heartbeats within the default election timeout. More would cost each idle member a few percent of a processor.
  const heartbeatTicks = defaultLimits.electionTicks / 5;
  const idleHeartbeatTicks = defaultLimits.electionTicks / 2;
  const timing = { electionTicks, heartbeatTicks, idleHeartbeatTicks };
  const core = new RaftCore({ ...defaultLimits, ...options.limits, ...timing, id: self.id, random }, start);
  const member = new RaftMember(options, core, storage, {
    tick_ms,
    requestTimeout_ms: options.requestTimeout_ms ?? 5_000,
    session: drawSession(random, clock.now()),
  });
  await member.start();
  return member;
}

/** Unique for each run of each member: the time in milliseconds and a random part, with room to count up. */
function drawSession(random: Random, now_ms: number): number {
  return (Math.max(0, Math.floor(now_ms)) % 2 ** 32) * 2 ** 20 + random.below(2 ** 20) + 1;
}

/** The first entry of a new cluster contains its members; all of them start with the same one. */
async function bootstrap(storage: RaftStorage, members: readonly Member[]): Promise<Recovered> {
  const data = encodeMembership(membershipOf(members));
  const entry: Entry = { index: 1, term: 1, type: 'membership', data, session: 0, sequence: 0 };
  const hardState = { term: 1, vote: 0, commit: 1 };
  await storage.append({ entries: [entry], hardState });
  return { hardState, base: { index: 0, term: 0 }, entries: [entry], snapshot: undefined };
}

/**
 * Makes this member the only one, in a new term. Its whole log counts as committed, since it includes everything that the lost majority had
 * acknowledged and this member has received.
 */
async function forceNewCluster(storage: RaftStorage, recovered: Recovered, self: Member): Promise<Recovered> {
  const index = recovered.base.index + recovered.entries.length + 1;
  const term = recovered.hardState.term + 1;
  const data = encodeMembership(membershipOf([self]));
  const entry: Entry = { index, term, type: 'membership', data, session: 0, sequence: 0 };
  const hardState = { term, vote: self.id, commit: index };
  await storage.append({ entries: [entry], hardState });
  return { ...recovered, hardState, entries: [...recovered.entries, entry] };
}
