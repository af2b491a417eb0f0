import type { AccessRole } from '../access/roles.js';
import { messageOf, ShoalError } from '../errors.js';
import { editDistance, suggest } from '../suggestions.js';
import type { Route, ServiceSpec } from '../types.js';
import { quotedValue } from '../validate/check.js';
import type { ValueParser } from './label-values.js';

// A row of the table of labels (label-table.ts). The dashboard imports rows too: they use nothing of Node.js.

export type LabelMap = Readonly<Record<string, string>>;

/** What can have labels. `file`: a secret or config. */
export type LabelPlace =
  'service' | 'node' | 'cluster' | 'network' | 'container' | 'engine' | 'image' | 'file' | 'volume';

export type TrafficOptions = Pick<Route, 'CountsTraffic' | 'StartsOnDemand'>;

/** `traffic` of a label that needs a service's requests and connections to be counted. */
export const countsTraffic = (): TrafficOptions => ({ CountsTraffic: true });

/** A label that a request adds or changes. */
export interface LabelChange<T> {
  /** `name=value` */
  given: string;
  value: T | undefined;
  before: T | undefined;
  /** Whether the caller's token is limited to some stacks. */
  isLimited: boolean;
}

/** Cluster labels that also exist in named copies. With `--FLAG NAME` their flags set the labels of a copy; `--FLAG-rm NAME` removes it. */
export interface LabelSection {
  noun: string;
  flag: string;
  help: string;
  parseName(text: string): string;
  labelName(name: string, row: LabelRow): string;
}

/** The value that removes a protection's label. */
export const turnedOff = 'off';

/** Of a label that protects data or access, and so stays if a specification leaves it out: see protections.ts. */
export interface Protection {
  /** The labels of `stored` that stay if `given` lacks the label `name`. */
  kept(name: string, stored: ServiceSpec, given: ServiceSpec): LabelMap;
  /** For a pattern of which only some names protect. */
  includes?(name: string): boolean;
  /** `off` is one of the label's own values. */
  storesOff?: boolean;
}

/** The labels whose names begin with one of the prefixes. */
export const labelsFrom = (labels: LabelMap, ...prefixes: string[]): LabelMap =>
  Object.fromEntries(Object.entries(labels).filter(([name]) => prefixes.some((one) => name.startsWith(one))));

export interface LabelDescription<T> {
  /** For its flag and the reference page. */
  help: string;
  /** Default: services. */
  on?: LabelPlace;
  default?: string;
  /** A valid value, for the reference page and for generated test stacks. Not needed where the parser has words, or with a default. */
  example?: string;
  /** Shoal sets it, not users. */
  isOwn?: boolean;
  /** The page of docs/guide/ that explains it. */
  guide?: string;
  /** The feature level from which managers act on it; before, it is refused. */
  level?: number;
  /** Of the cluster: its value is the name of a secret that only admins may change. */
  namesAdminSecret?: boolean;
  /** Of the cluster: its value is the image of a helper, which nodes must keep. */
  namesImage?: boolean;
  /** What an access token needs to add it to a service, or to change its value. */
  role?: AccessRole;
  /** Where only some changes need `role`: names such a change in the refusal, and is undefined for the others. */
  guardedChange?(change: LabelChange<T>): string | undefined;
  /** Of `service create` and `update`, or of `swarm init` and `update`. With an empty value it removes the label. */
  flag?: string;
  /** The type of the flag's value in help; '' for a flag without one. Without a type the flag takes any text, which the daemon checks. */
  kind?: string;
  /** A value of the flag that removes the label, too. */
  unset?: string;
  /** The flag may be repeated, and its values are joined by commas. */
  isJoined?: boolean;
  /** Makes it a list, with flags `-add` and `-rm`: what identifies an entry. */
  keyOf?(entry: string): string;
  /** For a name with a placeholder in capitals: the names that it stands for. */
  pattern?: RegExp;
  section?: LabelSection;
  protection?: Protection;
  /** The label without which it has no effect. */
  main?: string;
  /** A label of another program that does as well as `main`. */
  otherMain?: string;
  /** What nodes' balancers do for a service with these labels, among which this one is. */
  traffic?(labels: LabelMap): TrafficOptions | undefined;
  /** Why a valid value cannot take effect in this service; undefined if it can. */
  conflict?(value: T, spec: ServiceSpec, name: string): string | undefined;
  /** Why an unknown name that is close to this one is refused; undefined for names that only get a warning. */
  refusalOfName?(name: string): string | undefined;
}

