import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, type FlagValues, listFlag, textFlag, valueFlag } from '../../../cli/base/command-line/flag.js';
import { repeatFlags } from '../../../cli/base/command-line/repeat-flags.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { acceptLossFlag } from '../../../cli/base/data-loss.js';
import { CliError } from '../../../cli/base/errors.js';
import { parseDuration } from '../../../cli/base/output/units.js';
import { importHoldConstraint } from '../../../model/service/import-hold.js';
import type { DockerHost } from '../import/docker-host.js';
import {
  addSecretValues,
  applyImport,
  compareImport,
  helperImageFlag,
  lastingSourceFlags,
  onDifferenceOf,
  openSource,
  registryAuthFlag,
  sourceFlags,
} from '../import/import.js';
import { readSwarm } from '../import/read-swarm.js';
import { awaitedNodes, confirmationProblems, rollbackProblems, takeoverProblems } from './checks.js';
import { accessClusters } from './cluster-access.js';
import { type Clusters, groupServices, hasBegun, hasMoved } from './groups.js';
import { dataLeftBehind, readSurvey, standaloneProblems } from './leftovers.js';
import { startPlaceholders } from './placeholders.js';
import {
  planConfirmation,
  planImportOf,
  planTakeover,
  planTakeoverRollback,
  selectGroups,
  type TakeoverOptions,
} from './plan.js';
import { formatGroups } from './report.js';
import { runSteps } from './run-steps.js';
import type { TakeoverStep } from './step.js';

function parseWait_ms(text: string): number {
  const wait_ms = parseDuration(text) / 1e6;
  if (wait_ms < 0) throw new Error('duration cannot be negative');
  return wait_ms;
}

const defaults = { delay: '5s', timeout: '5m' };
const dryRunFlag = booleanFlag(
  'dry-run',
  'Show where each service runs and how it would be migrated, without changing anything',
);
const rollbackFlag = booleanFlag('rollback', 'Move the services back to the Docker Swarm');
const confirmFlag = booleanFlag(
  'confirm',
  'Remove the migrated services from Docker Swarm; you cannot roll back afterwards',
);
const stopFirstFlag = listFlag(
  'stop-first',
  'Stop this service in one cluster before starting it in the other',
  (name) => name,
);
const delayFlag = valueFlag(
  'delay',
  'duration',
  'How long new tasks must run before more old tasks are stopped',
  parseWait_ms,
  { defaultText: defaults.delay },
);
const timeoutFlag = valueFlag(
  'timeout',
  'duration',
  'Maximum time to wait without progress; 0 waits forever',
  parseWait_ms,
  { defaultText: defaults.timeout },
);
const socketMountFlag = textFlag(
  'socket-mount',
  "Host path to mount instead of Docker's socket (default: the socket of the node's Shoal daemon)",
);

const sameSource = (values: FlagValues) => repeatFlags(values, lastingSourceFlags);
/** For services that are yet to move. */
const sameOptions = (values: FlagValues) =>
  repeatFlags(values, [...lastingSourceFlags, stopFirstFlag, socketMountFlag]);

export const swarmTakeover: CommandSpec = {
  usage: '[OPTIONS] [NAME...]',
  flags: [
    ...sourceFlags,
    dryRunFlag,
    rollbackFlag,
    confirmFlag,
    stopFirstFlag,
    delayFlag,
    timeoutFlag,
    socketMountFlag,
    acceptLossFlag,
  ],
  async run(context, values, names) {
    if (values.get(confirmFlag) && (values.get(rollbackFlag) || names.length > 0))
      throw new CliError('--confirm applies to the whole takeover: use it without --rollback and without names', {
        exitCode: 125,
      });
    const options = {
      names,
      stopFirst: values.get(stopFirstFlag) ?? [],
      socketMount: values.get(socketMountFlag) ?? '',
    };
    const source = await openSource(context, values);
    const access = accessClusters(context, source.client, values.get(registryAuthFlag) ?? false);
    const interruption = new AbortController();
    const { signal } = interruption;
    const release = context.onInterrupt(() => {
      interruption.abort();
      release(); // a second Ctrl-C ends the process
    });
    const pace = {
      delay_ms: values.get(delayFlag) ?? parseWait_ms(defaults.delay),
      timeout_ms: values.get(timeoutFlag) ?? parseWait_ms(defaults.timeout),
      signal,
    };
    const action = values.get(confirmFlag) ? confirm : values.get(rollbackFlag) ? rollBack : takeOver;
    const advice = `Run the same command to continue${action === takeOver ? `, or roll back with: shoal swarm takeover --rollback${sameSource(values)}` : '.'}`;
    const began = context.clock.monotonic();
    const follow: Takeover['follow'] = (plan) =>
      runSteps(context, access, plan, { ...pace, began }).catch((cause) => {
        throw cause instanceof CliError ? new CliError(`${cause.message}\n${advice}`, { cause }) : cause;
      });
    try {
      await action({ context, values, options, source, signal, follow, clusters: await access.read() });
    } catch (thrown) {
      throw signal.aborted ? new CliError(`interrupted. ${advice}`, { exitCode: 130 }) : thrown;
    } finally {
      release();
      await source.close();
    }
  },
};

interface Takeover {
  context: CommandContext;
  values: FlagValues;
  options: TakeoverOptions;
  source: DockerHost;
  signal: AbortSignal;
  /** As they were when the command began. */
  clusters: Clusters;
  follow(plan: (clusters: Clusters) => TakeoverStep[]): Promise<void>;
}

