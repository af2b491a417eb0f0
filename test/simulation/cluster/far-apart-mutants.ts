import type { Mutant } from '../mutants.js';

// `npm run simulate:mutants -- far`
export const farApartMutants: readonly Mutant[] = [
  {
    name: 'pre-votes that cross and split the vote',
    file: 'raft/core/election.js',
    find: '&& from < state.id',
    replace: '&& false',
  },
  {
    name: 'a restart that is forgotten during a long election',
    file: 'manager/dispatcher/sessions/session-expiry.js',
    find: 'if (silent_ms === undefined)',
    replace: '',
  },
  {
    name: 'no time to find a manager after a long election',
    file: 'manager/dispatcher/sessions/session-expiry.js',
    find: '? lost_ms : 2 * lost_ms',
    replace: '? lost_ms : lost_ms',
  },
  {
    name: 'a follower that calls a killed manager reachable',
    file: 'manager/runtime/manager-states.js',
    find: 'reportedSilence_ms.get(nodeID) ?? 0',
    replace: '0',
  },
];
