import { request, requestJSON } from '../../../dashboard/data/api.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { DeployResult } from '../../../model/types.js';

export type ShownResult = ApiType<DeployResult>;

export const deployingRole = 'operate';

export const stackPath = (stack: string, part: string) => `/shoal/stacks/${encodeURIComponent(stack)}/${part}`;

export async function loadComposeFile(stack: string): Promise<string> {
  return (await request('GET', stackPath(stack, 'compose'))).text();
}

/** A deployment or a rollback, with what its dry run has found. */
export interface TriedChange {
  result: ShownResult;
  /** Tries it again, on the cluster as it is now. */
  repeat(): Promise<TriedChange>;
  /** May be called again after an error: the change is made once. Refused with `conflict` if it is no longer what the dry run has found. */
  apply(): Promise<ShownResult>;
}

/** Makes the dry run. Throws ApiError. */
export async function tryChange(stack: string, part: 'compose' | 'rollback', body: object): Promise<TriedChange> {
  const path = stackPath(stack, part);
  const RequestID = crypto.getRandomValues(new Uint32Array(4)).join('-');
  const result = await requestJSON<ShownResult>('POST', `${path}?dryRun=true`, { body });
  return {
    result,
    repeat: () => tryChange(stack, part, body),
    apply: () =>
      requestJSON<ShownResult>('POST', path, { body: { ...body, RequestID, Fingerprint: result.Fingerprint } }),
  };
}
