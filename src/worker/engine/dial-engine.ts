import type Docker from 'dockerode';

/** For what dockerode's own calls lack: options of the request, and a way to abort it. The modem drops the last character of a path with a query. */
export function dialEngine<T>(
  modem: Docker['modem'],
  request: { path: string; method: string; abortSignal: AbortSignal } & Record<string, unknown>,
): Promise<T> {
  const statusCodes = { 200: true, 201: true, 204: true };
  return new Promise((resolve, reject) => {
    modem.dial({ ...request, statusCodes }, (error, response) => (error ? reject(error) : resolve(response as T)));
  });
}
