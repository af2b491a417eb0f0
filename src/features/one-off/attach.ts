import { openUpgraded } from '../../api/engine/engine-calls.js';
import { getJSON } from '../../api/engine/engine-request.js';
import type { Api } from '../../api/http/request-context.js';
import type { Task } from '../../model/types.js';
import { whileNodeResponds } from '../task-access/node-watch.js';
import type { ProcessClient, ProcessRequest } from '../task-access/process/process-client.js';
import { brokenConnection, relayProcess } from '../task-access/process/relay.js';
import { targetOfTask } from '../task-access/task-target.js';
import type { Attachment } from './session.js';

/** Attaches the client to the task's container, which is created but not started. */
export async function attachToTask(
  api: Api,
  task: Task,
  { size, hasInput }: ProcessRequest,
  client: ProcessClient,
): Promise<Attachment> {
  const target = { ...targetOfTask(api, task), name: task.Name };
  const path = `/containers/${target.container}`;
  const query = `stream=1&stdout=1&stderr=1&stdin=${Number(hasInput)}&detachKeys=${unusedKeys}`;
  const stream = await whileNodeResponds(api, target, openUpgraded(target.connect, `${path}/attach?${query}`));
  return {
    async relay(started) {
      // Not before: in a raw terminal, Ctrl-C could not end the wait for a lease.
      let onOutput = () => {};
      const hasOutput = new Promise<void>((resolve) => (onOutput = resolve));
      stream.on('readable', onOutput).once('close', onOutput);
      await whileNodeResponds(api, target, Promise.race([started, hasOutput])).finally(() =>
        stream.off('readable', onOutput),
      );
      await relayProcess(api, target, client, { stream, path, size });
      // A tunnel that is closed looks like the end of the output.
      const { body } = await getJSON(target.connect, `${path}/json`);
      const { State } = body as { State?: { Status?: string; Error?: string } };
      if (State?.Status !== 'exited' && !State?.Error) throw brokenConnection(target);
    },
    close: () => stream.destroy(),
  };
}

/** Detaching cannot be turned off, and its default holds Ctrl-P back, which shells use. */
const unusedKeys = encodeURIComponent('ctrl-^,ctrl-],ctrl-^,ctrl-_');
