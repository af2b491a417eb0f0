/** A label of images that were built for a stack, with its name. No registry has them. */
export const buildLabel = 'shoal.build';

/** Docker's familiar name of an image, with its tag: `nginx:latest` for `docker.io/library/nginx`. */
export function normaliseImageName(image: string): string {
  if (image === '' || /^[0-9a-f]{64}$/.test(image)) return image; // an image ID
  const onDockerHub = image.replace(/^(?:index\.)?docker\.io\/(?=[^/])/, '');
  const isRegistry = /^(?:localhost|[^/.:]*[.:][^/]*)\//.test(onDockerHub); // its registry must stay, or the first component would be taken for one
  const short = isRegistry ? image : onDockerHub.replace(/^library\/(?=[^/]+$)/, '');
  return short.includes('@') || /:[^/:]*$/.test(short) ? short : `${short}:latest`;
}

/** The registry that engines pull an image from: `docker.io` unless its name begins with a host. */
export function registryOf(image: string): string {
  const [first = '', ...rest] = image.split('/');
  const isHost = rest.length > 0 && (/[.:]/.test(first) || first === 'localhost' || first !== first.toLowerCase());
  return !isHost || first.toLowerCase() === 'index.docker.io' ? 'docker.io' : first.toLowerCase();
}

/**
 * What nodes call their copy of an image: its name or, if that has a digest, a tag made of it. Engines find a digest only for images that came from a
 * registry, and the name without it may stand for another version.
 */
export function copyName(image: string): string {
  const [name = '', digest] = image.split('@', 2);
  if (digest === undefined) return image;
  const repository = name.replace(/:[^/:]*$/, '');
  return `${repository}:shoal-${digest.replace(/^.*:/, '').slice(0, 12)}`;
}

/** The familiar name of an image without tag and digest. */
export function repositoryOf(image: string): string {
  return normaliseImageName(image.split('@')[0] ?? '').replace(/:[^/:]*$/, '');
}

/** Whether it is a name that can stand for different images over time: no ID, and without a digest. Such a name can be part of an API path. */
export function isMovableName(image: string): boolean {
  return /^[\w[][\w.:/[\]-]*$/.test(image) && !image.includes('..') && !/^(?:sha256:)?[0-9a-f]{64}$/.test(image);
}

/** `app:1` for `app:1@sha256:…`. A name without a tag keeps its digest. */
export function withoutDigestOfTag(image: string): string {
  return image.replace(/^([^@]*:[^/:@]+)@.*$/, '$1');
}

/** Whether it is the `copyName` of an image with a digest. A tag can carry no other mark. */
export function isVersionName(name: string): boolean {
  return /:shoal-[0-9a-f]{12}$/.test(name);
}
