import type { FileKind } from '../../../compose/convert/files.js';
import type { ComposeService } from '../../../compose/schema-service.js';
import type { Preview, Service, ServiceSpec } from '../../../model/api-types.js';
import { objectPath, type Query } from '../../base/client/client.js';
import { DaemonError } from '../../base/errors.js';

/** What a deployment does with one object. The deployment and its dry run have the same steps, and make the same requests of them. */
export interface Step {
  kind: 'network' | FileKind | 'service';
  name: string;
  /** `replace`: it is removed, and created with another ID. */
  action: 'create' | 'update' | 'replace' | 'remove' | 'none';
  /** The object in the cluster. */
  existing?: Pick<Service, 'ID' | 'Version'> | undefined;
  /** What it is to be. */
  body?: object;
  /** Of a service that the file has. */
  service?: ServiceStep;
  /** Why it is updated. */
  changes?: NonNullable<Preview['Changes']>;
  warnings?: readonly string[];
}

export interface ServiceStep {
  /** The step's body. Until the step is carried out, it has the names of secrets and configs for their IDs. */
  spec: ServiceSpec;
  entry: readonly [string, ComposeService];
  before: Service | undefined;
  /** The header with the registry's credentials. */
  auth: string | undefined;
  /** Whether the stored credentials stay. */
  keepsAuth: boolean;
  /**
   * Whether the daemon is to look up anew which image the name stands for; undefined if it stands for one image only. Without an answer it would go by
   * what was looked up last on the connection, maybe for another service.
   */
  resolvesImage: boolean | undefined;
}

export interface StepRequest {
  method: 'POST' | 'DELETE';
  path: string;
  query?: Query;
  body?: object | undefined;
  auth?: string | undefined;
}

export function requestsOf({ kind, action, existing, body, service }: Step): StepRequest[] {
  const { auth, keepsAuth, resolvesImage } = service ?? {};
  const path = (part?: string) => objectPath(`${kind}s`, existing?.ID ?? '', part);
  const requests: StepRequest[] = [];
  if (action === 'remove' || action === 'replace') requests.push({ method: 'DELETE', path: path() });
  if (action === 'create' || action === 'replace')
    requests.push({ method: 'POST', path: `/${kind}s/create`, body, auth });
  if (action === 'update') {
    const query = {
      version: existing?.Version?.Index,
      ...(keepsAuth && { registryAuthFrom: 'spec' }),
      resolveImage: resolvesImage,
    };
    requests.push({ method: 'POST', path: path('update'), query, body, auth });
  }
  return requests;
}

/** The daemon's refusal of a step, as the user is told. */
export function refusalOf({ kind, name, action }: Step, error: DaemonError): DaemonError {
  if (kind === 'service' || action !== 'update') return error;
  // One that no stack has created may be used by others.
  const remedy = error.status === 400 ? `\nThe stack did not create it: use another name (name: under ${kind}s)` : '';
  return new DaemonError(error.status, error.message, `failed to update ${kind} ${name}: ${error.message}${remedy}`);
}
