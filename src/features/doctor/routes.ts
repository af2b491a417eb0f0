import type { Api, RequestContext } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { ShoalError } from '../../model/errors.js';

/** Not for viewers: it makes nodes send packets, and shows firewall rules. */
export const doctorRoutes: readonly Route[] = [
  { method: 'POST', pattern: '/shoal/doctor', access: 'operatorsOfAll', handle: diagnose },
];

async function diagnose({ backend: { machine } }: Api, context: RequestContext): Promise<void> {
  if (!machine?.diagnose) throw new ShoalError('not-supported', 'this daemon has no machine to check');
  sendJSON(context, 200, await machine.diagnose(context.query.get('node') ?? ''));
}
