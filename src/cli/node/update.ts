import { valuesOf } from '../../model/generated/unions.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { listFlag, textFlag } from '../base/command-line/flag.js';
import { labelCompletions } from '../base/command-line/label-flags.js';
import { CliError } from '../base/errors.js';
import { dryRunFlag } from '../base/output/dry-run.js';
import { parseLabel } from '../base/output/labels.js';
import { availabilities, checkAvailability } from '../swarm/flags.js';
import { updateNodes } from './common.js';

const availabilityFlag = textFlag('availability', 'Availability of the node ("active", "pause", "drain")', {
  values: availabilities,
});
const labelWords = labelCompletions('node');
const labelAddFlag = listFlag('label-add', 'Add or update a node label ("key=value")', parseLabel, {
  values: labelWords.pairs,
});
const labelRmFlag = listFlag('label-rm', 'Remove a node label if exists', (key) => key, { values: labelWords.names });
const roleFlag = textFlag('role', 'Role of the node ("worker", "manager")', { values: valuesOf.NodeRole });

export const nodeUpdate: CommandSpec = {
  usage: '[OPTIONS] NODE',
  flags: [availabilityFlag, labelAddFlag, labelRmFlag, roleFlag, dryRunFlag],
  async run(context, values, references) {
    const role = values.get(roleFlag)?.toLowerCase();
    if (role !== undefined && role !== 'worker' && role !== 'manager') {
      throw new CliError(`invalid role ${JSON.stringify(role)}, only worker and manager are supported`);
    }
    const availability = values.get(availabilityFlag);
    await updateNodes(
      context,
      references,
      ({ Spec = {} }) => {
        const labels: Record<string, string> = {
          ...Spec.Labels,
          ...Object.fromEntries(values.get(labelAddFlag) ?? []),
        };
        for (const key of values.get(labelRmFlag) ?? []) {
          if (labels[key] === undefined) throw new CliError(`key ${key} doesn't exist in node's labels`);
          delete labels[key];
        }
        return {
          ...Spec,
          Labels: labels,
          ...(role === undefined ? {} : { Role: role }),
          ...(availability === undefined ? {} : { Availability: checkAvailability(availability) }),
        };
      },
      (reference) => reference,
      values.get(dryRunFlag),
    );
  },
};
