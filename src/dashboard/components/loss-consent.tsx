import type { Loss } from '../data/losses.js';

/** What the daemon refuses a change for, with the box that accepts it. Nothing without losses. */
export function LossConsent(props: {
  losses: readonly Loss[];
  isGiven: boolean;
  onChange: (isGiven: boolean) => void;
}) {
  const { losses, isGiven, onChange } = props;
  if (losses.length === 0) return null;
  return (
    <div role="alert" class="change-warning">
      <p>
        <b>Data would be lost or unprotected:</b>
      </p>
      {losses.map(({ id, message, remedy }) => (
        <p key={id}>
          {message}. To keep it, {remedy}
        </p>
      ))}
      <label class="choice">
        <input type="checkbox" name="accept" checked={isGiven} onChange={() => onChange(!isGiven)} />
        Accept {losses.length === 1 ? 'this loss' : 'these losses'}
      </label>
    </div>
  );
}
