import { posix } from 'node:path';
import type protobuf from 'protobufjs';
import { complete, messageType } from '../encoding/codec.js';
import { exactFieldValue } from '../encoding/int64.js';
import type { ServiceSpec, TaskSpec } from '../types.js';
import { normaliseImageName } from './image-name.js';
import { withEffectiveDefaults } from './spec-defaults.js';

/** Fields whose presence matters even when they are empty: `Runtime` marks a config for the container's runtime. */
const significantWhenEmpty: ReadonlySet<string> = new Set(['Runtime']);
/** Fields that count only when a container is created, or not on Linux: a running task need not be replaced for them. */
const onlyForCreation: ReadonlySet<string> = new Set(['CreateMountpoint', 'Consistency']);
/** Lists that Docker's client sends in random order. */
const unordered: ReadonlySet<string> = new Set(['Secrets', 'Configs']);

/**
 * A canonical form of a task's specification, for comparing only: clients send defaults and empty objects or leave them out, and name an image in
 * full or in short.
 */
export function comparableTaskSpec(spec: TaskSpec): Record<string, unknown> {
  const { TaskTemplate } = normaliseServiceSpec(complete('ServiceSpec', { TaskTemplate: spec }));
  if (spec.ImagePin?.IsObserved) TaskTemplate!.ImagePin = null; // the tasks without a pin run that image
  return withoutEmpty(messageType('TaskSpec'), TaskTemplate!);
}

/** A copy with all defaults, and with one spelling of the image's name, the paths of mounts and the lists of aliases. */
export function normaliseServiceSpec(spec: ServiceSpec): ServiceSpec {
  const normalised = withEffectiveDefaults(spec);
  const { ContainerSpec: container, RestartPolicy: restart } = normalised.TaskTemplate!;
  restart!.MaxAttempts ??= 0;
  restart!.Window ??= 0;
  if (container) container.Image = normaliseImageName(container.Image);
  for (const mount of container?.Mounts ?? []) {
    mount.Target = cleanPath(mount.Target);
    if (mount.Type === 'bind') mount.Source = cleanPath(mount.Source);
  }
  for (const network of normalised.TaskTemplate!.Networks) network.Aliases = [...new Set(network.Aliases)];
  return normalised;
}

/** As the engine reads it. A template may stand for several components, so `..` after one stays. */
const cleanPath = (path: string): string =>
  (/\{\{.*\.\./.test(path) ? path : posix.normalize(path)).replace(/(?<=.)\/$/, '');

export const compareAsJSON = (a: unknown, b: unknown) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1);

/** The fields of a message that are not empty. */
function withoutEmpty(type: protobuf.Type, message: object): Record<string, unknown> {
  const fields = type.fieldsArray.map(({ name, map, repeated, resolvedType, options }): [string, unknown] => {
    const value = (message as Record<string, unknown>)[name];
    const part = (item: unknown) =>
      resolvedType === null ? item : withoutEmpty(resolvedType as protobuf.Type, item as object);
    if (value === null || value === undefined || onlyForCreation.has(name)) return [name, undefined];
    if (map) return [name, hasKeys(value) ? value : undefined];
    if (repeated) {
      const items = (value as unknown[]).map(part);
      if (unordered.has(name)) items.sort(compareAsJSON);
      return [name, hasKeys(items) ? items : undefined];
    }
    if (typeof value === 'object') {
      const nested = part(value);
      return [name, significantWhenEmpty.has(name) || hasKeys(nested) ? nested : undefined];
    }
    if (typeof value === 'number' && value !== 0) return [name, exactFieldValue(message, name, value)];
    return [name, value || options?.proto3_optional ? value : undefined];
  });
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}

const hasKeys = (value: unknown) => Object.keys(value as object).length > 0;
