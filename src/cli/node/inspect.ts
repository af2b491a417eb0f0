import type { Node } from '../../model/api-types.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { inspectFormatFlag, inspectObjects, prettyFlag } from '../base/output/inspect.js';
import { getNode, resolveSelf } from './common.js';

export const nodeInspect: CommandSpec = {
  usage: '[OPTIONS] self|NODE [NODE...]',
  flags: [inspectFormatFlag, prettyFlag],
  run: (context, values, references) =>
    inspectObjects<Node>(context, values, references, {
      message: 'Node',
      get: async (reference) => getNode(context, await resolveSelf(context, reference)),
      pretty: async (node) => (await import('./pretty.js')).describeNode(node),
    }),
};
