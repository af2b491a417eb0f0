import { registryOf } from './image-name.js';

/** Only `missing` says that the registry lacks an image. Docker Hub responds `denied` for unknown and private repositories alike. */
export interface RegistryFailure {
  kind: 'missing' | 'denied' | 'unreachable' | 'failed';
  message: string;
}

/** Of an engine's response to a lookup. Engines pass on a registry's status only if they can parse its error. */
export function classifyFailure(status: number, text: string): RegistryFailure {
  const message = text.replace(/[\s\p{Cc}]+/gu, ' ').trim();
  if (status === 404 || /manifest unknown|HTTP 404|not found$/.test(message)) return { kind: 'missing', message };
  if (status === 401 || status === 403 || /denied|unauthorized|no basic auth/.test(message))
    return { kind: 'denied', message };
  return { kind: /dial tcp|Get "?\S+\/v2\/"?:/.test(message) ? 'unreachable' : 'failed', message };
}

/** Whether the error of a pull or build says that the registry could not be reached, or was overloaded. */
export function isNetworkFailure(text: string): boolean {
  const transient =
    /TLS handshake timeout|i\/o timeout|connection reset|toomanyrequests|429 Too Many|50[234] (?:Bad|Service|Gateway)/;
  return transient.test(text) || classifyFailure(0, text).kind === 'unreachable';
}

/** The names of local builds, such as `app`, lead to Docker Hub, which denies them or is out of reach. */
export function isUsualForLocalImage({ kind }: RegistryFailure, image: string): boolean {
  return kind === 'missing' || (kind !== 'failed' && registryOf(image) === 'docker.io');
}
