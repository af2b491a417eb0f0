import { isDeepStrictEqual } from 'node:util';
import { checkOperations } from '../../manager/dry-run/cluster-simulation.js';
import { previewChange } from '../../manager/dry-run/preview.js';
import type { MessageName, MessageTypes } from '../../model/encoding/codec.js';
import { complete } from '../../model/encoding/codec.js';
import { stringifyJSON } from '../../model/encoding/exact-json.js';
import { toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import type { OperationInit, PreviewChange } from '../../model/types.js';
import { wholeView } from '../../store/view.js';
import { authorizeChange } from '../access/change-rules.js';
import { withAllVolumes, withoutHiddenNames } from '../access/visible-view.js';
import type { ManagerBackend } from '../backend.js';
import { type Api, booleanParameter, type RequestContext } from '../http/request-context.js';
import { sendJSON } from '../http/response.js';
import { checkChange } from './check-change.js';

/** Whether the request is a dry run: `?dryRun=true`, an extension of Docker's API. */
export function isDryRun(context: RequestContext): boolean {
  return booleanParameter(context, 'dryRun');
}

/** A dry run must change nothing: `dryRun` is rejected where it is not supported, the engine's endpoints included. */
export function rejectUnsupportedDryRun(context: RequestContext, supportsDryRun: boolean): void {
  const { method = 'GET' } = context.request;
  if (supportsDryRun || readOnlyMethods.has(method) || !isDryRun(context)) return;
  throw new ShoalError(
    'invalid-argument',
    `${method} ${context.path} does not support dryRun; supported: creating, updating and removing a service, updating a node, secret, config or the swarm, deploying and rolling back a stack, importing a swarm, moving a volume, pruning nodes, and draining a node`,
  );
}

const readOnlyMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);

/** Responds with a `Preview` of what the operations would cause. Fails with the same errors as the real request. */
export async function sendDryRun(
  api: Api,
  context: RequestContext,
  manager: ManagerBackend,
  operations: readonly OperationInit[],
  changes: readonly PreviewChange[] = [],
  warnings: readonly string[] = [],
): Promise<void> {
  authorizeChange(context.caller, wholeView(manager.view), operations);
  const view = await manager.read();
  checkChange(view, operations, api.clock.now());
  if (context.caller.stack !== '') {
    try {
      checkOperations(wholeView(view), operations, api.clock.now()); // others may have the name, or the port
    } catch (thrown) {
      throw withoutHiddenNames(view, thrown);
    }
  }
  const found = await previewChange(withAllVolumes(view), operations, api.clock.now(), api.random);
  const Warnings = [...warnings, ...found.Warnings];
  sendJSON(context, 200, toJSON('Preview', complete('Preview', { ...found, Changes: changes, Warnings })));
}

/** The fields in which two specs of a kind differ, by their path; as JSON. */
export function specChanges<N extends MessageName>(
  name: N,
  before: MessageTypes[N] | null,
  after: MessageTypes[N] | null,
): PreviewChange[] {
  const changes: PreviewChange[] = [];
  collectChanges(
    '',
    before === null ? undefined : toJSON(name, before),
    after === null ? undefined : toJSON(name, after),
    changes,
  );
  return changes;
}

type Fields = Readonly<Record<string, unknown>>;

function collectChanges(field: string, before: unknown, after: unknown, changes: PreviewChange[]): void {
  if (isDeepStrictEqual(before, after)) return;
  if (isStringList(before) || isStringList(after)) {
    collectListChanges(field, before ?? [], after ?? [], changes);
    return;
  }
  const parts = [before, after].map(fieldsOf);
  if (
    parts.some((part) => part !== undefined) &&
    [before, after].every((value, at) => value === undefined || parts[at])
  ) {
    const [left = {}, right = {}] = parts;
    const keys = new Set([...Object.keys(left), ...Object.keys(right)]);
    for (const key of keys) {
      const path =
        field === '' ? key : /^[A-Za-z0-9_]+$/.test(key) ? `${field}.${key}` : `${field}[${JSON.stringify(key)}]`;
      collectChanges(path, left[key], right[key], changes);
    }
    if (keys.size > 0) return;
  }
  changes.push({ Field: field, Before: toText(before), After: toText(after) });
}

/** An object's fields; a list's items by their number. */
function fieldsOf(value: unknown): Fields | undefined {
  return typeof value === 'object' && value !== null ? (value as Fields) : undefined;
}

function isStringList(value: unknown): value is string[] {
  return Array.isArray(value) && value.length > 0 && value.every((item) => typeof item === 'string');
}

/** Lists of words, such as `NAME=value`: a name whose value changes is one change. */
function collectListChanges(field: string, before: unknown, after: unknown, changes: PreviewChange[]): void {
  const [left, right] = [before as string[], after as string[]];
  const removed = left.filter((item) => !right.includes(item));
  const added = right.filter((item) => !left.includes(item));
  if (removed.length + added.length === 0) {
    changes.push({ Field: field, Before: toText(before), After: toText(after) }); // another order, or how often
    return;
  }
  const nameOf = (item: string) => item.split('=', 1)[0];
  for (const item of removed) {
    const at = added.findIndex((other) => item.includes('=') && nameOf(other) === nameOf(item));
    const [successor] = at < 0 ? [] : added.splice(at, 1);
    changes.push({ Field: field, Before: toText(item), After: toText(successor) });
  }
  for (const item of added) changes.push({ Field: field, Before: '', After: toText(item) });
}

function toText(value: unknown): string {
  return value === undefined ? '' : stringifyJSON(value);
}
