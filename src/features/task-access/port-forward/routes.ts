import { type Duplex, Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { requireRole } from '../../../api/access/permissions.js';
import { openUpgraded } from '../../../api/engine/engine-calls.js';
import { openRequest, readResponse, waitForResponse } from '../../../api/engine/engine-request.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import type { Route } from '../../../api/http/router.js';
import { switchProtocols } from '../../../api/http/switch-protocols.js';
import { recordActivity } from '../../../api/system/record-activity.js';
import { startPortRelay } from '../../../manager/engine-tunnel/client.js';
import { stdoutStream } from '../../../model/encoding/log-frames.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { OutputPieces } from '../../../worker/helper-containers/output-pieces.js';
import { inspectTaskContainer } from '../inspect-container.js';
import { whileNodeResponds } from '../node-watch.js';
import { reachTask, type TaskTarget } from '../task-target.js';
import { forwardProtocol } from './relay-link.js';

export const portForwardRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/tasks/{id}/port-forward', access: 'operators', handle: forwardPorts },
];

const ports_max = 64;

/** Joins the client to a relay beside the task, until one of the three ends. The manager does not read what they exchange. */
async function forwardPorts(api: Api, context: RequestContext): Promise<void> {
  const ports = parsePorts(context.query.get('ports') ?? '');
  if (context.upgrade === undefined || context.request.headers.upgrade !== forwardProtocol)
    throw new ShoalError('invalid-argument', `Upgrade: this endpoint needs an upgrade to ${forwardProtocol}`);
  const target = await reachTask(api, context.params.id!);
  const relay = await whileNodeResponds(api, target, openRelay(api, context, target, ports));
  const ended = new AbortController();
  try {
    const client = switchProtocols(context, forwardProtocol);
    recordActivity(api, context.caller, { action: 'port-forward', task: target.task, details: { port: ports.join() } });
    const output = Readable.from(outputOf(api, relay));
    output.pipe(client).pipe(relay);
    const ends = [finished(client, { writable: false }), finished(output), waitForExit(target, ended.signal)];
    await whileNodeResponds(api, target, Promise.race(ends));
  } catch (thrown) {
    api.log.debug('a port forward ended', { task: target.task.ID, reason: messageOf(thrown) });
  } finally {
    ended.abort();
    relay.destroy();
    context.upgrade.socket.destroy();
  }
}

function parsePorts(text: string): number[] {
  const ports = [...new Set(text.split(',').map((word) => (/^\d+$/.test(word) ? Number(word) : 0)))];
  if (ports.length <= ports_max && ports.every((port) => port >= 1 && port <= 65535)) return ports;
  throw new ShoalError('invalid-argument', `ports: must be 1 to ${ports_max} numbers from 1 to 65535, with commas`);
}

async function openRelay(api: Api, { caller }: RequestContext, target: TaskTarget, Ports: number[]): Promise<Duplex> {
  const { name, nodeName } = target;
  const { HostConfig, NetworkSettings } = await inspectTaskContainer(target);
  if (/^(host$|container:)/.test(HostConfig.NetworkMode) || NetworkSettings.Networks?.host)
    requireRole(caller, 'admin', `${name} shares the network of its node or of another container, so a forward to it`);
  const { ContainerID } = await startPortRelay(requireManager(api).nodes.endpointOf(target.node), {
    ContainerID: target.container,
    UsernsMode: HostConfig.UsernsMode ?? '',
    TaskName: `${name} on ${nodeName}`,
    Ports,
  }).catch((cause) => {
    const message = `node ${nodeName} cannot forward ports to ${name}: ${messageOf(cause)}`;
    throw new ShoalError('unavailable', message, { cause });
  });
  return openUpgraded(target.connect, `/containers/${ContainerID}/attach?stream=1&stdin=1&stdout=1&stderr=1`);
}

async function* outputOf(api: Api, relay: Duplex): AsyncGenerator<Buffer> {
  const decoder = new OutputPieces();
  for await (const chunk of relay) {
    for (const { stream, payload } of decoder.push(chunk)) {
      if (stream === stdoutStream) yield payload;
      else api.log.warn('the relay of a port forward reported an error', { text: payload.toString('utf8', 0, 1_000) });
    }
  }
}

/** Asks the engine, which also knows while the cluster has no quorum. */
async function waitForExit({ connect, container }: TaskTarget, signal: AbortSignal): Promise<void> {
  const request = await openRequest(connect, { method: 'POST', path: `/containers/${container}/wait`, signal });
  await readResponse(await waitForResponse(request.end()));
}
