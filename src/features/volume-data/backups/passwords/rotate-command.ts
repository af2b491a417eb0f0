import { patiently } from '../../../../cli/base/client/patiently.js';
import type { CommandSpec } from '../../../../cli/base/command-line/command.js';
import { CliError } from '../../../../cli/base/errors.js';
import { createProgressLines } from '../../../../cli/base/output/progress-lines.js';
import { readContent } from '../../../../cli/secrets-and-configs/common.js';
import type { PasswordRotationInfo } from '../../../../model/types.js';

const path = '/shoal/backup-password-rotation';
const poll_ms = 200;

/** The leader does the work, so it goes on if the command is interrupted. */
export const volumeRotatePassword: CommandSpec = {
  usage: '[SECRET] [FILE]',
  flags: [],
  async run(context, _, [Secret, file]) {
    const { client } = context;
    if (Secret !== undefined && !(Secret && file))
      throw new CliError('give the secret and a file with the new password, or - for standard input', {
        exitCode: 125,
      });
    const Password = file && (await readContent(context, file)).toString('base64');
    const lines = createProgressLines(context.out);
    let rotation = await client.post<PasswordRotationInfo>(path, { body: { Secret, Password } });
    while (rotation.State !== 'done') {
      if (rotation.State === 'failed') throw new CliError(rotation.Message);
      lines.show({ id: 'rotation', text: rotation.Message });
      await context.sleep(poll_ms);
      rotation = (await patiently(context, () => client.get<PasswordRotationInfo>(path))) ?? rotation;
    }
    lines.message(rotation.Message);
  },
};
