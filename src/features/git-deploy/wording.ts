import type { ApiType } from '../../model/encoding/api-type.js';
import { shortCommit } from '../../model/events/describe.js';
import type { GitRunStatus, GitSettings, GitStatus } from '../../model/types.js';

/** `1a2b3c4d by Alice: Fix the cart`; '' before the commit is known. */
export function describeCommit({ Commit, Author, Subject }: ApiType<GitRunStatus>): string {
  return `${shortCommit(Commit)}${Author ? ` by ${Author}` : ''}${Subject ? `: ${Subject}` : ''}`;
}

export function formatGitLocation({ URL = '', Ref = '', Directory = '' }: ApiType<GitSettings>): string {
  return `${URL}${Ref || Directory ? `#${Ref}` : ''}${Directory && `:${Directory}`}`;
}

/** The last run that touches the stack. */
export const latestRunOf = ({ Runs = [] }: ApiType<GitStatus>): ApiType<GitRunStatus> | undefined =>
  Runs.findLast(({ State }) => State !== 'unchanged');

export const missingRefText = (ref: string): string =>
  ref === '' ? 'the repository has no default branch' : `the repository has no branch or tag ${ref}`;

export const redeployCommand = (stack: string, ...flags: string[]): string =>
  ['shoal git redeploy', ...flags, stack].join(' ');
