import { messageOf } from '../../model/errors.js';
import { sha256Hex } from '../../model/sha256.js';
import { tryParseJSON } from '../../model/text.js';
import { manifestTypes } from '../image-updates/registry/client.js';
import type { RegistrySession } from '../image-updates/registry/session.js';
import { type Layer, verifyLayer } from './verify-layer.js';

// An engine downloads nothing that it already has, so a registry could name the ID of another stack's image without having it. An ID is the digest of a
// configuration, a manifest or an index. The same goes for a layer, by its digest or its diff ID. Layers that the engine lacks are verified too: another
// stack's pull may bring them at any moment.

const manifests_max = 16;
/** More than engines can mount. */
const layers_max = 512;
/** This node's engine selects none of these, and a mirror may lack them. Attestations have `unknown`. */
const foreignArchitectures: readonly unknown[] = [
  ...['unknown', 'ppc64le', 's390x', 'riscv64', 'mips64le', 'loong64'],
  ...(process.arch === 'x64' ? ['arm64', 'arm'] : ['amd64', '386']),
];
const digestSyntax = /^sha256:[0-9a-f]{64}$/;

/** The layers whose content a stack has shown before. */
export interface VerifiedLayers {
  has(layer: Layer): Promise<boolean>;
  add(layer: Layer): Promise<void>;
}

/** Resolves with the digest of `reference`, a tag or a digest, if the registry delivers every manifest, configuration and layer that it leads to. */
export async function verifyImage(
  session: RegistrySession,
  reference: string,
  verified?: VerifiedLayers,
): Promise<string> {
  const { registry, path } = session.address;
  const invalid = () => new Error(`${registry} returned an invalid manifest for ${path}`);
  let manifests = 0;

  function requireFound(status: number, what: string): void {
    if (status === 404)
      throw new Error(`${what} was not found in ${registry}: check its name, or push the image again`);
    if (status !== 200) throw new Error(`${registry} returned status ${status} for ${what}`);
  }

  async function download(kind: 'manifests' | 'blobs', name: string): Promise<{ body: string; digest: string }> {
    const { status, body } = await session.ask('GET', `${kind}/${name}`, kind === 'blobs' ? '*/*' : manifestTypes);
    const what = `the ${kind === 'blobs' ? 'image configuration' : 'manifest'} ${name} of ${path}`;
    requireFound(status, what);
    const digest = `sha256:${sha256Hex(body)}`;
    if (name.includes(':') && name !== digest) throw new Error(`${registry} returned other content for ${what}`);
    return { body, digest };
  }

  async function downloadLayer(layer: Layer): Promise<void> {
    const what = `the layer ${layer.digest} of ${path}`;
    const read = (blob: AsyncIterable<Buffer>) => verifyLayer(layer, blob).then(() => 'verified', messageOf);
    const { status, body: outcome } = await session.ask('GET', `blobs/${layer.digest}`, '*/*', read);
    requireFound(status, what);
    if (outcome !== 'verified') throw new Error(`${what} in ${registry}: ${outcome}`);
    await verified?.add(layer);
  }

  /** Engines read keys in any case, so another spelling could hide a reference. */
  function field(object: unknown, name: string): unknown {
    const found = Object.entries(object ?? {}).filter(([key]) => key.toUpperCase() === name.toUpperCase());
    if (found.some(([key]) => key !== name)) throw invalid();
    return found[0]?.[1];
  }

  const digestOf = (descriptor: unknown) => validDigest(field(descriptor, 'digest'));

  function validDigest(digest: unknown): string {
    if (typeof digest !== 'string' || !digestSyntax.test(digest)) throw invalid();
    return digest;
  }

  function mayBeSelected(descriptor: unknown): boolean {
    const platform = field(descriptor, 'platform');
    return field(platform, 'os') !== 'windows' && !foreignArchitectures.includes(field(platform, 'architecture'));
  }

  async function verifyLayers(config: unknown, descriptors: unknown): Promise<void> {
    const { body } = await download('blobs', digestOf(config));
    const diffIDs = field(field(tryParseJSON(body), 'rootfs'), 'diff_ids');
    if (!Array.isArray(descriptors) || !Array.isArray(diffIDs)) throw invalid();
    if (descriptors.length !== diffIDs.length || descriptors.length > layers_max) throw invalid();
    for (const [at, descriptor] of descriptors.entries()) {
      const size = field(descriptor, 'size');
      if (typeof size !== 'number') throw invalid();
      const layer = { digest: digestOf(descriptor), size, diffID: validDigest(diffIDs[at]) };
      if (!(await verified?.has(layer))) await downloadLayer(layer);
    }
  }

  async function verifyManifest(name: string): Promise<string> {
    if (++manifests > manifests_max) throw new Error(`the image ${path} has more than ${manifests_max} manifests`);
    const { body, digest } = await download('manifests', name);
    const manifest = tryParseJSON(body);
    const [config, children] = [field(manifest, 'config'), field(manifest, 'manifests')];
    // The registry could present the same bytes to the engine as a manifest of schema 1.
    if (field(manifest, 'fsLayers') !== undefined) throw invalid();
    if (children === undefined) await verifyLayers(config, field(manifest, 'layers'));
    else if (config === undefined && Array.isArray(children))
      for (const child of children.filter(mayBeSelected)) await verifyManifest(digestOf(child));
    else throw invalid();
    return digest;
  }

  return verifyManifest(reference);
}
