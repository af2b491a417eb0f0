import type { Preview, RequestsPreview } from '../../../model/api-types.js';
import { queryString } from '../../base/client/client.js';
import type { CommandContext } from '../../base/context.js';
import { DaemonError } from '../../base/errors.js';
import { refusalOf, requestsOf, type Step } from './steps.js';

const path = '/shoal/dry-run';

export interface Rehearsal {
  /** Of each step that makes a request. */
  outcomes: Map<Step, NonNullable<RequestsPreview['Outcomes']>[number]>;
  /** By the name of each service whose tasks may be concerned. */
  previews: Map<string, Preview>;
}

/**
 * Has the daemon take the steps in a copy of the cluster, and throws its refusal of one. `withTasks`: and find out what becomes of the tasks.
 * Returns the reason if the daemon cannot do that.
 */
export async function rehearse(
  context: CommandContext,
  steps: readonly Step[],
  withTasks: boolean,
): Promise<Rehearsal | string> {
  const limit = await bodyLimit(context);
  if (limit === undefined)
    return 'the daemon is older than this command: upgrade it, or use the command of its version';
  const requests = steps.flatMap((step) => requestsOf(step).map((request) => ({ step, ...request })));
  const Requests = requests.map(({ method, path, query, body, auth }) => ({
    Method: method,
    Path: `${path}${queryString(query)}`,
    Body: body,
    RegistryAuth: auth,
  }));
  if (Buffer.byteLength(JSON.stringify({ Requests })) > limit) {
    return `its services, secrets and configs are above the limit of ${limit} bytes`;
  }
  const call = { query: { tasks: withTasks }, body: { Requests } };
  const answer = await context.client.post<RequestsPreview>(path, call).catch((thrown: unknown) => {
    if (!(thrown instanceof DaemonError && thrown.status === 413)) throw thrown;
  });
  if (answer === undefined) return 'its services, secrets and configs are too large for a proxy before the daemon';
  const { Outcomes = [], Refusal, Services = [] } = answer;
  if (Refusal) {
    throw refusalOf(requests[Outcomes.length]!.step, new DaemonError(Refusal.Status ?? 500, Refusal.Message ?? ''));
  }
  return {
    outcomes: new Map(Outcomes.map((outcome, at) => [requests[at]!.step, outcome])),
    previews: new Map(Services.map(({ Name = '', Preview = {} }) => [Name, Preview])),
  };
}

/** Undefined for an older daemon. It passes what it does not know to its engine, which is for admins only. */
async function bodyLimit(context: CommandContext): Promise<number | undefined> {
  try {
    return (await context.client.get<{ MaxBytes?: number } | undefined>(path))?.MaxBytes;
  } catch (thrown) {
    if (thrown instanceof DaemonError && [400, 403, 404].includes(thrown.status)) return undefined;
    throw thrown;
  }
}
