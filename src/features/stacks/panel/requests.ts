import { request, requestJSON } from '../../../dashboard/data/api.js';
import { accepting, type Loss, tryWithLosses } from '../../../dashboard/data/losses.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { DeployResult } from '../../../model/types.js';
import { dataLossHeader } from '../../../model/volume/data-loss.js';

export type ShownResult = ApiType<DeployResult>;

export const deployingRole = 'operate';

export const stackPath = (stack: string, part: string) => `/shoal/stacks/${encodeURIComponent(stack)}/${part}`;

export async function loadComposeFile(stack: string): Promise<string> {
  return (await request('GET', stackPath(stack, 'compose'))).text();
}

/** A deployment or a rollback, with what its dry run has found. */
export interface TriedChange {
  result: ShownResult;
  /** `apply` accepts them. */
  losses: readonly Loss[];
  /** Tries it again, on the cluster as it is now. */
  repeat(): Promise<TriedChange>;
  /** May be called again after an error: the change is made once. Refused with `conflict` if it is no longer what the dry run has found. */
  apply(): Promise<ShownResult>;
}

/** Makes the dry run. Throws ApiError. */
export async function tryChange(stack: string, part: 'compose' | 'rollback', body: object): Promise<TriedChange> {
  const path = stackPath(stack, part);
  const RequestID = crypto.getRandomValues(new Uint32Array(4)).join('-');
  const send = (query: string, fields: object, headers: Record<string, string>) =>
    requestJSON<ShownResult>('POST', path + query, {
      body: { ...body, ...fields },
      headers: { [dataLossHeader]: 'refuse', ...headers },
    });
  const { result, losses } = await tryWithLosses((headers) => send('?dryRun=true', {}, headers));
  return {
    result,
    losses,
    repeat: () => tryChange(stack, part, body),
    apply: () => send('', { RequestID, Fingerprint: result.Fingerprint }, accepting(losses)),
  };
}
