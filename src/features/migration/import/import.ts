import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, type FlagValues, textFlag, valueFlag } from '../../../cli/base/command-line/flag.js';
import { repeatFlags } from '../../../cli/base/command-line/repeat-flags.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError, DaemonUnreachableError } from '../../../cli/base/errors.js';
import { registryAuthFor } from '../../../cli/service/pin-image.js';
import { checkBackupFile, passphraseFlag, readPassphrase, saveBackup } from '../../../cli/swarm/backup.js';
import type { ImportRequest, ImportResult, Secret } from '../../../model/api-types.js';
import { importHoldConstraint } from '../../../model/service/import-hold.js';
import { isPlaceholder, takeoverRecordOf } from '../takeover/record.js';
import { type DockerHost, openDockerHost } from './docker-host.js';
import { type ImportPlan, planImport } from './plan.js';
import { readSecretValues } from './read-secrets.js';
import { type DockerSwarm, readSwarm, readSwarmMember } from './read-swarm.js';
import { printReport, type ReportFormat } from './report.js';

const defaultSource = 'unix:///var/run/docker.sock';
const fromFlag = textFlag('from', 'Address of a Docker Swarm manager: unix://, tcp:// or ssh://', {
  defaultText: JSON.stringify(defaultSource),
});
const certPathFlag = textFlag(
  'from-cert-path',
  'Directory with ca.pem, cert.pem and key.pem for --from tcp:// (default: $DOCKER_CERT_PATH if $DOCKER_TLS_VERIFY is set)',
  { values: 'directory' },
);
const dryRunFlag = booleanFlag('dry-run', 'Show what would be imported, without changing anything');
const formatFlag = valueFlag<ReportFormat>(
  'format',
  'string',
  'Format of the report: text or json',
  (text) => {
    if (text !== 'text' && text !== 'json') throw new Error('use text or json');
    return text;
  },
  { values: ['text', 'json'], defaultText: '"text"' },
);
const startFlag = booleanFlag(
  'start',
  'Start imported services immediately (by default, each waits until you start it)',
);
const overwriteFlag = booleanFlag(
  'overwrite',
  'Overwrite existing services, secrets, configs and labels that differ from those in Docker Swarm',
);
const skipFlag = booleanFlag('skip-existing', 'Keep existing objects that differ from those in Docker Swarm');
const secretsFromFlag = textFlag(
  'secrets-from',
  'Address of the Docker Swarm node to read secrets on, if the manager cannot run tasks',
);
export const helperImageFlag = textFlag(
  'helper-image',
  'Image with cat and sleep for helper containers, such as the one that reads secrets (default: built automatically)',
);
export const registryAuthFlag = booleanFlag(
  'with-registry-auth',
  'Send your registry credentials to the nodes that pull the images',
);
const outputFlag = textFlag(
  'output',
  'Write a backup file that contains this cluster and the imported objects, instead of changing the cluster',
  {
    values: 'file',
  },
);

/** The flags that say how a Docker Swarm is read and compared. */
export const sourceFlags = [
  fromFlag,
  certPathFlag,
  overwriteFlag,
  skipFlag,
  secretsFromFlag,
  helperImageFlag,
  registryAuthFlag,
];

/** Those that the next command needs too: without --from it would turn to another Docker Swarm. */
export const lastingSourceFlags = [fromFlag, certPathFlag, secretsFromFlag, helperImageFlag, registryAuthFlag];

export const openSource = (context: CommandContext, values: FlagValues): Promise<DockerHost> =>
  openDockerHost(context, values.get(fromFlag) ?? defaultSource, values.get(certPathFlag));

/** The value of `ImportRequest.Existing`. */
export function onDifferenceOf(values: FlagValues): string {
  if (values.get(overwriteFlag) && values.get(skipFlag))
    throw new CliError('use either --overwrite or --skip-existing');
  return values.get(overwriteFlag) ? 'overwrite' : values.get(skipFlag) ? 'skip' : '';
}

export const swarmImport: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [...sourceFlags, dryRunFlag, formatFlag, startFlag, outputFlag, passphraseFlag],
  async run(context, values) {
    const onDifference = onDifferenceOf(values);
    const output = values.get(outputFlag);
    if (output !== undefined) await checkBackupFile(output);
    const source = await openSource(context, values);
    const interruption = new AbortController();
    const release = context.onInterrupt(() => interruption.abort());
    try {
      const swarm = await readSwarm(source.client);
      if (swarm.services.some((service) => takeoverRecordOf(service.Spec) || isPlaceholder(service)))
        throw new CliError(
          `a takeover of this Docker Swarm is in progress: see \`shoal swarm takeover --dry-run${repeatFlags(values, lastingSourceFlags)}\``,
        );
      const plan = planImport(swarm);
      plan.request.Existing = onDifference;
      plan.request.Hold = !values.get(startFlag);
      const format = values.get(formatFlag) ?? 'text';
      if (values.get(dryRunFlag))
        printReport(context, plan.report, await compareIfPossible(context, plan), { format, isDone: false });
      else await importPlan(context, values, { source, swarm, plan, format, signal: interruption.signal });
    } catch (thrown) {
      if (interruption.signal.aborted) throw new CliError('interrupted: nothing was imported', { exitCode: 130 });
      throw thrown;
    } finally {
      release();
      await source.close();
    }
  },
};

