import { getJSON } from '../../api/engine/engine-request.js';
import type { Api } from '../../api/http/request-context.js';
import { pause } from '../../model/async/pause.js';
import { ShoalError } from '../../model/errors.js';
import type { TaskTarget } from './task-target.js';

const check_ms = 1_000;
const checksPerPing = 15;
const pingTimeout_ms = 5_000;
/** For a node that is not marked as down, as none is without a quorum. */
const failedPings_max = 3;

/**
 * The outcome of `work`, or `unavailable` once the task's node is lost: a tunnel to a machine without power stays open. The caller then has to
 * end the work. Missed heartbeats alone end nothing while the engine responds.
 */
export async function whileNodeResponds<T>(api: Api, target: TaskTarget, work: Promise<T>): Promise<T> {
  const done = new AbortController();
  try {
    return await Promise.race([work, watchNode(api, target, done.signal)]);
  } finally {
    done.abort();
  }
}

async function watchNode(api: Api, { node, nodeName, name, connect }: TaskTarget, done: AbortSignal): Promise<never> {
  const isDown = () => (api.backend.manager()?.view.get('Node', node.ID)?.Status?.State ?? 'down') === 'down';
  let failures = 0;
  for (let checks = 1; failures < (isDown() ? 1 : failedPings_max); checks++) {
    await pause(api.clock, check_ms, done);
    done.throwIfAborted();
    if (failures === 0 && !isDown() && checks % checksPerPing !== 0) continue;
    failures = await getJSON(connect, '/_ping', pingTimeout_ms).then(
      () => 0,
      () => failures + 1,
    );
  }
  throw new ShoalError(
    'unavailable',
    `node ${nodeName}, where ${name} runs, ${isDown() ? 'is down' : 'does not respond'}`,
  );
}
