import { formatItems } from '../../labels/label-values.js';
import { containerOptionOf, containerOptions, optionLabel, refusedOptions } from './container-options.js';
import { httpCheckKey } from './http-check.js';

/** The keys of a compose file's service that become labels. */
export const labelledComposeKeys: readonly string[] = [
  ...new Set(containerOptions.map(({ composeKey }) => composeKey.split('.')[0]!)),
].filter((key) => key !== httpCheckKey);

/**
 * The labels for one key of a compose file's service, from its value as in the file (`devices: [/dev/kvm]`, `privileged: true`). For GPUs use the key
 * `gpus`, also for `deploy.resources.reservations.devices`; a service with both needs one list of all. Files that a seccomp option names
 * must be replaced by their content before. Throws an Error that says what is wrong with the value, or why no service can have it.
 */
export function composeOptionLabels(key: string, value: unknown): Record<string, string> {
  const refusal = refusedOptions.get(optionLabel(key));
  if (refusal !== undefined) throw new Error(refusal);
  if (value === undefined || value === null) return {};
  if (key === 'blkio_config') {
    const parts = Object.entries(value).map(([part, of]) => composeOptionLabels(`${key}.${part}`, of));
    return Object.assign({}, ...parts) as Record<string, string>;
  }
  const option = containerOptionOf(optionLabel(key));
  if (option === undefined) throw new Error(`is not known`);
  const text = textOf(key, value);
  if (text === '') return {};
  option.parse(text);
  return { [option.name]: text };
}

function textOf(key: string, value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  const isJSON = ['gpus', 'post_start', 'pre_stop'].includes(key);
  if (isJSON) return Array.isArray(value) && value.length === 0 ? '' : JSON.stringify(value);
  const items = Array.isArray(value) ? value.map((item) => itemText(key, item)) : Object.entries(value).map(pairText);
  return items.length === 0 ? '' : formatItems(items);
}

const pairText = ([name, value]: [string, unknown]) => `${name}=${value ?? ''}`;

/** The long forms of entries: devices, and their limits. */
function itemText(key: string, item: unknown): string {
  if (typeof item !== 'object' || item === null) return String(item);
  const { source, target, permissions, path, weight, rate } = item as Record<string, unknown>;
  if (key === 'devices') return [source, target ?? source, permissions ?? 'rwm'].join(':');
  return `${path}:${weight ?? rate}`;
}
