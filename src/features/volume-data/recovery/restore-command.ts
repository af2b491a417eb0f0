import { patiently } from '../../../cli/base/client/patiently.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, type Flag, type FlagValues, listFlag, textFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { dryRunFlag, dryRunQuery } from '../../../cli/base/output/dry-run.js';
import { createProgressLines } from '../../../cli/base/output/progress-lines.js';
import { alignTable } from '../../../cli/base/output/table.js';
import { ago, formatBytes } from '../../../cli/base/output/units.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { askYesOrNo, readSecrets } from '../../../cli/base/prompt.js';
import { passphraseFlag, restoreFromFile } from '../../../cli/swarm/backup.js';
import { advertiseFlag, dataPathFlag, defaultListenAddress, listenFlag, withPort } from '../../../cli/swarm/flags.js';
import { printJoinCommand } from '../../../cli/swarm/join-token.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import { fileErrorMessage } from '../../../model/text-files.js';
import type { RecoveryInfo } from '../../../model/types.js';
import { shortSnapshotID } from '../backups/labels.js';

type Info = ApiType<RecoveryInfo>;

const file = { kind: 'file', values: 'file' } as const;
/** By the field of the request that takes the value. */
const requestFlags = {
  Repository: textFlag('repository', 'Restore state and volumes from this restic repository, instead of FILE'),
  Snapshot: textFlag('snapshot', 'ID of the cluster state snapshot to restore (default: the newest)'),
  Nodes: listFlag('node', 'Replace a lost node with a machine other than this one (OLD=NEW, as hostnames)', String),
  Rehearse: booleanFlag(
    'rehearse',
    "Test the restore without touching the real cluster's nodes, repository, ACME account or notification receivers",
  ),
  StateOnly: booleanFlag(
    'state-only',
    'Restore only the cluster state, and reconnect the nodes that are still running',
  ),
  Image: textFlag('volume-backup-image', 'Image used to run restic'),
  Network: textFlag('volume-backup-network', 'Network of the restic container: bridge or host'),
};
const flags = {
  password: textFlag(
    'password-file',
    'File with the repository password (disables the prompts for both the password and the passphrase)',
    file,
  ),
  credentials: textFlag('credentials-file', 'File with the S3 or SFTP credentials of the repository', file),
  resume: booleanFlag('resume', 'Continue a restore from a repository, and retry what has failed'),
  force: booleanFlag('force', 'Do not prompt for confirmation', { short: 'f' }),
  dryRun: { ...dryRunFlag, usage: 'Only show the plan (--dry-run=json for JSON)' },
};
const repositoryFlags = Object.values<Flag<unknown>>({ ...requestFlags, ...flags });

const path = '/shoal/recovery';
const poll_ms = 300;

export const swarmRestore: CommandSpec = {
  usage: '[OPTIONS] [FILE]',
  flags: [...restoreFromFile.flags, ...repositoryFlags],
  async run(context, values, operands) {
    if (operands.length + Number(Boolean(values.get(requestFlags.Repository) || values.get(flags.resume))) !== 1)
      throw new CliError('give either FILE, or --repository, or --resume');
    if (/^(s3|sftp):/.test(operands[0] ?? ''))
      throw new CliError('FILE looks like a repository: put --repository before it');
    if (operands.length === 0) return restoreFromRepository(context, values);
    const other = repositoryFlags.find((flag) => values.has(flag));
    if (other) throw new CliError(`--${other.name} needs --repository instead of FILE`);
    await restoreFromFile.run(context, values, operands);
  },
};

async function restoreFromRepository(context: CommandContext, values: FlagValues): Promise<void> {
  const { client, out } = context;
  const [body, dryRun] = [await readRequest(context, values), values.get(flags.dryRun)];
  const plan = await client.post<Info>(path, { body, query: dryRunQuery });
  if (dryRun === 'json') return void out.write(`${JSON.stringify(plan, undefined, 4)}\n`);
  printPlan(context, plan);
  if (dryRun) return void out.write('Dry run: nothing was changed.\n');
  if (!plan.IsStarted) await confirm(context, values);
  if (plan.Images?.length) out.write('Loading the images. Do not interrupt this step.\n');
  const { Warnings = [], Images = [] } = await client.post<Info>(path, { body: { ...body, Snapshot: plan.State?.ID } });
  printWarnings(context, { Warnings: Warnings.filter((text) => !plan.Warnings?.includes(text)) });
  out.write(
    `The cluster state ${plan.IsStarted ? 'was already' : 'is'} restored. The rest continues if you interrupt this command.\n`,
  );
  await printJoinCommand(context, 'worker');
  const unloaded = Images.filter((one) => one.Error).map(
    (one) =>
      `The image ${imageName(one)} was not loaded: ${one.Error}. Build and deploy it again, or fix the cause and run:\n    shoal swarm restore --resume`,
  );
  if (plan.Nodes?.length || unloaded.length > 0) await follow(context, unloaded);
}

