import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path/posix';
import { finished } from 'node:stream/promises';
import { requireRole } from '../../../api/access/permissions.js';
import { openRequest, readResponse, waitForResponse } from '../../../api/engine/engine-request.js';
import { type Api, booleanParameter, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendEmpty, sendJSON } from '../../../api/http/response.js';
import type { Route } from '../../../api/http/router.js';
import { recordActivity } from '../../../api/system/record-activity.js';
import { ShoalError } from '../../../model/errors.js';
import { defaultDiskReserve } from '../../../model/node/disks.js';
import { failureMessage } from '../../../worker/engine/failure-message.js';
import { inspectTaskContainer } from '../inspect-container.js';
import { whileNodeResponds } from '../node-watch.js';
import { enterTask, type TaskTarget } from '../task-target.js';
import type { PathStat } from './path-stat.js';
import { readFromStart, receiveArchive } from './receive-archive.js';
import { describeStorage } from './storage.js';

export const copyRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/tasks/{id}/stat', access: 'operators', handle: atTaskPath(sendStat) },
  { method: 'GET', pattern: '/shoal/tasks/{id}/archive', access: 'operators', handle: atTaskPath(download) },
  { method: 'PUT', pattern: '/shoal/tasks/{id}/archive', access: 'operators', handle: atTaskPath(upload) },
];

interface PathRequest {
  api: Api;
  context: RequestContext;
  target: TaskTarget;
  path: string;
  /** Aborts when the request has been served, or the task's node is lost. */
  ended: AbortSignal;
}

const path_bytes_max = 4095; // as in Linux
/** Bits of Go's `FileMode`. */
const modeBits = { directory: 1 << 31, symlink: 1 << 27 };

function atTaskPath(handle: (request: PathRequest) => Promise<void>): Route['handle'] {
  return async (api, context) => {
    const path = context.query.get('path') ?? '';
    if (!path.startsWith('/') || path.includes('\0') || Buffer.byteLength(path) > path_bytes_max)
      throw new ShoalError('invalid-argument', `path: must be an absolute path of at most ${path_bytes_max} bytes`);
    const target = await enterTask(api, context.caller, context.params.id!);
    const end = new AbortController();
    const work = handle({ api, context, target, path, ended: end.signal });
    await whileNodeResponds(api, target, work).finally(() => end.abort());
  };
}

async function sendStat(request: PathRequest): Promise<void> {
  const { api, context, target } = request;
  const [stat, container] = await Promise.all([statPath(request), inspectTaskContainer(target)]);
  const siblings = [...requireManager(api).view.tasksOfService(target.task.ServiceID)];
  const isOneOfSeveral = siblings.some(({ ID, DesiredState }) => ID !== target.task.ID && DesiredState === 'running');
  const Warnings = describeStorage({ ...target, isOneOfSeveral }, container, await resolveParents(request));
  sendJSON(context, 200, { TaskID: target.task.ID, TaskName: target.name, ...stat, Warnings } satisfies PathStat);
}

async function statPath(request: PathRequest): Promise<Pick<PathStat, 'Type' | 'Size' | 'LinkTarget'>> {
  const { statusCode, headers } = (await callEngine(request, 'HEAD')).resume();
  if (statusCode === 404) return { Type: 'missing', Size: 0, LinkTarget: '' };
  // A response to HEAD has no message.
  if (statusCode !== 200) throw await failureOf(request, await callEngine(request, 'GET'));
  const encoded = String(headers['x-docker-container-path-stat']);
  const { mode, size, linkTarget } = JSON.parse(Buffer.from(encoded, 'base64').toString());
  const Type = mode & modeBits.directory ? 'directory' : mode & modeBits.symlink ? 'symlink' : 'file';
  return { Type, Size: size, LinkTarget: linkTarget };
}

/** The path without symbolic links among its parents. The engine's link targets have none, so the deepest link decides. */
async function resolveParents(request: PathRequest): Promise<string> {
  const path = resolve(request.path);
  for (let parent = path === request.path ? dirname(path) : path; parent !== '/'; parent = dirname(parent)) {
    const { Type, LinkTarget } = await statPath({ ...request, path: parent });
    if (Type === 'symlink') return join(LinkTarget, relative(parent, path));
  }
  return path;
}

async function download(request: PathRequest): Promise<void> {
  const archive = await callEngine(request, 'GET');
  if (archive.statusCode !== 200) throw await failureOf(request, archive);
  recordCopy(request, 'download');
  const response = request.context.response.writeHead(200, { 'Content-Type': 'application/x-tar' });
  archive.pipe(response);
  await finished(archive).catch(() => response.destroy());
}

async function upload(request: PathRequest): Promise<void> {
  const { api, context } = request;
  const copyUIDGID = booleanParameter(context, 'copyUIDGID');
  // To look that user up, engines may run the container's `getent` outside of the container's limits.
  if (copyUIDGID) requireRole(context.caller, 'admin', "giving files to the container's user");
  const disk = requireManager(api).uploads?.store ?? { directory: tmpdir(), reserve: defaultDiskReserve };
  const archive = await receiveArchive(context.request.iterator({ destroyOnReturn: false }), disk);
  try {
    recordCopy(request, 'upload');
    const options = { noOverwriteDirNonDir: 'true', copyUIDGID: `${copyUIDGID}` };
    const outgoing = await openArchive(request, 'PUT', options, request.ended); // it goes on if the client leaves now
    const response = await waitForResponse(
      readFromStart(archive)
        .on('error', (error) => outgoing.destroy(error))
        .pipe(outgoing),
    );
    if (response.statusCode !== 200) throw await failureOf(request, response);
    sendEmpty(context, 200);
  } finally {
    await archive.close();
  }
}

function recordCopy({ api, context, target, path }: PathRequest, direction: string): void {
  recordActivity(api, context.caller, { action: 'copy', task: target.task, details: { direction, path } });
}

function openArchive(
  { context, target, path }: PathRequest,
  method: string,
  options: Record<string, string> = {},
  until = context.closed,
) {
  const query = new URLSearchParams({ path, ...options });
  const signal = AbortSignal.any([until]); // Node.js warns of more than ten listeners on one signal
  return openRequest(target.connect, { method, path: `/containers/${target.container}/archive?${query}`, signal });
}

async function callEngine(request: PathRequest, method: string): Promise<IncomingMessage> {
  return waitForResponse((await openArchive(request, method)).end());
}

async function failureOf({ target, path }: PathRequest, response: IncomingMessage): Promise<ShoalError> {
  const { statusCode } = response;
  const reason = statusCode === 200 ? 'it has changed' : failureMessage(response, String(await readResponse(response)));
  return new ShoalError(statusCode === 404 ? 'not-found' : 'failed-precondition', `${target.name}:${path}: ${reason}`);
}