/** In a text, a row is its name. */
export interface LabelRow<T = unknown, Missing = undefined> extends LabelDescription<T> {
  name: string;
  on: LabelPlace;
  parse: ValueParser<T>;
  /** Its value among these labels. A malformed one, which a manager of an older release may have accepted, counts as missing. */
  read(labels: LabelMap | null | undefined): T | Missing;
  toString(): string;
}

export function labelRow<T>(
  name: string,
  parse: ValueParser<T>,
  description: NoInfer<LabelDescription<T>> & { default: string },
): LabelRow<T, never>;
export function labelRow<T>(
  name: string,
  parse: ValueParser<T>,
  description: NoInfer<LabelDescription<T>>,
): LabelRow<T>;
export function labelRow<T>(name: string, parse: ValueParser<T>, description: LabelDescription<T>): LabelRow<T> {
  const missing = description.default === undefined ? undefined : parse(description.default);
  const read = (labels: LabelMap | null | undefined) => {
    const text = labels?.[name];
    try {
      return text === undefined ? missing : parse(text);
    } catch {
      return missing;
    }
  };
  return { name, on: 'service', parse, ...description, read, toString: () => name };
}

export const ownLabel = (name: string, on: LabelPlace, help: string) =>
  labelRow(name, String, { on, help, isOwn: true });

export function unknownLabelRefusal(name: string, rows: readonly LabelRow[]): string {
  const names = rows.map(String);
  const similar = suggest(name, names).sort((a, b) => editDistance(name, a) - editDistance(name, b));
  return `is not known; expected one of ${names.join(', ')}${similar.length > 0 ? `; did you mean ${similar[0]}?` : ''}`;
}

/** Rows that own all names below `shoal.FEATURE`, and have no effect without the row `main`, whose empty flag removes them all. */
export function labelGroup<Rows extends Record<string, LabelRow>>(main: keyof Rows, rows: Rows): Rows {
  const prefix = `${rows[main]!.name.split('.', 2).join('.')}.`;
  rows[main]!.refusalOfName = (name) =>
    `${name}.`.startsWith(prefix) ? unknownLabelRefusal(name, Object.values(rows)) : undefined;
  for (const row of Object.values(rows)) row.main = rows[main]!.name;
  return rows;
}

/** The rights of a label with which tasks could take over their node, if its value is such. */
export function reachingNode<T>(isSuch: (value: T) => boolean): Pick<LabelDescription<T>, 'role' | 'guardedChange'> {
  return {
    role: 'admin',
    guardedChange: ({ given, value }) =>
      value === undefined || isSuch(value)
        ? `adding ${given} to a service, which gives access to the node that it runs on,`
        : undefined,
  };
}

/** What is wrong with a value; undefined if nothing is. */
export function valueProblem({ parse }: LabelRow, text: string): string | undefined {
  try {
    parse(text);
    return undefined;
  } catch (thrown) {
    return thrown instanceof ShoalError ? thrown.message : `${quotedValue(text)}: ${messageOf(thrown)}`;
  }
}

/** Whether the service has the main label of the group, and all labels of it can take effect. A former version may have stored others. */
export function usesGroup(rows: Readonly<Record<string, LabelRow>>, spec: ServiceSpec): boolean {
  return Object.values(rows).every((row) => {
    const text = spec.Labels[row.name];
    if (text === undefined) return row.name !== row.main;
    return (valueProblem(row, text) ?? row.conflict?.(row.parse(text), spec, row.name)) === undefined;
  });
}
