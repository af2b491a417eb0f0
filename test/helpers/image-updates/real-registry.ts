import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sha256Hex } from '../../../src/model/sha256.js';
import { askWeb } from '../../../src/security/ask-web.js';
import { eventually } from '../eventually.js';
import { freePort } from '../net.js';

export interface RunningRegistry {
  address: string;
  stop(): Promise<void>;
}

/**
 * Starts Debian's docker-registry. All in one `folder` have the same images. `prefix`: a command that runs it elsewhere, such as on a lab's client.
 */
export async function serveImages(
  folder: string,
  { http = {}, ...settings }: { http?: object; auth?: object } = {},
  { host = '127.0.0.1', prefix = [] as readonly string[] } = {},
): Promise<RunningRegistry> {
  const address = `${host}:${await freePort()}`;
  const storage = { filesystem: { rootdirectory: join(folder, 'images') } };
  const file = join(folder, `${address}.yml`);
  writeFileSync(file, JSON.stringify({ version: 0.1, storage, http: { addr: address, ...http }, ...settings }));
  const [program = '', ...args] = [...prefix, 'docker-registry', 'serve', file];
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const closed = once(child, 'close');
  let log = '';
  child.stderr.on('data', (chunk) => (log += chunk));
  await eventually(() => log.includes('listening on') || child.exitCode !== null);
  assert.equal(child.exitCode, null, log);
  return {
    address,
    async stop() {
      child.kill('SIGKILL');
      await closed;
    },
  };
}

const mediaTypes = {
  oci: ['oci.image.index.v1+json', 'oci.image.manifest.v1+json', 'oci.image.config.v1+json'],
  docker: [
    'docker.distribution.manifest.list.v2+json',
    'docker.distribution.manifest.v2+json',
    'docker.container.image.v1+json',
  ],
};

/**
 * Pushes an image without layers to `team/web` of a registry without login and TLS: for several platforms, as a list. Returns the digest of what
 * the tag names.
 */
export async function pushEmptyImage(
  { address }: RunningRegistry,
  tag: string,
  format: keyof typeof mediaTypes = 'oci',
  architectures = ['amd64', 'arm64'],
  build = tag,
): Promise<string> {
  const [listType = '', manifestType = '', configType = ''] = mediaTypes[format].map(
    (name) => `application/vnd.${name}`,
  );
  const repository = `http://${address}/v2/team/web`;
  const send = async (method: string, url: string, type: string, body: string) => {
    const request = { method: method as 'POST', url, headers: { 'content-type': type }, body };
    const answer = await askWeb({ ...request, timeout_ms: 60_000, answer_bytes_max: 10_000 });
    assert.ok(answer.status < 300, answer.body);
    return answer;
  };
  const describe = (mediaType: string, body: string) => ({
    mediaType,
    size: body.length,
    digest: `sha256:${sha256Hex(body)}`,
  });
  const putManifest = async (mediaType: string, content: object, name?: string) => {
    const body = JSON.stringify({ schemaVersion: 2, mediaType, ...content });
    const descriptor = describe(mediaType, body);
    await send('PUT', `${repository}/manifests/${name ?? descriptor.digest}`, mediaType, body);
    return descriptor;
  };
  const manifests = [];
  for (const architecture of architectures) {
    const platform = { architecture, os: 'linux' };
    const body = JSON.stringify({ ...platform, author: build, rootfs: { type: 'layers', diff_ids: [] } });
    const config = describe(configType, body);
    const { headers } = await send('POST', `${repository}/blobs/uploads/`, 'text/plain', '');
    await send('PUT', `${headers.location}&digest=${config.digest}`, 'application/octet-stream', body);
    const manifest = await putManifest(
      manifestType,
      { config, layers: [] },
      architectures.length === 1 ? tag : undefined,
    );
    manifests.push({ ...manifest, platform });
  }
  return (manifests.length === 1 ? manifests[0]! : await putManifest(listType, { manifests }, tag)).digest;
}
