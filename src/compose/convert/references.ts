import type { Project } from '../project.js';

/** What the services of a project say about each other. */
interface References {
  /** The keys of the services whose completion another one waits for. */
  awaited: Set<string>;
  /** The aliases that `links` give, by the key of the linked service. */
  linkAliases: Map<string, string[]>;
  /** The key of the first service with a `container_name`. */
  containerNames: Map<string, string>;
}

const known = new WeakMap<Project['services'], References>();

/** Collected once, as each service asks. The services do not change after they are loaded. */
export function referencesOf({ services }: Project): References {
  return known.getOrInsertComputed(services, () => {
    const found: References = { awaited: new Set(), linkAliases: new Map(), containerNames: new Map() };
    for (const [key, { depends_on: dependencies = [], links = [], container_name: containerName }] of services) {
      for (const [other, { condition }] of dependencies)
        if (condition === 'service_completed_successfully') found.awaited.add(other);
      for (const [target = '', alias] of links.map((link) => link.split(':')))
        if (alias) found.linkAliases.getOrInsert(target, []).push(alias);
      if (containerName) found.containerNames.getOrInsert(containerName, key);
    }
    return found;
  });
}
