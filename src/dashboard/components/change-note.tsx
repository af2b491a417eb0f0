import { shortCommit } from '../../model/events/describe.js';

/** The message and the git commit that came with a change. */
export function ChangeNote({ message, commit }: { message: string | undefined; commit: string | undefined }) {
  if (!message && !commit) return null;
  return (
    <p>
      {message && <q>{message}</q>} {commit && <code title={`Git commit ${commit}`}>{shortCommit(commit)}</code>}
    </p>
  );
}
