import { matchesStack } from '../../model/access/roles.js';
import { ShoalError } from '../../model/errors.js';
import { builderHeader } from '../../model/node/builders.js';
import { buildLabel } from '../../model/service/image-name.js';
import { tryParseJSON } from '../../model/text.js';
import type { Caller } from '../access/caller.js';
import { buildStepOf, requireRole } from '../access/permissions.js';
import { limitedError } from '../access/volume-rules.js';
import { getJSON } from '../engine/engine-request.js';
import type { EngineConnections } from '../engine/engine-router.js';
import type { Api, RequestContext } from '../http/request-context.js';
import { engineOfBuilder } from './builders.js';
import { authorizeImageNames } from './image-names.js';

const contextKeyHeader = 'x-docker-expose-session-sharedkey';
const anyValue = /^/;
/** The parameters of a build that a token may set, with their allowed values. */
const allowedParameters: ReadonlyMap<string, RegExp> = new Map([
  ...'t dockerfile target platform buildargs labels cachefrom nocache pull q rm forcerm shmsize extrahosts version session'
    .split(' ')
    .map((name) => [name, anyValue] as const),
  ['networkmode', /^(?:default|none)$/],
  ['remote', /^(?:https:\/\/|client-session$)/], // for other Git URLs, the engine would use the node's SSH keys
]);
/** Docker's client sends all parameters. */
const unsetValues = ['', '0', 'null', '[]'];

/**
 * Finds the engine for a step of a build. Keeps a token's builds to its stacks, and rewrites the request so that the engine reads only what was checked.
 * Throws `forbidden` or `not-found`.
 */
export async function admitBuildRequest(api: Api, context: RequestContext): Promise<void> {
  const { caller, request, path, query } = context;
  const [step, nodeID] = [buildStepOf(request.method ?? '', path), request.headers[builderHeader.toLowerCase()]];
  if (!step || !(nodeID || caller.allowsBuilds)) return;
  const engine = await engineOfBuilder(api, nodeID?.toString());
  context.builder = engine;
  if (!caller.allowsBuilds) return;
  if (step === 'session') {
    // The engine gives a build its copy of the files that were sent under the same key.
    request.headersDistinct[contextKeyHeader] = [`${caller.stack} ${request.headers[contextKeyHeader]}`];
    return;
  }
  // The engine prefers the fields of a form to those of the query.
  if (
    request.headersDistinct['content-type']?.some((type) => !/^(?:application\/(?:x-tar|json)|text\/plain)$/.test(type))
  )
    requireRole(caller, 'admin', 'a build request with this Content-Type');
  if (step === 'build') {
    context.query = buildQuery(caller, query);
    await authorizeImageNames(api, engine, caller, stackOfBuild(caller, query), query.getAll('t'));
  } else {
    const stack = await stackOfImage(engine, context);
    if (step === 'tag')
      await authorizeImageNames(
        api,
        engine,
        caller,
        stack,
        [`${query.get('repo')}:${query.get('tag')}`],
        path.split('/')[2],
      );
  }
  request.url = `${request.url!.split('?')[0]}?${context.query}`;
}

function buildQuery(caller: Caller, given: URLSearchParams): URLSearchParams {
  const query = new URLSearchParams();
  for (const [name, value] of given) {
    if (allowedParameters.get(name)?.test(value)) query.append(name, value);
    else if (!unsetValues.includes(value)) requireRole(caller, 'admin', `a build with ${name}=${value}`);
  }
  const stack = stackOfBuild(caller, given);
  const setEntry = (name: string, key: string) =>
    query.set(name, JSON.stringify({ ...objectIn(given, name), [key]: stack }));
  setEntry('labels', buildLabel);
  // Otherwise all Dockerfiles with the same `RUN --mount=type=cache` share its files.
  if (query.get('version') === '2') setEntry('buildargs', 'BUILDKIT_CACHE_MOUNT_NS');
  query.set('forcerm', '1'); // a token cannot remove the containers of a failed build
  return query;
}

const objectIn = (query: URLSearchParams, name: string): Record<string, unknown> =>
  Object(tryParseJSON(query.get(name) ?? ''));

function stackOfBuild(caller: Caller, query: URLSearchParams): string {
  const stack = objectIn(query, 'labels')[buildLabel] ?? caller.stack;
  if (typeof stack === 'string' && !/[*?]/.test(stack) && matchesStack(caller.stack, stack)) return stack;
  throw limitedError(
    caller,
    `a build needs the label ${buildLabel} with one of them, but this one is for the stack ${JSON.stringify(stack)}`,
  );
}

/** For the caller, only the images that were built for its stacks exist. */
async function stackOfImage(
  { keepAlive, watch }: EngineConnections,
  { caller, path }: RequestContext,
): Promise<string> {
  const name = path.split('/').slice(2, -1).join('/');
  const { body } = await watch.waitFor(getJSON(keepAlive, `/images/${name}/json`));
  const stack = (body as { Config?: { Labels?: Record<string, string> } })?.Config?.Labels?.[buildLabel] ?? '';
  if (matchesStack(caller.stack, stack)) return stack;
  throw new ShoalError('not-found', `No such image: ${name}`);
}