async function readRequest(context: CommandContext, values: FlagValues): Promise<object> {
  const read = async (flag: Flag<string>, otherwise = '') => {
    const name = values.get(flag);
    if (name === undefined) return Buffer.from(otherwise).toString('base64');
    const content = await context.readFile(name).catch((cause: unknown) => {
      throw new CliError(fileErrorMessage(name, cause), { cause });
    });
    return content.toString('base64');
  };
  const mustAsk = values.has(requestFlags.Repository) && !values.has(flags.password);
  const questions = ['Repository password: ', ...(values.has(passphraseFlag) ? [] : ['Passphrase (if any): '])];
  const [password, passphrase] = mustAsk ? await readSecrets(context.input, context.err, questions) : [];
  return {
    ...Object.fromEntries(Object.entries<Flag<unknown>>(requestFlags).map(([name, flag]) => [name, values.get(flag)])),
    Password: await read(flags.password, password),
    Credentials: await read(flags.credentials),
    Passphrase: await read(passphraseFlag, passphrase || context.env.SHOAL_BACKUP_PASSPHRASE),
    ListenAddr: withPort(values.get(listenFlag) ?? defaultListenAddress),
    AdvertiseAddr: values.get(advertiseFlag),
    DataPathAddr: values.get(dataPathFlag),
  };
}

const imageName = ({ Reference = '' }) => Reference.split('@')[0]!;

function printPlan(context: CommandContext, plan: Info): void {
  const { State, Nodes = [], Data = [], Images = [], Remaining = [] } = plan;
  const describe = ({ ID = '', Time = '', Size = 0 } = {}) =>
    `${shortSnapshotID(ID)}, ${formatBytes(Size)}, ${ago(Time, context.clock.now()).toLowerCase()}`;
  const nodes = Nodes.map(({ Name = '', Replacement = '', Constraints = [] }) => [
    Name,
    Replacement,
    Constraints.join(', '),
  ]);
  const data = Data.map(({ Services = [], Volumes = [], From = '', To = '', Snapshot }) => [
    ...[Services.join(), Volumes.join(), From, To],
    Snapshot ? describe(Snapshot) : 'none',
  ]);
  const table = (head: string[], rows: string[][]) => (rows.length > 0 ? `${alignTable([head, ...rows])}\n` : '');
  context.out.write(`Cluster state: snapshot ${describe(State)}\n\n`);
  context.out.write(table(['LOST NODE', 'REPLACED BY', 'MATCHED CONSTRAINTS'], nodes));
  context.out.write(table(['SERVICE', 'VOLUMES', 'FROM', 'TO', 'SNAPSHOT'], data));
  context.out.write(
    table(
      ['IMAGE', 'SNAPSHOT'],
      Images.map((one) => [imageName(one), describe(one.Snapshot)]),
    ),
  );
  printWarnings(context, { Warnings: [...(plan.Warnings ?? []), ...(plan.IsStarted ? [] : Remaining)] });
}

async function confirm({ input, err }: CommandContext, values: FlagValues): Promise<void> {
  if (values.get(requestFlags.Rehearse))
    err.write('This is a rehearsal, but the services really start: they can reach what this machine can reach.\n');
  else if (!values.get(requestFlags.StateOnly))
    err.write(
      'All previous nodes are treated as lost. If some are still running, use --state-only; for a test, --rehearse.\n',
    );
  if (!values.get(flags.force) && !(await askYesOrNo(input, err, 'Restore the cluster?')))
    throw new CliError('Nothing was restored. Answer y, or add --force.');
}

async function follow(context: CommandContext, failures: readonly string[]): Promise<void> {
  const lines = createProgressLines(context.out);
  for (; ; await context.sleep(poll_ms)) {
    const {
      Nodes = [],
      Data = [],
      IsActive,
      Remaining = [],
    } = (await patiently(context, () => context.client.get<Info>(path)))!;
    for (const { Name = '', Replacement, IsReplaced } of Nodes)
      lines.show({ id: Name, text: IsReplaced ? `replaced by ${Replacement}` : `waiting for ${Replacement} to join` });
    for (const { Volumes, From, Message = '' } of Data) lines.show({ id: `${Volumes} of ${From}`, text: Message });
    if (IsActive) continue;
    Remaining.push(...failures);
    if (Remaining.length > 0) throw new CliError(['The restore needs your attention.', ...Remaining].join('\n'));
    return lines.message('The restore is complete. "shoal status" shows whether all services have started.');
  }
}
