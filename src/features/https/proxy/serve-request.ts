import type { ClientRequest } from './clients/client-request.js';
import { allowanceOf } from './clients/shares.js';
import { Exchange } from './exchange.js';
import { clientBehind, headersForTask, headerValueOf, isToken, withChanges } from './forwarded-headers.js';
import type { ProxyLimits } from './limits.js';
import { currentHeaders, type StepContext, type StepsOutcome } from './middlewares/step.js';
import type { Reply } from './reply.js';
import { hostNameOf, normaliseTarget } from './routing/request-target.js';
import type { RoutedRequest } from './routing/routed-request.js';
import type { HostRouter } from './routing/router.js';
import { webhookPath } from './webhook-path.js';
import { serveWebhook } from './webhooks.js';

const challengePath = '/.well-known/acme-challenge/';
const idempotent = new Set(['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE', 'TRACE']);

/** From a request's head to the proxy's own answer, or to the exchange with a task. */
export function serveRequest(reply: Reply, router: HostRouter): void {
  const { state, connection, request } = reply;
  const routed = routedRequestOf(reply);
  const headers = routed && headersForTask(request, connection, routed);
  const refusal = isTooLarge(request, state.limits) ? 431 : hasClearLength(request) ? 0 : 400;
  if (refusal !== 0 || !routed || !headers) {
    connection.isSpoiled = request.version !== '2.0';
    reply.say(refusal || 400, isGreedy(reply) ? '' : undefined);
    return;
  }
  reply.clientAddress = routed.clientAddress;
  // Other tokens go to the routes: a service may order certificates of its own.
  const proof = routed.path.startsWith(challengePath) && state.challenges.get(routed.path.slice(challengePath.length));
  if (proof && !isGreedy(reply)) {
    reply.say(200, proof);
    return;
  }
  if (isOverLimit(reply)) return;
  const webhookID = routed.path.startsWith(webhookPath) && routed.path.slice(webhookPath.length);
  if (webhookID && state.webhooks.has(webhookID)) {
    serveWebhook(reply, webhookID, state.webhooks.get(webhookID)!);
    return;
  }
  const entry = router.find(routed, request.target);
  reply.entry = entry;
  // Before the middlewares, whose servers may be stopped too.
  if (entry?.route.Maintenance) {
    reply.showMaintenance(entry.route.Maintenance);
    return;
  }
  const context = { reply, headers };
  const outcome = entry?.steps.run(routed, context);
  if (!outcome) reply.say(404, '404 page not found\n');
  else if (outcome instanceof Promise)
    outcome.then((late) => follow(context, routed, late)).catch((error) => failRequest(reply, error));
  else follow(context, routed, outcome);
}

/** A mistake of the proxy's ends one request, not the process. */
export function failRequest(reply: Reply, error: unknown): void {
  reply.state.warn('failure', `a request has failed in the proxy: ${(error as Error).stack}`);
  reply.cut('the proxy has failed');
}

function routedRequestOf({ request, connection, state }: Reply): RoutedRequest | undefined {
  const { method, authority, fields } = request;
  const { isSecure, isTrusted, address } = connection;
  const target = normaliseTarget(request.target);
  const host = hostNameOf(authority);
  if (!target || host === undefined || !(idempotent.has(method) || isToken(method))) return undefined;
  const forwardedFor = isTrusted && (fields['x-forwarded-for'] as string | undefined);
  const told = isTrusted && /^(?:http|ws)(s?)\b/i.exec(`${fields['x-forwarded-proto']}`);
  return {
    method,
    host,
    authority,
    path: target.path,
    query: target.query,
    isSecure,
    scheme: (told ? told[1] !== '' : isSecure) ? 'https' : 'http',
    clientAddress: forwardedFor ? clientBehind(address, forwardedFor, state.isTrusted) : address,
    peerAddress: address,
    headers: fields,
  };
}

/** node:http2 takes heads of 64 KiB from a client that has not acknowledged its settings. */
function isTooLarge({ headers }: ClientRequest, limits: ProxyLimits): boolean {
  let bytes = 0;
  for (const text of headers) bytes += text.length;
  return bytes > limits.head_bytes || headers.length > 2 * limits.headers;
}

/** Node's parser refuses two lengths, and a length beside an encoding. It lets these pass. */
function hasClearLength({ fields, version }: ClientRequest): boolean {
  const encoding = fields['transfer-encoding'] as string | undefined;
  return encoding === undefined || (version === '1.1' && encoding.toLowerCase() === 'chunked');
}

export function isGreedy({ state, connection }: Reply): boolean {
  return (
    connection.requests.length > state.limits.requestsPerConnection ||
    (connection.share.requests > allowanceOf('requests', state.total, state.limits) && !connection.isTrusted)
  );
}

function isOverLimit(reply: Reply): boolean {
  const { state, connection, request } = reply;
  const { limits, total } = state;
  const isOwnFault = isGreedy(reply);
  if (!isOwnFault && total.requests <= limits.overall.requests && total.held_bytes <= limits.overall.held_bytes)
    return false;
  if (isOwnFault)
    state.warn('client requests', `${connection.address} has too many requests in progress: more are refused`);
  else state.warn('requests', 'the proxy has too many requests in progress: more are refused');
  // A refusal with a body counts as in progress until the client takes it, so refusals alone could fill the proxy.
  // Only the one that overfills a pipeline must count: the next request then ends the connection.
  const overfillsPipeline = request.version !== '2.0' && connection.requests.length > limits.requestsPerConnection;
  reply.say(isOwnFault ? 429 : 503, overfillsPipeline ? undefined : '', ['retry-after', '1']);
  return true;
}

function follow(context: StepContext, routed: RoutedRequest, outcome: StepsOutcome): void {
  if (outcome.isTakenOver) return;
  const { reply } = context;
  const { request } = reply;
  const { answer, requestHeaders, responseHeaders, sink } = outcome;
  const backend = reply.entry?.route.Backend;
  reply.user = outcome.user;
  if (answer) reply.say(answer.status, answer.body, withChanges([], answer.headers), sink);
  else if (!backend) reply.say(404, '404 page not found\n', withChanges([], responseHeaders ?? {}), sink);
  if (reply.isOver || answer || !backend) return;

  const { body, fields, upgrade, method } = request;
  const target = (outcome.path ?? routed.path) + routed.query;
  const expects = fields.expect !== undefined && request.version !== '1.0';
  const expectsContinue = expects && requestHeaders?.expect !== '';
  if (body && expects && !expectsContinue) request.invite();
  const exchange = new Exchange(
    reply,
    backend,
    {
      method,
      target: outcome.path === undefined ? target : target.replace(/[^!-~\x80-\xff]+/g, encodeURI),
      authority: requestHeaders?.host ? headerValueOf(requestHeaders.host) : routed.authority,
      headers: currentHeaders(outcome, context),
      body,
      hasLength: fields['content-length'] !== undefined,
      upgrade,
      expectsContinue,
      takesTrailers: fields.te?.includes('trailers') ?? false,
      isRepeatable: !body && idempotent.has(method),
    },
    responseHeaders,
    sink,
  );
  reply.source = exchange;
  exchange.attempt(reply.state.options.clock.monotonic());
}
