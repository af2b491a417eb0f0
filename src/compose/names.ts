import { stackLabel } from '../model/service/stack-label.js';
import { ComposeError } from './errors.js';

/** The image that is built for a service without a name for it. */
export function builtImageName(stack: string, service: string): string {
  const valid = (name: string) =>
    name
      .toLowerCase()
      .replace(/[^a-z0-9]+/g, '-')
      .replace(/^-|-$/g, '');
  return `${valid(stack)}-${valid(service)}`;
}

export function stackLabels(stack: string, labels: ReadonlyMap<string, string> = new Map()): Record<string, string> {
  return { ...Object.fromEntries(labels), [stackLabel]: stack };
}

/** The filter for the objects of a stack. */
export function stackFilter(stack: string): [string, string] {
  return ['label', `${stackLabel}=${stack}`];
}

export function checkStackName(stack: string): void {
  if (stack.trim() === '') throw new ComposeError(`invalid stack name: ${JSON.stringify(stack)}`);
}

/** Whether an object is declared as `external`, so that the stack does not create it. */
export function isExternal(declared: { external?: boolean | { name?: string | undefined } | undefined }): boolean {
  return declared.external !== undefined && declared.external !== false;
}

/** In an exported file, it marks a name or path as that of one stack. A copy under another name must not share that stack's data. */
export const ownerKey = 'x-shoal-stack';

export const isOfOtherStack = (stack: string, declared: object): boolean =>
  (Reflect.get(declared, ownerKey) ?? stack) !== stack;

/** The name in the cluster of a declared object: `STACK_KEY`, unless it sets its own name. */
export function objectName(
  stack: string,
  key: string,
  declared: { name?: string | undefined; external?: boolean | { name?: string | undefined } | undefined },
): string {
  const { external } = declared;
  if (typeof external === 'object' && external.name) return external.name;
  if (declared.name && !isOfOtherStack(stack, declared)) return declared.name;
  return isExternal(declared) ? key : `${stack}_${key}`;
}
