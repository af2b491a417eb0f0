import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { memoized } from '../../src/model/collections.js';
import { sha256Hex } from '../../src/model/sha256.js';
import { archiveOf } from './tar-archives.js';

export function randomLayer(size_bytes: number): Promise<Buffer> {
  return archiveOf({ name: 'data', content: randomBytes(size_bytes) });
}

const compressed = memoized((layer: Buffer) => gzipSync(layer));

/** Writes an image into the storage directory of a registry: faster than a push, and no engine has ever had it. The lowest layer needs `sleep`. */
export function storeImage(storage: string, repository: string, tag: string, layers: readonly Buffer[]): void {
  const write = (path: string, data: string | Buffer) => {
    const file = join(storage, 'docker/registry/v2', path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, data);
  };
  const blob = (type: string, data: string | Buffer, links = '_layers') => {
    const hash = sha256Hex(data);
    write(`blobs/sha256/${hash.slice(0, 2)}/${hash}/data`, data);
    write(`repositories/${repository}/${links}/sha256/${hash}/link`, `sha256:${hash}`);
    return { mediaType: `application/vnd.docker.${type}`, size: data.length, digest: `sha256:${hash}` };
  };
  const created = new Date().toISOString();
  const config = {
    created,
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config: { Cmd: ['sleep', '1000'] },
    rootfs: { type: 'layers', diff_ids: layers.map((layer) => `sha256:${sha256Hex(layer)}`) },
    history: layers.flatMap(() => [
      { created, created_by: 'ENV A=1', empty_layer: true },
      { created, created_by: 'COPY . /' },
    ]),
  };
  const manifest = {
    schemaVersion: 2,
    mediaType: 'application/vnd.docker.distribution.manifest.v2+json',
    config: blob('container.image.v1+json', JSON.stringify(config)),
    layers: layers.map((layer) => blob('image.rootfs.diff.tar.gzip', compressed(layer))),
  };
  const { digest } = blob('', JSON.stringify(manifest), '_manifests/revisions');
  write(`repositories/${repository}/_manifests/tags/${tag}/current/link`, digest);
}
