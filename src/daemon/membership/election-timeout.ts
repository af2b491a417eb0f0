import { ShoalError } from '../../model/errors.js';

/** Reads SHOAL_ELECTION_TIMEOUT; undefined if it is not set. The limit is the time that a write waits for a leader. */
export function readElectionTimeout_ms(text = ''): number | undefined {
  if (text === '') return undefined;
  if (/^[1-5]s$/.test(text)) return Number.parseInt(text, 10) * 1000;
  throw new ShoalError('invalid-argument', `SHOAL_ELECTION_TIMEOUT: "${text}" is not one of 1s, 2s, 3s, 4s and 5s`);
}
