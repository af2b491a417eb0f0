import { LeaderState } from './leader/leader.js';
import { voteResult } from './quorum.js';
import type { CoreState } from './state.js';
import type { MessageOf } from './types.js';

/** Requests pre-votes, so that an election that cannot be won does not disturb the others (dissertation 9.6). */
export function startPreVote(state: CoreState): void {
  state.becomePreCandidate();
  state.votes?.set(state.id, true);
  if (countVotes(state)) return;
  for (const { id } of state.configurations.latest.voters) {
    if (id === state.id) continue;
    const { lastIndex, lastTerm } = state.log;
    state.immediate.push({ type: 'pre-vote', from: state.id, to: id, term: state.term + 1, lastIndex, lastTerm });
  }
}

/** Starts a term, and requests votes once the term and its own vote are on disk. Only then does its own vote count (`ownVotePersisted`). */
export function startElection(state: CoreState, transfer: boolean): void {
  state.becomeCandidate();
  const { lastIndex, lastTerm } = state.log;
  for (const { id } of state.configurations.latest.voters) {
    if (id !== state.id) state.sendAfterSync({ type: 'vote', to: id, lastIndex, lastTerm, transfer });
  }
}

export function ownVotePersisted(state: CoreState): void {
  state.votes?.set(state.id, true);
  countVotes(state);
}

/** Evaluates the votes so far; false while the result is open. */
function countVotes(state: CoreState): boolean {
  const { votes } = state;
  const voters = state.configurations.latest.voters.map((member) => member.id);
  const result = voteResult(voters, (id) => votes?.get(id));
  if (result === 'pending') return false;
  if (result === 'lost') state.becomeFollower(state.term, 0);
  else if (state.role === 'pre-candidate') startElection(state, false);
  else state.becomeLeader((context) => new LeaderState(context));
  return true;
}

/** A pre-vote is no commitment, so nothing is written to disk. */
export function answerPreVote(state: CoreState, message: MessageOf<'pre-vote'>): void {
  const { from, term, lastIndex, lastTerm } = message;
  const reject = term <= state.term || !state.log.isUpToDate(lastIndex, lastTerm);
  // The answer to a candidate that is behind carries our term, so that it catches up with it.
  state.immediate.push({
    type: 'pre-vote-response',
    from: state.id,
    to: from,
    term: reject ? state.term : term,
    reject,
  });
  if (term === state.term + 1) avoidLostRound(state, message);
}

/**
 * A round that nobody wins costs another election timeout. Far apart, that would be common: members whose timeouts end within the time of a message grant each
 * other's pre-votes, and then each votes for itself. But each gets the other's request before its grant, so the one with the higher id withdraws. And a
 * member that refuses for its longer log need not wait for its own timeout.
 */
function avoidLostRound(state: CoreState, { from, lastIndex, lastTerm }: MessageOf<'pre-vote'>): void {
  const { log, role } = state;
  const isEqual = lastIndex === log.lastIndex && lastTerm === log.lastTerm;
  if (role === 'pre-candidate' && isEqual && from < state.id) state.becomeFollower(state.term, 0);
  else if (role === 'follower' && state.promotable && !log.isUpToDate(lastIndex, lastTerm)) startPreVote(state);
}

/** Grants one vote per term, to a candidate whose log is at least as up to date (dissertation 3.6.1). The term is already the message's. */
export function answerVote(state: CoreState, message: MessageOf<'vote'>): void {
  const { from, lastIndex, lastTerm } = message;
  const free = state.vote === from || (state.vote === 0 && state.leader === 0);
  const reject = !free || !state.log.isUpToDate(lastIndex, lastTerm);
  if (!reject) {
    state.vote = from;
    state.electionElapsed = 0;
  }
  state.sendAfterSync({ type: 'vote-response', to: from, reject });
}

export function countPreVoteResponse(state: CoreState, message: MessageOf<'pre-vote-response'>): void {
  // A grant has the requested term. Answers to an earlier round are ignored.
  if (state.role !== 'pre-candidate' || message.term !== (message.reject ? state.term : state.term + 1)) return;
  if (!state.votes?.has(message.from)) state.votes?.set(message.from, !message.reject);
  countVotes(state);
}

export function countVoteResponse(state: CoreState, message: MessageOf<'vote-response'>): void {
  if (state.role !== 'candidate') return;
  if (!state.votes?.has(message.from)) state.votes?.set(message.from, !message.reject);
  countVotes(state);
}
