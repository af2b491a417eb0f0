const all = 'ALL';
const reset = 'RESET';

/** Normalizes a capability name: `net_admin` becomes `CAP_NET_ADMIN`. */
export function parseCapability(text: string): string {
  const upper = text.trim().toUpperCase();
  if (upper === all || upper === reset || upper.startsWith('CAP_')) return upper;
  return `CAP_${upper}`;
}

export interface Capabilities {
  add: string[];
  drop: string[];
}

/**
 * Applies `--cap-add` and `--cap-drop`. Adding a dropped capability, or dropping an added
 * one, restores the default; adding wins over dropping; RESET clears a list first. Same as Docker.
 */
export function mergeCapabilities(
  current: Capabilities,
  added: readonly string[],
  dropped: readonly string[],
): Capabilities {
  const add = new Set(added.includes(reset) ? [] : current.add.map(parseCapability));
  const drop = new Set(dropped.includes(reset) ? [] : current.drop.map(parseCapability));
  const toAdd = added.filter((each) => each !== reset);
  const toDrop = dropped.filter((each) => each !== reset && !toAdd.includes(each));
  const backToDefault = new Set([...toAdd.filter((each) => drop.has(each)), ...toDrop.filter((each) => add.has(each))]);
  for (const each of toAdd) {
    drop.delete(each);
    if (!backToDefault.has(each)) add.add(each);
  }
  for (const each of toDrop) {
    add.delete(each);
    if (!backToDefault.has(each)) drop.add(each);
  }
  return normalizeCapabilities([...add], [...drop]);
}

/** ALL replaces the other entries of a list; capabilities that are added are not dropped. */
function normalizeCapabilities(add: readonly string[], drop: readonly string[]): Capabilities {
  const adds = add.includes(all) ? [all] : [...new Set(add)].sort();
  const drops = [...new Set(drop)].filter((each) => !adds.includes(each)).sort();
  return { add: adds, drop: drops.includes(all) && !adds.includes(all) ? [all] : drops };
}
