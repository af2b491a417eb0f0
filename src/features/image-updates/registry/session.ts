import { messageOf, ShoalError } from '../../../model/errors.js';
import { type RegistryWay, retryAfter_ms, type WebAnswer, type WebRequest } from '../../../model/web-request.js';
import type { RepositoryAddress } from './address.js';
import { type LoginChallenge, parseLoginChallenge, parsePullToken, pullTokenRequest } from './challenge.js';
import type { RegistryLogin } from './login.js';

const request_ms_max = 15_000;
/** For all requests of one check: enough for hundreds of pages of tags, while the registry's other checks wait. */
const check_ms_max = 600_000;
const redirects_max = 5;
/** Some registries answer with all tags at once, whatever they are asked for. */
const answer_bytes_max = 16 * 2 ** 20;
/** A token must not expire on its way. */
const tokenMargin_ms = 10_000;

/** The registry wants no requests for a while. */
export class RegistryPause extends ShoalError {
  /** `wait_ms`: undefined if it does not say how long. */
  constructor(
    registry: string,
    readonly wait_ms: number | undefined,
  ) {
    super('too-many-requests', pauseMessage(registry));
  }
}

/** No answer has come, so the registry's other repositories would most likely fare the same. */
export class RegistryUnreachable extends ShoalError {
  constructor(host: string, reason: string) {
    super('unavailable', `${host.slice(0, 100)} cannot be reached: ${reason.trim().slice(0, 400)}`);
  }
}

export const pauseMessage = (registry: string): string => `${registry} is rate limiting requests`;

/** What earlier checks of one repository with one login have learnt, so that the next needs a single request. */
export interface SessionMemory {
  isPlain?: boolean;
  challenge?: LoginChallenge | undefined;
  token?: PullToken | undefined;
  /** The anonymous token of the registry that this one redirects to. */
  redirected?: PullToken & { origin: string };
}

interface PullToken {
  value: string;
  until_ms: number;
}

export interface SessionInputs {
  address: RepositoryAddress;
  login: RegistryLogin | undefined;
  way: RegistryWay;
  memory: SessionMemory;
  /** For all requests, if they are more than a check. */
  timeout_ms?: number;
  now(): number;
}

type Request = Pick<WebRequest, 'method' | 'url' | 'headers' | 'body' | 'read'>;
/** `elsewhere`: where the response is from, if redirects have left the server that was asked. */
type Followed = { answer: WebAnswer; elsewhere: URL | undefined };
type RegistryResponse = WebAnswer & Pick<Followed, 'elsewhere'> & { challenge: LoginChallenge | undefined };

/**
 * The requests of one check. The login goes to the registry, and to the token server that the registry itself names; never to where a redirect
 * leads, and without TLS only if the engine takes the registry for insecure. No message has anything of an answer's body.
 */
export class RegistrySession {
  readonly #timeout_ms: number;
  readonly #end_ms: number;

  constructor(private readonly inputs: SessionInputs) {
    this.#timeout_ms = inputs.timeout_ms ?? check_ms_max;
    this.#end_ms = inputs.now() + this.#timeout_ms;
  }

  get address(): RepositoryAddress {
    return this.inputs.address;
  }

  /** `resource`: below the repository, such as `tags/list`. Throws `RegistryPause`, `unauthorized` or `unavailable`. */
  async ask(method: 'GET' | 'HEAD', resource: string, accept: string, read?: Request['read']): Promise<WebAnswer> {
    const { address, login, memory } = this.inputs;
    const path = `/v2/${address.path}/${resource}`;
    const attempt = async () => this.#askRegistry(method, path, { accept, ...(await this.#authorization()) }, read);
    let answer = await attempt();
    // Some hide what is private from those who have not logged in, and say only at their root how to.
    const mayBeHidden = login !== undefined && memory.challenge === undefined && [403, 404].includes(answer.status);
    const { challenge } = mayBeHidden ? await this.#askRegistry('GET', '/v2/', {}) : answer;
    if (challenge !== undefined && (challenge.scheme === 'bearer' || login?.basic)) {
      Object.assign(memory, { challenge, token: undefined });
      answer = await attempt();
    }
    if ([401, 403].includes(answer.status)) throw this.#refusal(answer.status, answer.elsewhere);
    return answer;
  }

