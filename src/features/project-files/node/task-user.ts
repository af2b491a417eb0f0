import { Readable } from 'node:stream';
import { readTar } from '../../../model/encoding/read-tar.js';
import { containerName } from '../../../model/task/task-names.js';
import type { Task } from '../../../model/types.js';
import { type EngineAccess, ignoreStatuses } from '../../../worker/engine/engine-requests.js';
import type { FileOwner } from '../installer/orders.js';

/** The user of a task whose container has been created. */
export async function fileOwnerOf(engine: EngineAccess, task: Task): Promise<FileOwner> {
  const path = `/containers/${containerName(task)}`;
  const { Config } = await engine.request<{ Config: { User: string } }>('an inspect', 'GET', `${path}/json`);
  const [user = '', group = ''] = Config.User.replace(/^root\b(?=:|$)/, '0').split(':');
  const [uid = 0, gid = uid] = /^\d*$/.test(user) ? [Number(user)] : await lookUpUser(engine, path, user);
  return { uid, gid: /^\d+$/.test(group) ? Number(group) : gid };
}

/** Empty if the image lacks the user: the engine says so when it starts the container. */
async function lookUpUser(engine: EngineAccess, container: string, name: string): Promise<number[]> {
  const query = { path: '/etc/passwd' };
  const archive = await engine
    .request<Buffer>('a download', 'GET', `${container}/archive`, { query })
    .catch(ignoreStatuses(404));
  let users = '';
  if (archive)
    await readTar(
      Readable.from([archive]),
      (_, content) => new Promise((read) => content.on('data', (part) => (users += part)).on('end', read)),
    );
  const line = users.split('\n').find((one) => one.startsWith(`${name}:`));
  return line?.split(':').slice(2, 4).map(Number) ?? [];
}
