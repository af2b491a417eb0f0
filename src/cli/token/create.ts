import { accessRoles } from '../../model/access/roles.js';
import { timestamp } from '../../model/async/clock.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, textFlag, valueFlag } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import { parseDuration } from '../base/output/units.js';
import { printWarnings } from '../base/output/warnings.js';

const roleFlag = textFlag(
  'role',
  'Permissions of the token: "view" is read-only; "operate" can also change services, secrets, configs and networks; "admin" has full access',
  { values: accessRoles },
);
const stackFlag = textFlag('stack', 'Limit the token to stacks with this name (wildcards: * and ?)', {
  values: 'stack',
});
const day_ms = 24 * 3_600_000;
const expiresFlag = valueFlag(
  'expires',
  'duration',
  'Lifetime of the token, such as 30d or 12h (default never)',
  (word) => {
    const [, count, unit] = /^(\d{1,5})([dw])$/.exec(word) ?? [];
    const lifetime_ms = unit ? Number(count) * day_ms * (unit === 'w' ? 7 : 1) : parseDuration(word) / 1e6;
    if (lifetime_ms <= 0) throw new Error('must be above 0');
    return lifetime_ms;
  },
);
const buildsFlag = booleanFlag(
  'allow-builds',
  "Let the token build images for its stacks. Builds are not isolated: they can read other stacks' images and build cache",
);
const descriptionFlag = textFlag('description', 'Note on who uses the token and why');

export const tokenCreate: CommandSpec = {
  usage: '[OPTIONS] TOKEN',
  flags: [buildsFlag, descriptionFlag, expiresFlag, roleFlag, stackFlag],
  async run(context, values, [name]) {
    const role = values.get(roleFlag);
    if (role === undefined) throw new CliError(`--role is needed: ${accessRoles.join(', ')}`);
    const lifetime_ms = values.get(expiresFlag);
    const { clock } = context;
    const AllowsBuilds = values.get(buildsFlag);
    const { Token, Warnings } = await context.client.post<{ Token: string; Warnings?: string[] }>(
      '/shoal/tokens/create',
      {
        body: {
          Name: name,
          Role: role,
          Stack: values.get(stackFlag) ?? '',
          Description: values.get(descriptionFlag) ?? '',
          ...(AllowsBuilds && { AllowsBuilds }),
          ...(lifetime_ms !== undefined && {
            ExpiresAt: timestamp({ ...clock, now: () => clock.now() + lifetime_ms }),
          }),
        },
      },
    );
    printWarnings(context, { Warnings });
    context.err.write('The access token, which is shown only now:\n');
    context.out.write(`${Token}\n`);
  },
};
