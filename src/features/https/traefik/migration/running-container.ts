import type { IncomingMessage } from 'node:http';
import { posix } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { type Connect, getJSON, readResponse, sendSafeRequest } from '../../../../api/engine/engine-request.js';
import { readTar } from '../../../../model/encoding/read-tar.js';
import { ShoalError } from '../../../../model/errors.js';
import { tryParseJSON } from '../../../../model/text.js';
import { failureMessage } from '../../../../worker/engine/failure-message.js';
import type { TraefikContainer } from './container-files.js';

/** For all files together. */
const timeout_ms = 60_000;
/** An acme.json with two thousand certificates. */
const file_bytes_max = 16 * 1024 * 1024;
/** As in Linux. */
const links_max = 40;

interface Inspected {
  Path?: string;
  Args?: string[] | null;
  Config?: { Env?: string[] | null; WorkingDir?: string };
}

/** Reads a container through its engine's archive endpoint, which sees the image and all mounts. Throws `unavailable`. */
export async function runningContainer(connect: Connect, containerID: string): Promise<TraefikContainer> {
  const base = `/containers/${encodeURIComponent(containerID)}`;
  const { response, body } = await getJSON(connect, `${base}/json`);
  if (response.statusCode !== 200) throw new ShoalError('unavailable', failureMessage(response, JSON.stringify(body)));
  const { Path = '', Args, Config } = body as Inspected;
  const deadline = AbortSignal.timeout(timeout_ms);

  async function archiveOf(path: string, links = 0): Promise<Readable | undefined> {
    if (links > links_max) throw new ShoalError('invalid-argument', 'too many levels of symbolic links');
    const request = { method: 'GET', path: `${base}/archive?${new URLSearchParams({ path })}` };
    const response = await sendSafeRequest(connect, { ...request, signal: AbortSignal.any([deadline]) });
    const { linkTarget, size = 0 } = statOf(response);
    if (size > file_bytes_max) {
      response.destroy();
      throw new ShoalError('invalid-argument', `it is larger than ${file_bytes_max / 1024 ** 2} MiB`);
    }
    const archive = await readResponse(response);
    if (response.statusCode === 404) {
      // The engine responds alike when the container has been removed.
      if ((await getJSON(connect, `${base}/json`)).response.statusCode === 200) return undefined;
    }
    if (response.statusCode !== 200) throw new ShoalError('unavailable', failureMessage(response, archive.toString()));
    return linkTarget ? archiveOf(posix.resolve(path, '..', linkTarget), links + 1) : Readable.from(archive);
  }

  return {
    command: { Command: [Path], Args: Args ?? [], Env: Config?.Env ?? [], Dir: Config?.WorkingDir ?? '' },
    async read(path) {
      const archive = await archiveOf(path);
      if (!archive) return undefined;
      let file: Buffer | undefined;
      await readTar(archive, async ({ type }, content) => {
        if (type !== 'file') throw new ShoalError('invalid-argument', `it is a ${type}, not a file`);
        file = await buffer(content);
      });
      return file;
    },
    async list(directory) {
      const archive = await archiveOf(directory);
      if (!archive) return [];
      const paths: string[] = [];
      await readTar(archive, async ({ name, type }, content) => {
        // Names begin with that of the directory.
        if (type !== 'directory') paths.push(posix.join(directory, ...name.split('/').slice(1)));
        await buffer(content);
      });
      return paths;
    },
  };
}

function statOf({ headers }: IncomingMessage): { linkTarget?: string; size?: number } {
  return tryParseJSON(Buffer.from(String(headers['x-docker-container-path-stat']), 'base64').toString()) ?? {};
}
