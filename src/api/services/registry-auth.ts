import { normalizeRegistryHeader } from '../../model/encoding/registry-header.js';
import { ShoalError } from '../../model/errors.js';
import { registryOf, repositoryOf } from '../../model/service/image-name.js';
import { imageNameOf } from '../../model/service/image-pin.js';
import { tryParseJSON } from '../../model/text.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import type { RequestContext } from '../http/request-context.js';

/**
 * The X-Registry-Auth header of a request, in the form that nodes pass to their engines: base64 of a JSON object. '' if it is missing or, as in
 * Docker, invalid.
 */
export function receivedRegistryAuth({ request }: RequestContext): string {
  const header = request.headers['x-registry-auth'] ?? '';
  if (typeof header !== 'string' || !/^[\w+/=-]+$/.test(header)) return '';
  const login = tryParseJSON(Buffer.from(header, 'base64').toString('utf8'));
  return typeof login === 'object' && login !== null && Object.keys(login).length > 0
    ? normalizeRegistryHeader(header)
    : '';
}

/**
 * The registry credentials of an updated service: those sent with the update, else, depending on `registryAuthFrom`, those of the current or of the
 * previous spec. For callers who are no admins, a login that others have stored stays with its registry: they could name one that records it. Throws
 * `invalid-argument` with Docker's message.
 */
export function updatedRegistryAuth(context: RequestContext, current: Service, next: ServiceSpec): string {
  const from = context.query.get('registryAuthFrom') ?? '';
  if (!['', 'spec', 'previous-spec'].includes(from)) {
    throw new ShoalError('invalid-argument', `unsupported registryAuthFrom value (${from.slice(0, 100)})`);
  }
  if (from === 'previous-spec' && !current.PreviousSpec) {
    throw new ShoalError('failed-precondition', 'service does not have a previous spec (registryAuthFrom)');
  }
  const [kept, keptFor] =
    from === 'previous-spec'
      ? [current.PreviousRegistryAuth, current.PreviousSpec]
      : [current.RegistryAuth, current.Spec];
  const { role, stack } = context.caller;
  const mayKeep = role === 'admin' || sharesCredentials(stack, imageNameOf(next), imageNameOf(keptFor));
  return receivedRegistryAuth(context) || (mayKeep ? kept : '');
}

/** Whether credentials that were stored for one image are used for another. They may open the repositories of all stacks. `stacks`: the caller's limit. */
export function sharesCredentials(stacks: string | undefined, image: string, other: string): boolean {
  const scopeOf = stacks ? repositoryOf : registryOf;
  return scopeOf(image) === scopeOf(other);
}