/** What this cluster would do, which changes nothing. */
export const compareImport = ({ client }: CommandContext, { request }: ImportPlan): Promise<ImportResult> =>
  client.post<ImportResult>('/shoal/import', { query: { dryRun: true }, body: request });

const differenceAdvice =
  'If an object already exists in Shoal and differs, replace it with --overwrite or keep it with --skip-existing.';

/** Throws `CliError` for what a comparison cannot find: it goes without the values of secrets. */
export const applyImport = ({ client }: CommandContext, body: Partial<ImportRequest>): Promise<ImportResult> =>
  client.post<ImportResult>('/shoal/import', { body }).catch((cause) => {
    if (!(cause instanceof DaemonError && cause.status === 409)) throw cause;
    throw new CliError(`${cause.message}\n${differenceAdvice}`, { cause });
  });

/** Undefined where there is no cluster yet: whoever only considers a move has none. */
async function compareIfPossible(context: CommandContext, plan: ImportPlan): Promise<ImportResult | undefined> {
  try {
    return await compareImport(context, plan);
  } catch (thrown) {
    const hasNoCluster =
      thrown instanceof DaemonUnreachableError || (thrown instanceof DaemonError && thrown.status === 503);
    if (!hasNoCluster) throw thrown;
    context.err.write(`Not compared with a Shoal cluster, because ${context.client.host} is not a Shoal manager.\n`);
    return undefined;
  }
}

interface Import {
  source: DockerHost;
  swarm: DockerSwarm;
  plan: ImportPlan;
  format: ReportFormat;
  signal: AbortSignal;
}

async function importPlan(
  context: CommandContext,
  values: FlagValues,
  { source, swarm, plan, format, signal }: Import,
): Promise<void> {
  const { request, report } = plan;
  const { Objects = [] } = await compareImport(context, plan); // before anything is done in the Docker Swarm
  const refused = Objects.filter(({ Action }) => Action === 'refuse');
  if (refused.length > 0) {
    const lines = refused.map(({ Kind, Name, Reason }) => `  ${Kind} ${Name}: ${Reason}`);
    throw new CliError(`nothing was imported, because of\n${lines.join('\n')}\n${differenceAdvice}`);
  }
  const output = values.get(outputFlag);
  const passphrase = output === undefined ? '' : await readPassphrase(context, values, { isNew: true });
  if (values.get(registryAuthFlag)) await addRegistryAuth(context, request);
  const skipped = new Set(
    Objects.flatMap(({ Kind, Name, Action }) => (Kind === 'secret' && Action === 'skip' ? [Name] : [])),
  );
  request.Secrets = request.Secrets.filter(({ Name }) => !skipped.has(Name));
  await addSecretValues(context, values, { source, swarm, plan, signal });
  if (output !== undefined) {
    const body = { ...request, Passphrase: passphrase };
    await saveBackup(context, output, passphrase, () =>
      context.client.stream('/shoal/import', { method: 'POST', body }),
    );
    return;
  }
  printReport(context, report, await applyImport(context, request), {
    format,
    isDone: true,
  });
  if (format === 'json' || !request.Hold || request.Services.length === 0) return;
  context.out.write(
    '\nNew services wait until you start them, one by one or all on a node:\n' +
      `    shoal service update --constraint-rm ${importHoldConstraint} SERVICE\n` +
      `    shoal node update --label-add ${importHoldConstraint.replace(/^node\.labels\./, '').replace('==', '=')} NODE\n`,
  );
}

/** Puts the user's logins for the images of its services into the request. */
export async function addRegistryAuth(context: CommandContext, { Services = [] }: ImportRequest): Promise<void> {
  for (const service of Services)
    service.RegistryAuth = await registryAuthFor(context, service.Spec?.TaskTemplate?.ContainerSpec?.Image ?? '');
}

/** Puts the values of its secrets into the plan's request. */
export async function addSecretValues(
  context: CommandContext,
  values: FlagValues,
  { source, swarm, plan: { request }, signal }: Omit<Import, 'format'>,
): Promise<void> {
  const wanted = new Set(request.Secrets.map(({ Name }) => Name));
  const secrets = swarm.secrets.filter(({ Spec }) => wanted.has(Spec?.Name));
  const contents = await readValues(context, values, { source, swarm, signal }, secrets);
  const contentOf = new Map(secrets.map(({ ID = '', Spec }) => [Spec?.Name, contents.get(ID)]));
  for (const secret of request.Secrets) secret.Data = contentOf.get(secret.Name);
  signal.throwIfAborted();
}

/** The values of secrets, by id: read on the manager's node, or on another one. */
async function readValues(
  context: CommandContext,
  values: FlagValues,
  { source, swarm, signal }: Pick<Import, 'source' | 'swarm' | 'signal'>,
  secrets: readonly Secret[],
): Promise<Map<string, string>> {
  const from = { manager: source, swarm, image: values.get(helperImageFlag) };
  const other = values.get(secretsFromFlag);
  if (other === undefined) return readSecretValues(context, { ...from, node: source, member: swarm }, secrets, signal);
  const node = await openDockerHost(context, other, values.get(certPathFlag));
  try {
    const member = await readSwarmMember(node.client, { mustManage: false });
    return await readSecretValues(context, { ...from, node, member }, secrets, signal);
  } finally {
    await node.close();
  }
}
