import { objectPath } from '../../../../cli/base/client/client.js';
import { booleanFlag, textFlag } from '../../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import { dryRunFlag, dryRunQuery } from '../../../../cli/base/output/dry-run.js';
import { createProgressLines, silentLines } from '../../../../cli/base/output/progress-lines.js';
import { formatBytes } from '../../../../cli/base/output/units.js';
import { printWarnings } from '../../../../cli/base/output/warnings.js';
import { askYesOrNo } from '../../../../cli/base/prompt.js';
import { withPathOperands } from '../../../../cli/volume/path-operands.js';
import type { ApiType } from '../../../../model/encoding/api-type.js';
import type { VolumeRestore } from '../../../../model/types.js';
import { cancelChange, followToEnd } from '../../cli/follow-moves.js';
import { replacementText, volumesOfMove } from '../../cli/move-texts.js';
import { shortSnapshotID } from '../labels.js';
import { repositoryFields, repositoryFlags } from './repository-flags.js';

type Restore = ApiType<VolumeRestore>;

const asFlag = textFlag('as', 'Restore only the named volume, under this new name');
const cancelFlag = booleanFlag('cancel', 'Cancel the restore in progress');
const detachFlag = booleanFlag('detach', 'Exit immediately instead of waiting for the restore to finish', {
  short: 'd',
});
const forceFlag = booleanFlag('force', 'Do not prompt before replacing data', { short: 'f' });
const fromFlag = textFlag('from', 'Node whose volume to replace, if the name exists on several nodes', {
  values: 'node',
});
const nodeFlag = textFlag('node', 'Node to restore the volume to (default: its current node, or any eligible node)', {
  values: 'node',
});
const inPlaceFlag = booleanFlag(
  'in-place',
  'Overwrite the data while its tasks are stopped, without disk space for a second copy',
);
const pathFlag = textFlag('path', 'Restore only this file or directory of the volume, in place');
const quietFlag = booleanFlag('quiet', 'Suppress progress output', { short: 'q' });
const snapshotFlag = textFlag('snapshot', 'ID of the snapshot to restore (default: the newest good snapshot)');
const planFlag = { ...dryRunFlag, usage: 'Show what would be restored, and where (--dry-run=json for JSON)' };

export const volumeRestore = withPathOperands({
  usage: '[OPTIONS] VOLUME',
  flags: [
    asFlag,
    cancelFlag,
    detachFlag,
    planFlag,
    forceFlag,
    fromFlag,
    inPlaceFlag,
    nodeFlag,
    pathFlag,
    quietFlag,
    snapshotFlag,
    ...repositoryFlags,
  ],
  async run(context, values, [volume = '']) {
    const lines = values.get(quietFlag) ? silentLines : createProgressLines(context.out);
    const [As, from, dryRun] = [values.get(asFlag), values.get(fromFlag), values.get(planFlag)];
    if (values.get(cancelFlag)) {
      if (dryRun !== undefined) throw new CliError('--cancel cannot be combined with --dry-run', { exitCode: 125 });
      return cancelChange(context, 'restore', As ?? volume, from, lines);
    }
    const given = { ...repositoryFields(values), As, Node: values.get(nodeFlag), Snapshot: values.get(snapshotFlag) };
    const Path = values.get(pathFlag);
    if (Path === '') throw new CliError('--path is empty; give / for the whole volume', { exitCode: 125 });
    const action = Path || values.get(inPlaceFlag) ? 'restore-in-place' : 'restore';
    const send = (fields: object, query = {}) =>
      context.client.post<Restore>(objectPath('shoal/volumes', volume, action), {
        query: { node: from, ...query },
        body: { ...given, Path, ...fields },
      });
    const plan = dryRun !== undefined || !values.get(forceFlag) ? await send({}, dryRunQuery) : undefined;
    if (dryRun === 'json') return void context.out.write(`${JSON.stringify(plan, undefined, 4)}\n`);
    if (plan) printRestoreWarnings(context, plan);
    if (dryRun) return void context.out.write(`Dry run: nothing was changed.\n${planText(context, plan!, true)}\n`);
    const isAsked = Boolean(plan?.Replaces?.length);
    if (isAsked) await confirm(context, plan!);
    const start = async () => {
      // The snapshot that was shown, even if a newer one has come since.
      const restore = await send({ Replace: isAsked || !plan, ...(plan && { Snapshot: plan.Snapshot?.ID }) });
      if (!plan) printRestoreWarnings(context, restore);
      if (!isAsked && !values.get(detachFlag)) lines.message(planText(context, restore, false));
      return restore.Move!;
    };
    if (values.get(detachFlag)) return void context.out.write(`${(await start()).ID}\n`);
    await followToEnd(context, start, lines);
  },
});

function printRestoreWarnings(context: CommandContext, { SnapshotWarnings = [], Move }: Restore): void {
  printWarnings(context, { Warnings: [...SnapshotWarnings, ...(Move?.Warnings ?? [])] });
}

function planText({ clock }: CommandContext, { Move = {}, Snapshot = {} }: Restore, isDryRun: boolean): string {
  const { ID = '', Series, Size = 0, IsDump } = Snapshot;
  const content = IsDump ? ', which becomes the file "dump"' : '';
  const snapshot = `Snapshot ${shortSnapshotID(ID)} of ${Series}: ${formatBytes(Size)}${content}.`;
  return `${snapshot}\n${replacementText(Move, clock.now(), isDryRun)}`;
}

async function confirm(context: CommandContext, plan: Restore): Promise<void> {
  const names = volumesOfMove({ ...plan.Move, Volumes: plan.Replaces });
  context.err.write(`${planText(context, plan, false)}\n`);
  const isConfirmed = await askYesOrNo(context.input, context.err, `Replace the data of ${names}?`);
  if (isConfirmed) return;
  if (isConfirmed === false) throw new CliError('Nothing was restored.');
  const alternative = plan.Move?.InPlace ? '' : ', or --as NAME to keep it in use';
  throw new CliError(`\nNothing was restored: add --force to replace the data${alternative}.`);
}
