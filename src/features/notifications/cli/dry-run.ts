import { booleanFlag } from '../../../cli/base/command-line/flag.js';
import type { ReceiverInfo, ShownRequest } from '../../../model/types.js';
import { receiverPurpose } from '../wording.js';

export const receiverDryRunFlag = booleanFlag(
  'dry-run',
  'Show what would happen, without changing or sending anything',
);

export const dryRunHeadline = 'Dry run: nothing was changed or sent.\n';

export function shownRequestText({ Method, URL: address, Headers, Body }: ShownRequest): string {
  const headers = Object.entries(Headers).map(([name, value]) => `${name}: ${value}`);
  const lines = [`${Method} ${address}`, ...headers, ...(Body === '' ? [] : ['', Body])];
  return lines.map((line) => `${line && '    '}${line}\n`).join('');
}

/** `ops (slack at https://hooks.slack.com) would get warnings and errors` */
export function wouldGetText(receiver: ReceiverInfo, how = 'would get'): string {
  return `${receiver.Name} (${receiver.Format} at ${receiver.Server}) ${how} ${receiverPurpose(receiver)}`;
}
