import { sha256Hex } from '../sha256.js';

const length_max = 63;
const hashLength = 6;

/**
 * The name in the cluster of a service of a compose file: `STACK_KEY`. Compose allows more than the name of a service may have, so a dot becomes `--`, and
 * a name that is too long, or does not end with a letter or digit, ends with a hash of the key instead. On its networks the key is a name of the service.
 */
export function stackServiceName(stack: string, key: string): string {
  const name = `${stack}_${key.replaceAll('.', '--')}`;
  if (name.length <= length_max && !/[-_]$/.test(name)) return name;
  const hash = sha256Hex(key).slice(0, hashLength);
  return `${name.slice(0, Math.max(stack.length + 1, length_max - hashLength - 1))}-${hash}`;
}
