import { sha256Hex } from '../../model/sha256.js';
import { tryParseJSON } from '../../model/text.js';
import { manifestTypes } from '../image-updates/registry/client.js';
import type { RegistrySession } from '../image-updates/registry/session.js';

// An engine downloads nothing that it already has, so a registry could name the ID of another stack's image without having it. An ID is the digest of a
// configuration, a manifest or an index.

const manifests_max = 16;
/** This node's engine selects none of these, and a mirror may lack them. Attestations have `unknown`. */
const foreignArchitectures: readonly unknown[] = [
  ...['unknown', 'ppc64le', 's390x', 'riscv64', 'mips64le', 'loong64'],
  ...(process.arch === 'x64' ? ['arm64', 'arm'] : ['amd64', '386']),
];
const digestSyntax = /^sha256:[0-9a-f]{64}$/;

/** Resolves with the digest of `reference`, a tag or a digest, if the registry delivers every manifest and configuration that it leads to. */
export async function verifyImage(session: RegistrySession, reference: string): Promise<string> {
  const { registry, path } = session.address;
  const invalid = () => new Error(`${registry} returned an invalid manifest for ${path}`);
  let manifests = 0;

  async function download(kind: 'manifests' | 'blobs', name: string): Promise<{ body: string; digest: string }> {
    const { status, body } = await session.ask('GET', `${kind}/${name}`, kind === 'blobs' ? '*/*' : manifestTypes);
    const what = `the ${kind === 'blobs' ? 'image configuration' : 'manifest'} ${name} of ${path}`;
    if (status === 404)
      throw new Error(`${what} was not found in ${registry}: check its name, or push the image again`);
    if (status !== 200) throw new Error(`${registry} returned status ${status} for ${what}`);
    const digest = `sha256:${sha256Hex(body)}`;
    if (name.includes(':') && name !== digest) throw new Error(`${registry} returned other content for ${what}`);
    return { body, digest };
  }

  /** Engines read keys in any case, so another spelling could hide a reference. */
  function field(object: unknown, name: string): unknown {
    const found = Object.entries(object ?? {}).filter(([key]) => key.toUpperCase() === name.toUpperCase());
    if (found.some(([key]) => key !== name)) throw invalid();
    return found[0]?.[1];
  }

  function digestOf(descriptor: unknown): string {
    const digest = field(descriptor, 'digest');
    if (typeof digest !== 'string' || !digestSyntax.test(digest)) throw invalid();
    return digest;
  }

  const mayBeSelected = (descriptor: unknown) =>
    !foreignArchitectures.includes(field(field(descriptor, 'platform'), 'architecture'));

  async function verifyManifest(name: string): Promise<string> {
    if (++manifests > manifests_max) throw new Error(`the image ${path} has more than ${manifests_max} manifests`);
    const { body, digest } = await download('manifests', name);
    const manifest = tryParseJSON(body);
    const [config, children] = [field(manifest, 'config'), field(manifest, 'manifests')];
    if (children === undefined) await download('blobs', digestOf(config));
    else if (config === undefined && Array.isArray(children))
      for (const child of children.filter(mayBeSelected)) await verifyManifest(digestOf(child));
    else throw invalid();
    return digest;
  }

  return verifyManifest(reference);
}
