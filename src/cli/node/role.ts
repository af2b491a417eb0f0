import type { NodeRole } from '../../model/types.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { updateNodes } from './common.js';

/** `shoal node promote` and `shoal node demote`. Nodes that already have the role are reported and skipped. */
function createRoleCommand(role: NodeRole, done: string): CommandSpec {
  return {
    usage: 'NODE [NODE...]',
    flags: [],
    async run(context, _values, references) {
      for (const reference of references) {
        await updateNodes(
          context,
          [reference],
          (node) => {
            if (node.Spec?.Role !== role) return { ...node.Spec, Role: role };
            context.out.write(`Node ${node.ID} is already a ${role}.\n`);
            return undefined;
          },
          () => done.replace('%', reference),
        );
      }
    },
  };
}

export const nodePromote = createRoleCommand('manager', 'Node % promoted to a manager in the swarm.');
export const nodeDemote = createRoleCommand('worker', 'Manager % demoted in the swarm.');
