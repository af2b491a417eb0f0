import { messageOf } from '../../src/model/errors.js';
import { rowsOn } from '../../src/model/labels/label-table.js';
import { seededRandom } from '../../src/model/random.js';
import { splitKeyValues } from '../../src/model/shell-words.js';

/** The labels that a simulated cluster starts with. */
export type Settings = Readonly<Record<string, string>>;

/** What an owner may choose in place of a default. The order decides what a seed mixes. */
const choices: Settings = {
  'shoal.rebalance': 'off',
  'shoal.lb.default-hold': '0s',
  'shoal.mass-silence.period': '0s',
  'shoal.volume.on-loss': 'start-empty',
  'shoal.node-encryption': 'off',
  'shoal.http.proxy-subnet': 'off',
  'shoal.local-restarts': 'off',
  'shoal.image-expiry': 'builds',
  'shoal.log-rotation': 'off',
  'shoal.http.orders-per-token': '0',
  'shoal.http.internal-dns': 'off',
  'shoal.volume.backup.default-timeout': '0s',
  'shoal.volume.backup.keep-within': '0s',
  'shoal.backup.check': 'off',
};

const rowNamed = (name: string) => rowsOn('cluster').find((row) => row.name === name);

/** One seed in eight changes half the settings. */
export function settingsOfSeed(seed: number): Settings {
  const random = seededRandom(-seed); // not the scenario's source, whose numbers must not depend on this choice
  // 1 leaves the first five seeds, which `npm test` runs, with the defaults.
  if (random.below(4) !== 1 || random.below(2) === 0) return {};
  return Object.fromEntries(Object.entries(choices).filter(() => random.below(2) === 0));
}

/** The value that a cluster label has, or defaults to. */
export const settingIn = (settings: Settings, name: string): string | undefined =>
  settings[name] ?? rowNamed(name)?.default;

/** Sets only the labels that have another value, so that a default is tested as a default. */
export function withSettings(settings: Settings, required: Settings): Settings {
  const changes = Object.entries(required).filter(([name, value]) => settingIn(settings, name) !== value);
  return { ...settings, ...Object.fromEntries(changes) };
}

/** `LABEL=VALUE[,…]`, or `default` for no label. */
export const formatSettings = (settings: Settings): string =>
  Object.entries(settings)
    .map((label) => label.join('='))
    .join(',') || 'default';

export function parseSettings(text: string): Settings {
  if (text === 'default') return {};
  const labels: Record<string, string> = {};
  for (const { key, value, field } of splitKeyValues(text)) {
    const row = rowNamed(key);
    if (row === undefined || value === undefined)
      throw new Error(`"${field}": expected a cluster label as LABEL=VALUE`);
    labels[key] = value;
    try {
      row.parse(value);
    } catch (error) {
      throw new Error(`${key}: ${messageOf(error)}`);
    }
  }
  return labels;
}
