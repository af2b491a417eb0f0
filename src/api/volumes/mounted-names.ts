import { expandedMount, isTemplatedMount, namedMountsOf } from '../../manager/volumes/task-volumes.js';
import { complete } from '../../model/encoding/codec.js';
import { parseConstraints, satisfies } from '../../model/node/constraints.js';
import { isGlobal } from '../../model/service/service-mode.js';
import type { Mount, Node, ServiceSpec, Volume } from '../../model/types.js';
import { hasTemplate } from '../../model/validate/check.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';

const anyID = '[0-9a-z]{25}';
const exampleID = '0'.repeat(25);
const constant = /^(?:\.Service\.(?:Name|Labels\.\w+)|index \.Service\.Labels "[^"\\]*")$/;

/** Of each placeholder that differs from task to task: its values, as a regular expression. */
function placeholdersOf(nodes: readonly Node[], serviceName: string): ReadonlyMap<string, string> {
  const ofNodes = (read: (node: Node) => string | undefined) =>
    [...new Set(nodes.map((node) => RegExp.escape(read(node) ?? '')))].join('|');
  return new Map([
    ['.Service.ID', anyID],
    ['.Task.ID', anyID],
    ['.Task.Name', `${RegExp.escape(serviceName)}\\.[0-9a-z]+\\.${anyID}`],
    ['.Task.Slot', `\\d+|${ofNodes(({ ID }) => ID)}`],
    ['.Node.ID', ofNodes(({ ID }) => ID)],
    ['.Node.Hostname', ofNodes(({ Description }) => Description?.Hostname)],
    ['.Node.Platform.OS', ofNodes(({ Description }) => Description?.Platform?.OS)],
    ['.Node.Platform.Architecture', ofNodes(({ Description }) => Description?.Platform?.Architecture)],
  ]);
}

/** The names of all volumes that a mount of a service can give its tasks: one, unless the source is a template. */
export class MountedNames {
  /** The name that the first replica gets on some node. */
  readonly example: string;
  /** False for a template that computes, of which only the example is known. */
  readonly isPredictable: boolean;
  /** The same for mounts that give the same names. */
  readonly key: string;
  readonly #pattern: RegExp | undefined;
  #constraints: ReturnType<typeof parseConstraints> | undefined;

  constructor(
    private readonly view: View,
    readonly spec: ServiceSpec,
    readonly mount: Mount,
  ) {
    const nodes = this.isTemplate ? [...view.list('Node')] : [];
    this.example = this.isTemplate ? this.#expand(mount, nodes[0]).Source : mount.Source;
    this.#pattern = this.isTemplate ? this.#patternOf(nodes) : undefined;
    this.isPredictable = !this.isTemplate || this.#pattern !== undefined;
    const labels = !this.isPredictable && mount.Source.includes('Labels') ? JSON.stringify(spec.Labels) : '';
    this.key = this.#pattern?.source ?? mount.Source + labels;
  }

  get isTemplate(): boolean {
    return hasTemplate(this.mount.Source);
  }

  includes(name: string): boolean {
    return this.#pattern?.test(name) ?? name === this.example;
  }

  overlaps(other: MountedNames): boolean {
    return this.includes(other.example) || other.includes(this.example);
  }

  /** Whether the service's constraints let it run on the node. */
  mayBeOn(node: Node): boolean {
    this.#constraints ??= parseConstraints(this.spec.TaskTemplate?.Placement?.Constraints ?? []);
    return satisfies(node, this.#constraints);
  }

  /** The volumes with these names that nodes have reported. */
  volumes(): Volume[] {
    if (this.#pattern === undefined) return [...this.view.volumesNamed(this.example)];
    return [...this.view.list('Volume')].filter((volume) => this.includes(nameOfVolume(volume)));
  }

  /** The mount, with its templates expanded, of the task that would get this volume. */
  mountOf(volume: Volume): Mount {
    if (!isTemplatedMount(this.mount)) return this.mount;
    const slot = Number(this.#pattern?.exec(nameOfVolume(volume))?.groups?.TaskSlot) || volume.Owner?.Slot;
    return this.#expand(this.mount, this.view.get('Node', volume.NodeID), slot);
  }

  #expand(mount: Mount, node: Node | undefined, slot = 0): Mount {
    const { Name, Labels, Mode } = this.spec;
    const task = complete('Task', {
      ID: exampleID,
      ServiceID: this.view.byName('Service', Name)?.ID ?? exampleID,
      ServiceName: Name,
      ServiceLabels: Labels,
      NodeID: node?.ID ?? exampleID,
      Slot: isGlobal(Mode) ? 0 : slot || 1,
    });
    return expandedMount(this.view, task, mount);
  }

  /** A placeholder that is repeated refers to its first value, so that no source makes matching slow. */
  #patternOf(nodes: readonly Node[]): RegExp | undefined {
    const placeholders = placeholdersOf(nodes, this.spec.Name);
    const seen = new Set<string>();
    const parts = this.mount.Source.split(/\{\{(.*?)\}\}/s).map((part, at) => {
      if (at % 2 === 0) return RegExp.escape(part);
      const action = part.trim();
      if (constant.test(action)) {
        const value = this.#expand(complete('Mount', { Source: `{{${action}}}` }), undefined).Source;
        return value === `{{${action}}}` ? undefined : RegExp.escape(value);
      }
      const [values, group] = [placeholders.get(action), action.replaceAll('.', '')];
      if (seen.has(action)) return values && `\\k<${group}>`;
      seen.add(action);
      return values && `(?<${group}>${values})`;
    });
    return parts.includes(undefined) ? undefined : new RegExp(`^${parts.join('')}$`);
  }
}

/** One for each mount of a named volume. */
export function mountedNamesOf(view: View, spec: ServiceSpec | null | undefined): MountedNames[] {
  return namedMountsOf(spec?.TaskTemplate).map((mount) => new MountedNames(view, spec!, mount));
}
