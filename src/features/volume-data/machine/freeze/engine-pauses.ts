// Pauses and resumes containers with nothing but Node.js, so that the program that does it starts quickly.
import { request } from 'node:http';
import { messageOf } from '../../../../model/errors.js';

/** Waits for as long as the engine takes: a pause that was given up could take effect later. */
function ask(socketPath: string, method: string, path: string): Promise<{ status: number; text: string }> {
  return new Promise((resolve) => {
    const fail = (error: unknown) => resolve({ status: 0, text: messageOf(error) });
    const call = request({ socketPath, method, path, agent: false }, (response) => {
      response
        .toArray()
        .then((parts) => resolve({ status: response.statusCode!, text: Buffer.concat(parts).toString() }), fail);
    });
    call.on('error', fail).end();
  });
}

/** The lines of JSON in the answer; none after a failure. */
export async function readEngine<Line>(socketPath: string, path: string): Promise<Line[]> {
  const { status, text } = await ask(socketPath, 'GET', path);
  return status === 200 ? text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)])) : [];
}

/** `left`: it has stopped, or another has paused it. After a failure it may be paused. */
export async function pauseContainer(socketPath: string, id: string): Promise<'paused' | 'left' | { failure: string }> {
  const { status, text } = await ask(socketPath, 'POST', `/containers/${id}/pause`);
  if (status === 204) return 'paused';
  if (status === 404 || status === 409) return 'left';
  return { failure: /"message":"(.*)"/.exec(text)?.[1] ?? text.trim() };
}

/** Resolves with whether the container is known not to be paused any more. */
export async function resumeContainer(socketPath: string, id: string): Promise<boolean> {
  if ((await ask(socketPath, 'POST', `/containers/${id}/unpause`)).status === 204) return true;
  // That it was not paused has no status of its own.
  const { status, text } = await ask(socketPath, 'GET', `/containers/${id}/json`);
  return status === 404 || (status === 200 && JSON.parse(text).State?.Paused === false);
}
