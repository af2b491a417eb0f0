import { shortCommit } from '../../../model/events/describe.js';
import type { Notification, NotifiedDeployment } from '../../../model/types.js';
import { countOf } from '../../../model/wording.js';

const nounOf = ({ Kind }: NotifiedDeployment) => Kind.replace('-', ' ');

/** `2 deployments succeeded, 1 image update failed`. It has no text of users. */
export function deploymentsSummary({ Deployments, MoreDeployments }: Notification): string {
  const parts = Deployments.map((one) => {
    const { length } = Deployments.filter(({ Kind, State }) => Kind === one.Kind && State === one.State);
    return `${countOf(length, nounOf(one))} ${one.State === 'unknown' ? 'unverified' : one.State}`;
  });
  const distinct = [...new Set(parts)];
  if (distinct.length > 3) return countOf(Deployments.length + MoreDeployments, 'deployment outcome');
  return [...distinct, ...(MoreDeployments > 0 ? [`${MoreDeployments} more`] : [])].join(', ');
}

/** Removes the oldest that has not failed, or else the oldest. */
export function dropLeastImportant(deployments: NotifiedDeployment[]): void {
  const at = deployments.findIndex(({ State }) => State !== 'failed');
  deployments.splice(Math.max(0, at), 1);
}

/** In `bytes_max` at most: details give way first, then deployments, which are counted instead. `line` makes a text one harmless line. */
export function deploymentsText(
  { Deployments, MoreDeployments }: Notification,
  bytes_max: number,
  line: (text: string) => string,
): string {
  const shown = [...Deployments];
  for (let hasDetails = true; ; hasDetails = false) {
    const lines = shown.flatMap((one) => {
      const details = hasDetails ? [one.Message && `"${one.Message}"`, one.Changes, one.Reason] : [];
      return [line(headlineOf(one)), ...details.filter(Boolean).map((text) => `  ${line(text)}`)];
    });
    const more = MoreDeployments + Deployments.length - shown.length;
    const text = [...lines, ...(more > 0 ? [`and ${more} more: see "shoal events"`] : [])].join('\n');
    if (Buffer.byteLength(text) <= bytes_max || shown.length === 0) return text;
    if (!hasDetails) dropLeastImportant(shown);
  }
}

function headlineOf(deployment: NotifiedDeployment): string {
  const { State, Stack, Service, By, Commit } = deployment;
  const subject = Stack ? `${deployment.Number} of stack ${Stack}` : `of service ${Service}`;
  const origin = `${By && ` by ${By}`}${Commit && `, commit ${shortCommit(Commit)}`}`;
  return `${State.toUpperCase()}: ${nounOf(deployment)} ${subject}${origin}`;
}