  async #authorization(): Promise<{ authorization?: string }> {
    const { address, login, memory, now } = this.inputs;
    const { challenge } = memory;
    if (challenge === undefined) return {};
    if (challenge.scheme === 'basic') return login?.basic ? { authorization: login.basic } : {};
    if (login?.registryToken) return { authorization: `Bearer ${login.registryToken}` };
    if (memory.token === undefined || memory.token.until_ms <= now()) {
      memory.challenge = undefined; // if this fails, the token server may have moved
      memory.token = await this.#requestToken(pullTokenRequest(challenge, address.path, login));
      memory.challenge = challenge;
    }
    return { authorization: `Bearer ${memory.token.value}` };
  }

  async #requestToken(request: Request, elsewhere?: URL): Promise<PullToken> {
    const { address, now } = this.inputs;
    const { answer } = await this.#follow(request);
    if ([400, 401, 403].includes(answer.status)) throw this.#refusal(answer.status, elsewhere);
    const given = answer.status === 200 ? parsePullToken(answer.body) : undefined;
    if (given === undefined)
      throw new ShoalError(
        'unavailable',
        `the token server of ${address.registry} returned no token (${answer.status})`,
      );
    return { value: given.token, until_ms: now() + given.lifetime_ms - tokenMargin_ms };
  }

  #refusal(status: number, elsewhere?: URL): ShoalError {
    const { address, login, memory } = this.inputs;
    Object.assign(memory, { challenge: undefined, token: undefined });
    const { registry, path } = address;
    if (elsewhere !== undefined) {
      const refused = `${registry} redirects to ${elsewhere.host.slice(0, 100)}, which refuses anonymous access (${status})`;
      return new ShoalError(
        'unauthorized',
        `${refused}: credentials are not sent after a redirect, so name that registry in the image`,
      );
    }
    const what = login
      ? `rejects the stored credentials for ${path}`
      : `has no ${path}, or requires credentials for it`;
    const remedy = 'run "docker login", and deploy or update the service with --with-registry-auth';
    return new ShoalError('unauthorized', `${registry} ${what} (${status}): ${remedy}`);
  }

  /** As engines do, it tries an insecure registry with TLS first. */
  async #askRegistry(
    method: Request['method'],
    path: string,
    headers: Record<string, string>,
    read?: Request['read'],
  ): Promise<RegistryResponse> {
    const { address, way, memory } = this.inputs;
    const send = async (isPlain: boolean) => {
      const url = `${isPlain ? 'http' : 'https'}://${address.host}${path}`;
      const { answer, elsewhere } = await this.#followToRegistry({ method, url, headers, read });
      // What a server with TLS says to a request without.
      if (isPlain && answer.status === 400) throw new RegistryUnreachable(address.host, 'it responds with status 400');
      memory.isPlain = isPlain;
      const header = answer.status === 401 && !elsewhere ? answer.headers['www-authenticate'] : undefined;
      return { ...answer, elsewhere, challenge: parseLoginChallenge(header) };
    };
    const wasPlain = way.isInsecure && memory.isPlain === true;
    try {
      return await send(wasPlain);
    } catch (error) {
      if (!way.isInsecure || !(error instanceof RegistryUnreachable)) throw error;
      return send(!wasPlain).catch((second) => {
        throw wasPlain && second instanceof RegistryUnreachable ? error : second;
      });
    }
  }

  /** A project's own domain may redirect to a public registry, which wants a token even from anonymous clients. */
  async #followToRegistry(request: Request): Promise<Followed> {
    const { answer, elsewhere } = await this.#follow(request);
    const challenge = answer.status === 401 ? parseLoginChallenge(answer.headers['www-authenticate']) : undefined;
    const path = /^\/v2\/(.+)\/(?:manifests|tags|blobs)\/[^/]+$/.exec(elsewhere?.pathname ?? '')?.[1];
    if (!elsewhere || !path || challenge?.scheme !== 'bearer') return { answer, elsewhere };
    const token = await this.#requestToken(pullTokenRequest(challenge, path, undefined), elsewhere);
    this.inputs.memory.redirected = { ...token, origin: elsewhere.origin };
    return this.#follow(request);
  }

  async #follow(first: Request): Promise<Followed> {
    const { memory, now } = this.inputs;
    let request = first;
    let isElsewhere = false;
    for (let redirects = 0; redirects <= redirects_max; redirects++) {
      const answer = await this.#send(request);
      const { location = '' } = answer.headers;
      const isRedirect = [301, 302, 303, 307, 308].includes(answer.status) && URL.canParse(location, request.url);
      // The body of a POST is the login.
      if (!isRedirect || request.method === 'POST')
        return { answer, elsewhere: isElsewhere ? new URL(request.url) : undefined };
      const url = new URL(location, request.url);
      isElsewhere ||= url.origin !== new URL(first.url).origin;
      const { authorization: _, ...anonymous }: Record<string, string> = first.headers ?? {};
      const { origin, value, until_ms = 0 } = memory.redirected ?? {};
      if (origin === url.origin && until_ms > now()) anonymous.authorization = `Bearer ${value}`;
      request = { ...first, url: url.href, ...(isElsewhere && { headers: anonymous }) };
    }
    throw new ShoalError('unavailable', `${this.address.registry} redirects more than ${redirects_max} times`);
  }

  async #send(request: Request): Promise<WebAnswer> {
    const { way, now } = this.inputs;
    const { registry } = this.address;
    const { protocol, host } = new URL(request.url);
    if (protocol !== 'https:' && !(protocol === 'http:' && way.isInsecure))
      throw new ShoalError('unavailable', `${registry} refers to ${protocol}//${host.slice(0, 100)}, which has no TLS`);
    if (now() > this.#end_ms)
      throw new ShoalError('unavailable', `${registry} takes more than ${this.#timeout_ms / 1000} s to respond`);
    const timeout_ms = request.read ? this.#timeout_ms : request_ms_max;
    const answer = await way.ask({ ...request, timeout_ms, answer_bytes_max }).catch((error) => {
      throw new RegistryUnreachable(host, messageOf(error));
    });
    const wait_ms = retryAfter_ms(answer.headers);
    if (answer.status === 429 || (answer.status === 503 && wait_ms !== undefined))
      throw new RegistryPause(registry, wait_ms);
    return answer;
  }
}
