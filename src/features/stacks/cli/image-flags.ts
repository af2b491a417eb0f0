import { booleanFlag, type FlagValues, textFlag } from '../../../cli/base/command-line/flag.js';
import { CliError } from '../../../cli/base/errors.js';
import type { ImageOptions } from './apply/request.js';

const resolveModes = ['always', 'changed', 'never'];

export const resolveImageFlag = textFlag(
  'resolve-image',
  'Query the registry to resolve image digest and supported platforms ("always", "changed", "never")',
  { defaultText: '"always"', values: resolveModes },
);
export const stackAuthFlag = booleanFlag('with-registry-auth', 'Send registry authentication details to Swarm agents');

export const asksForPull = (values: FlagValues): boolean => values.get(resolveImageFlag) === 'always';

export function imageOptionsOf(values: FlagValues): ImageOptions {
  const resolve = values.get(resolveImageFlag) ?? 'always';
  if (!resolveModes.includes(resolve)) throw new CliError(`Invalid option ${resolve} for flag --resolve-image`);
  return { resolve, withAuth: values.get(stackAuthFlag) ?? false };
}
