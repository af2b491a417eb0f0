import { tryParseJSON } from '../../../model/text.js';

export interface RegistryLogin {
  /** The value of an Authorization header with the user's name and password. */
  basic?: string | undefined;
  /** OAuth's refresh token, which `docker login` gets from some registries in exchange for the password. */
  identityToken?: string | undefined;
  /** For the registry itself, without asking its token server. */
  registryToken?: string | undefined;
}

const dockerHub = /^(?:(?:index\.|registry-1\.)?docker\.io|registry\.hub\.docker\.com)$/;

/** A login names its server by a host, or by a URL such as `https://index.docker.io/v1/`. */
function serverNameOf(address: string): string {
  const [host = ''] = address.replace(/^[a-z]+:\/\//i, '').split('/');
  return host.toLowerCase().replace(/:443$/, '').replace(dockerHub, 'docker.io');
}

/**
 * `header`: as in X-Registry-Auth. Undefined if it has no credentials, or has those of another registry: a service keeps its login when an admin
 * changes its image. One that names no server is for the service's image, as it is for engines.
 */
export function loginFor(registry: string, header: string): RegistryLogin | undefined {
  const fields = Object.entries(tryParseJSON(Buffer.from(header, 'base64').toString('utf8')) ?? {});
  // Engines read these names in any case, and clients make use of that.
  const field = (name: string): string | undefined =>
    fields.find(([key, value]) => key.toLowerCase() === name && typeof value === 'string' && value !== '')?.[1];
  if (serverNameOf(field('serveraddress') ?? registry) !== serverNameOf(registry)) return undefined;
  const [user, password] = [field('username'), field('password')];
  const login = {
    basic: user && password && `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`,
    identityToken: field('identitytoken'),
    registryToken: field('registrytoken'),
  };
  return Object.values(login).some(Boolean) ? login : undefined;
}
