import { objectPath } from '../../../../cli/base/client/client.js';
import { patiently } from '../../../../cli/base/client/patiently.js';
import type { CommandSpec } from '../../../../cli/base/command-line/command.js';
import { booleanFlag, type Flag, type FlagValues, textFlag } from '../../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import { interruptible } from '../../../../cli/base/interrupt.js';
import { createProgressLines } from '../../../../cli/base/output/progress-lines.js';
import { withPathOperands } from '../../../../cli/volume/path-operands.js';
import { plainText } from '../../../../model/access/mask-output.js';
import type { BackupCheckInfo } from '../../../../model/types.js';

const poll_ms = 200;
const Cancel = booleanFlag('cancel', 'Cancel the run in progress');

// By the field of the request that each one sets.
const checkFlags = {
  Cancel,
  ReadAll: booleanFlag('read-all', 'Read all data, instead of a sample'),
  Repair: booleanFlag('repair', 'Drop unreadable data from a damaged repository, and back up its volumes again'),
  Salvage: booleanFlag('salvage', 'Remove the snapshots that --repair could not fix, and keep their readable files'),
};
const verifyFlags = {
  Cancel,
  Command: textFlag('command', "Run this command on the restored data, in the service's image, without a network"),
  Snapshot: textFlag('snapshot', 'ID of the snapshot to test (default: the last good backup)'),
};

const fieldsOf = (flags: Record<string, Flag<unknown>>, values: FlagValues) =>
  Object.fromEntries(Object.entries(flags).map(([field, flag]) => [field, values.get(flag)]));

export const volumeCheck: CommandSpec = {
  usage: '[OPTIONS] [REPOSITORY]',
  flags: Object.values(checkFlags),
  run: (context, values, [Repository]) =>
    runChecks(context, '/shoal/backup-checks', { Repository, ...fieldsOf(checkFlags, values) }),
};

export const volumeVerify = withPathOperands({
  usage: '[OPTIONS] VOLUME',
  flags: Object.values(verifyFlags),
  run: (context, values, [volume = '']) =>
    runChecks(context, objectPath('shoal/volumes', volume, 'verify'), fieldsOf(verifyFlags, values)),
});

async function runChecks(context: CommandContext, path: string, body: Record<string, unknown>): Promise<void> {
  const { client } = context;
  const { Runs } = await client.post<{ Runs: BackupCheckInfo[] }>(path, { body });
  if (body.Cancel)
    return void context.out.write(Runs.map(({ Subject }) => `Cancelled the check of ${Subject}.\n`).join(''));
  const failures: string[] = [];
  for (const started of Runs) {
    const run = await interruptible(context, (signal) => follow(context, started, signal));
    if (run === undefined) {
      await client.post(path, { body: { ...body, Cancel: true } });
      throw new CliError('The check was cancelled.', { exitCode: 130 });
    }
    if (run.Output) context.out.write(`${plainText(run.Output).trimEnd()}\n`);
    if (run.State === 'done') context.out.write(`${run.Message}\n`);
    else failures.push(run.Message.trimEnd());
  }
  if (failures.length > 0) throw new CliError(failures.join('\n'));
}

/** Resolves with the run once it has ended; undefined if `signal` is aborted before. */
async function follow(context: CommandContext, { ID, Subject }: BackupCheckInfo, signal: AbortSignal) {
  const lines = createProgressLines(context.out);
  for (;;) {
    await context.sleep(poll_ms, signal);
    const run = await patiently(
      context,
      () => context.client.get<BackupCheckInfo>(objectPath('shoal/backup-checks', ID)),
      signal,
    );
    if (run === undefined || run.State === 'done' || run.State === 'failed') return run;
    lines.show({ id: Subject, text: run.Message });
  }
}
