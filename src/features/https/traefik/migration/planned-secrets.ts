import { newID } from '../../../../model/ids.js';
import type { Random } from '../../../../model/random.js';
import type { OperationInit } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';

/** The secrets that hold what Traefik's files had. They belong to no stack, so Traefik's can be removed with all its own. */
export class PlannedSecrets {
  /** By purpose. */
  readonly ids: Record<string, string> = {};
  readonly creations: OperationInit[] = [];
  readonly #names = new Map<string, string>();

  constructor(
    private readonly view: View,
    private readonly random: Random,
  ) {}

  /** Returns the secret's name. Secrets never change, so new content gets a new one. */
  put(purpose: string, content: Buffer | string): string {
    return this.#names.getOrInsertComputed(purpose, () => this.#reuseOrCreate(purpose, Buffer.from(content)));
  }

  /** The IDs of the secrets from the last time that were not put again. One comes before those that it names. */
  obsolete(): string[] {
    const current = Object.values(this.ids);
    const previous = this.view.cluster()?.Traefik?.SecretIDs ?? {};
    return Object.keys(previous)
      .sort()
      .map((purpose) => previous[purpose]!)
      .filter((id) => !current.includes(id));
  }

  #reuseOrCreate(purpose: string, Data: Buffer): string {
    const previous = this.view.get('Secret', this.view.cluster()?.Traefik?.SecretIDs[purpose] ?? '');
    if (previous && Data.equals(previous.Spec!.Data)) {
      this.ids[purpose] = previous.ID;
      return previous.Spec!.Name;
    }
    const base = `traefik-${purpose.toLowerCase()}`
      .slice(0, 56)
      .replace(/[^a-z\d]+/g, '-')
      .replace(/-$/, '');
    const isTaken = (name: string) => this.view.byName('Secret', name) || [...this.#names.values()].includes(name);
    let Name = base;
    for (let number = 2; isTaken(Name); number++) Name = `${base}-${number}`;
    const ID = newID(this.random);
    this.ids[purpose] = ID;
    this.creations.push({ Action: 'create', ID, Secret: { ID, Spec: { Name, Data } } });
    return Name;
  }
}