function refuseFor(problems: readonly string[]): void {
  if (problems.length > 0) throw new CliError(`nothing was changed, because of\n  ${problems.join('\n  ')}`);
}

async function takeOver({ context, values, options, source, signal, clusters, follow }: Takeover): Promise<void> {
  const { out } = context;
  const groups = selectGroups(clusters, options);
  const pairs = groups.flat();
  const all = groupServices(clusters).flat();
  out.write(`${formatGroups(clusters, groups, options)}\n`);

  const plan = planImportOf(clusters.docker, all);
  const { request } = plan;
  const isResumed = all.some(hasBegun);
  // Differences were settled at the beginning; later ones are the owner's changes here.
  request.Existing = onDifferenceOf(values) || (isResumed ? 'skip' : '');
  request.Services = request.Services.filter(({ Spec }) =>
    pairs.some(({ name, shoal }) => name === Spec?.Name && !shoal),
  );
  const { Objects = [] } = await compareImport(context, plan);
  const refusals = Objects.filter(({ Action }) => Action === 'refuse').map(
    ({ Kind, Name, Reason }) =>
      `${Kind} ${Name}: ${Reason}${Kind === 'service' ? '' : ' (see --overwrite and --skip-existing)'}`,
  );
  const survey = await readSurvey(context);
  const unmoved = pairs.filter((pair) => !hasBegun(pair));
  const lost = dataLeftBehind(survey, unmoved);
  const cutOff =
    unmoved.length > 0 ? [...(survey.Errors ?? []), ...standaloneProblems(clusters, survey, unmoved, 'docker')] : [];
  const stopsForData = lost.length > 0 && values.get(acceptLossFlag) !== true;
  const discarding = `to start without that data: shoal swarm takeover --accept-data-loss${sameOptions(values)} ${options.names.join(' ')}`;
  refuseFor([
    ...takeoverProblems(clusters, pairs, sameSource(values)),
    ...refusals,
    ...cutOff,
    ...(stopsForData ? [...lost, discarding.trim()] : []),
  ]);
  for (const text of lost) context.err.write(`warning: ${text}\n`);
  const awaited = awaitedNodes(clusters, pairs);
  if (awaited.length > 0)
    out.write(`The takeover cannot finish until these nodes are back:\n  ${awaited.join('\n  ')}\n`);
  else if (values.get(dryRunFlag)) out.write('No problems found.\n');
  if (values.get(dryRunFlag)) return;

  out.write('Importing networks, secrets, configs and node labels\n');
  if (request.Existing === 'skip') {
    const created = Objects.filter(({ Kind, Action }) => Kind === 'secret' && Action === 'create');
    request.Secrets = request.Secrets.filter(({ Name }) => created.some((one) => one.Name === Name));
  }
  await addSecretValues(context, values, { source, swarm: clusters.docker, plan, signal });
  // A value that differs here shows only now, and must not leave placeholders behind.
  if (request.Secrets.length > 0) await applyImport(context, { Secrets: request.Secrets, Existing: request.Existing });
  await follow((current) => startPlaceholders(current, selectGroups(current, options), values.get(helperImageFlag)));
  const { Networks } = planImportOf(await readSwarm(source.client), all).request; // with the addresses of the placeholders
  await applyImport(context, { ...request, Networks, Secrets: [], Services: [], Volumes: [], BindMounts: [] });
  await follow((current) => planTakeover(current, options));

  const left = all.filter((pair) => !hasMoved(pair) && !pairs.some(({ name }) => name === pair.name)).length;
  out.write(`\n${all.length - left} of ${all.length} services have moved to Shoal.\n`);
  if (pairs.some(({ method }) => method === 'job'))
    out.write(`To run a job again:   shoal service update --constraint-rm ${importHoldConstraint} JOB\n`);
  out.write(`To roll back:         shoal swarm takeover --rollback${sameSource(values)}\n`);
  out.write(
    left > 0
      ? `To move the others:   shoal swarm takeover${sameOptions(values)}\n`
      : `To make it permanent: shoal swarm takeover --confirm${sameSource(values)}\n`,
  );
}

async function rollBack({ context, values, options, clusters, follow }: Takeover): Promise<void> {
  const { out } = context;
  refuseFor(rollbackProblems(clusters, sameSource(values)));
  const plan = (current: Clusters) => planTakeoverRollback(current, options);
  if (plan(clusters).length === 0)
    return void out.write('No takeover is in progress: there is nothing to roll back.\n');
  const groups = selectGroups(clusters, options).filter((group) => group.some(hasBegun));
  out.write(`${formatGroups(clusters, groups.reverse(), options)}\n`);
  const survey = await readSurvey(context);
  refuseFor(standaloneProblems(clusters, survey, groups.flat(), 'shoal'));
  if (values.get(dryRunFlag)) return;
  await follow(plan);
  out.write('\nThe services are back in the Docker Swarm. Shoal keeps its copies of networks, secrets and configs.\n');
}

async function confirm({ context: { out }, values, clusters, follow }: Takeover): Promise<void> {
  refuseFor(confirmationProblems(clusters, sameOptions(values)));
  if (values.get(dryRunFlag)) return void out.write('All services have moved: the takeover can be confirmed.\n');
  await follow(planConfirmation);
  out.write(
    '\nThe Docker Swarm has no services left. Leave it on each machine, workers first:\n' +
      '    docker -H unix:///var/run/docker.sock swarm leave --force\n' +
      'After "shoal socket take" that path points to Shoal: on such a machine use /var/run/docker-engine.sock.\n',
  );
}
