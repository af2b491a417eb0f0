import type { Member } from '../node.js';

/** `noop` opens a leader's term (dissertation 6.4); `membership` contains the complete new membership. */
export type EntryType = 'normal' | 'membership' | 'noop';

export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly type: EntryType;
  readonly data: Uint8Array;
  /** Identifies the run of the member that proposed it; 0: no one waits for the result. */
  readonly session: number;
  /** Counts the proposals of a session. (session, sequence) is in the committed log at most once. */
  readonly sequence: number;
}

/** Approximate size of an entry on the wire and on disk, in bytes; all limits use it. */
export function entrySize(entry: Entry): number {
  return entry.data.length + 32;
}

/** State that must be on disk before messages that depend on it are sent. `commit` is included only to speed up a restart. */
export interface HardState {
  term: number;
  /** The candidate that got this member's vote in `term`; 0: none. */
  vote: number;
  commit: number;
}

/** The members. Both lists are sorted by id, and no id occurs twice. */
export interface Membership {
  readonly voters: readonly Member[];
  /** Get the log but have no vote; each becomes a voter as soon as it has caught up. */
  readonly learners: readonly Member[];
}

/** Describes a snapshot, which replaces the log up to and including `index`. */
export interface SnapshotMeta {
  readonly index: number;
  readonly term: number;
  readonly membership: Membership;
}

interface Envelope {
  readonly from: number;
  readonly to: number;
  /** The sender's term, except in `pre-vote` and a granting `pre-vote-response`: the term the candidate would start. */
  readonly term: number;
}

/** Messages between members. */
export type Message = Envelope &
  (
    | { readonly type: 'pre-vote'; readonly lastIndex: number; readonly lastTerm: number }
    | { readonly type: 'pre-vote-response'; readonly reject: boolean }
    /** `transfer`: the leader itself started this election, so its lease does not count. */
    | { readonly type: 'vote'; readonly lastIndex: number; readonly lastTerm: number; readonly transfer: boolean }
    | { readonly type: 'vote-response'; readonly reject: boolean }
    | {
        readonly type: 'append';
        readonly prevIndex: number;
        readonly prevTerm: number;
        readonly commit: number;
        readonly entries: readonly Entry[];
      }
    /** Accepted: the logs agree up to `index`. Rejected: `index` is the prevIndex that did not match, the hint where they may agree. */
    | {
        readonly type: 'append-response';
        readonly index: number;
        readonly reject: boolean;
        readonly hintIndex: number;
        readonly hintTerm: number;
      }
    /** `idle`: the next one may take a whole election timeout, if the answer has it too. */
    | { readonly type: 'heartbeat'; readonly commit: number; readonly readSequence: number; readonly idle?: true }
    /** Tells the commit index, limited to entries that the member has; needs no answer. */
    | { readonly type: 'commit'; readonly commit: number }
    | { readonly type: 'heartbeat-response'; readonly readSequence: number; readonly idle?: true }
    | { readonly type: 'timeout-now' }
    /** Counts only while its term is the leader's. Every sequence below `lowest` is settled. */
    | {
        readonly type: 'propose';
        readonly session: number;
        readonly sequence: number;
        readonly lowest: number;
        readonly data: Uint8Array;
      }
    /** Sent for refusals only: accepted proposals are seen when they are applied. */
    | { readonly type: 'propose-refused'; readonly session: number; readonly sequence: number; readonly reason: string }
    | { readonly type: 'read'; readonly request: number }
    | { readonly type: 'read-response'; readonly request: number; readonly index: number }
    /** Bytes of a snapshot file, `offset` onwards. */
    | {
        readonly type: 'snapshot-chunk';
        readonly index: number;
        readonly logTerm: number;
        readonly offset: number;
        readonly total: number;
        readonly data: Uint8Array;
      }
    /** The receiver has the file up to `offset`. */
    | {
        readonly type: 'snapshot-progress';
        readonly index: number;
        readonly logTerm: number;
        readonly offset: number;
      }
  );

export type MessageType = Message['type'];
export type MessageOf<T extends MessageType> = Extract<Message, { type: T }>;

/** Approximate size of a message on the wire, in bytes; for limits and batches. */
export function messageSize(message: Message): number {
  let size = 64;
  if (message.type === 'append') for (const entry of message.entries) size += entrySize(entry);
  else if (message.type === 'propose' || message.type === 'snapshot-chunk') size += message.data.length;
  return size;
}
