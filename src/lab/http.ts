import { createReadStream } from 'node:fs';
import { type Agent, type RequestOptions, request } from 'node:http';
import { text as textOf } from 'node:stream/consumers';
import { urlToHttpOptions } from 'node:url';

/** Whether an engine or daemon responds to `GET /_ping` on a unix socket. */
export function answersPing(socketPath: string): Promise<boolean> {
  return new Promise((resolve) => {
    const ping = request({ socketPath, path: '/_ping', timeout: 2000 }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    ping.on('timeout', () => ping.destroy());
    ping.on('error', () => resolve(false));
    ping.end();
  });
}

/** The version of the daemon at a unix socket, whatever is installed by now; undefined when it does not respond. */
export function daemonVersion(socketPath: string): Promise<string | undefined> {
  return httpGet({ socketPath, path: '/version' }, false).then(
    (body) => {
      const { Components } = JSON.parse(body) as { Components: { Name: string; Version: string }[] };
      return Components.find(({ Name }) => Name === 'Shoal')?.Version;
    },
    () => undefined,
  );
}

/**
 * POSTs a file to an engine, in the API version that the engine prefers: `docker` of the machine may be too old for it. The engine reports
 * errors in the status or, once it has begun, in the last line of its response.
 */
export function uploadFile(socketPath: string, path: string, file: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const call = request({ socketPath, path, method: 'POST' }, (response) => {
      textOf(response).then((text) => {
        if (response.statusCode === 200 && !text.includes('"error"')) resolve();
        else reject(new Error(`POST ${path}: ${text.trim()}`));
      }, reject);
    });
    call.on('error', reject);
    createReadStream(file).on('error', reject).pipe(call);
  });
}

const answer_ms_max = 5_000;

/** Returns the body of a GET request. Throws unless the status is 200. With `agent` false it uses a new connection. */
export function httpGet(target: string | RequestOptions, agent: Agent | false): Promise<string> {
  const options = typeof target === 'string' ? urlToHttpOptions(new URL(target)) : target;
  return new Promise((resolve, reject) => {
    const call = request({ ...options, agent, timeout: answer_ms_max }, (response) => {
      textOf(response).then((text) => {
        if (response.statusCode === 200) resolve(text);
        else reject(new Error(`status ${response.statusCode}`, { cause: response }));
      }, reject);
    });
    call.on('timeout', () => call.destroy(new Error('request timed out')));
    call.on('error', reject);
    call.end();
  });
}
