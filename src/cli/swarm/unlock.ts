import type { Swarm } from '../../model/api-types.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { readSecrets } from '../base/prompt.js';
import type { Info } from '../system/info.js';

const quietFlag = booleanFlag('quiet', 'Only display token', { short: 'q' });
const rotateFlag = booleanFlag('rotate', 'Rotate unlock key');

export const swarmUnlock: CommandSpec = {
  usage: '',
  flags: [],
  async run(context) {
    const { Swarm } = await context.client.get<Info>('/info');
    if (Swarm?.LocalNodeState === 'inactive') throw new CliError('Error: This node is not part of a swarm');
    if (Swarm?.LocalNodeState !== 'locked') throw new CliError('Error: swarm is not locked');
    const key = await readUnlockKey(context);
    await context.client.post('/swarm/unlock', { body: { UnlockKey: key } });
  },
};

export const swarmUnlockKey: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [quietFlag, rotateFlag],
  async run(context, values) {
    const isQuiet = values.get(quietFlag) ?? false;
    if (values.get(rotateFlag)) {
      const { Spec, Version } = await context.client.get<Swarm>('/swarm');
      if (!Spec?.EncryptionConfig?.AutoLockManagers) {
        throw new CliError('cannot rotate because autolock is not turned on');
      }
      const query = { version: Version?.Index, rotateManagerUnlockKey: true };
      await context.client.post('/swarm/update', { query, body: Spec });
      if (!isQuiet) context.out.write('Successfully rotated manager unlock key.\n\n');
    }
    const { UnlockKey } = await context.client.get<{ UnlockKey?: string }>('/swarm/unlockkey');
    if (!UnlockKey) throw new CliError('no unlock key is set');
    if (isQuiet) context.out.write(`${UnlockKey}\n`);
    else printUnlockKey(context, UnlockKey);
  },
};

export function printUnlockKey(context: CommandContext, key: string): void {
  context.out.write(
    'To unlock a swarm manager after it restarts, run the `shoal swarm unlock`\n' +
      `command and provide the following key:\n\n    ${key}\n\n` +
      'Remember to store this key in a password manager, since without it you\n' +
      'will not be able to restart the manager.\n',
  );
}

/** Prompts for the unlock key. */
export async function readUnlockKey({ input, out }: CommandContext): Promise<string> {
  const [key = ''] = await readSecrets(input, out, ['Enter unlock key: ']);
  return key.trim();
}
