import {
  booleanFlag,
  choiceFlag,
  type Flag,
  type FlagValues,
  integerFlag,
  listFlag,
  textFlag,
  valueFlag,
} from '../../base/command-line/flag.js';
import { parseBytes, parseCpus, parseDuration } from '../../base/output/units.js';

// Flags that are no lists to add to and remove from, shared by `service create` and `service update`.
// A new one is declared here, added to `scalarFlags`, and applied in apply-flags.ts or apply-container-flags.ts.

const uintFlag = (name: string, usage: string, defaultText?: string) =>
  integerFlag(name, usage, { kind: 'uint', defaultText });

const durationFlag = (name: string, usage: string, defaultText?: string, min_ns = 0) =>
  valueFlag(
    name,
    'duration',
    usage,
    (word) => {
      const value_ns = parseDuration(word);
      if (value_ns < 0) throw new Error('duration cannot be negative');
      if (value_ns !== 0 && value_ns < min_ns) throw new Error('duration is too short: the minimum is 1ms');
      return value_ns;
    },
    defaultText === undefined ? {} : { defaultText },
  );

const ratioFlag = (name: string, usage: string) =>
  valueFlag(
    name,
    'float',
    usage,
    (word) => {
      const value = word.trim() === '' ? Number.NaN : Number(word);
      if (!(value >= 0 && value <= 1)) throw new Error(`${JSON.stringify(word)} is out of range: use 0 to 1`);
      return value;
    },
    { defaultText: '0' },
  );

const health_ns_min = 1e6; // minimum of the engine

export const hostname = textFlag('hostname', 'Container hostname');
export const workdir = textFlag('workdir', 'Working directory inside the container', { short: 'w' });
export const user = textFlag('user', 'Username or UID (format: <name|uid>[:<group|gid>])', { short: 'u' });
export const tty = booleanFlag('tty', 'Allocate a pseudo-TTY', { short: 't' });
export const init = booleanFlag(
  'init',
  'Use an init inside each service container to forward signals and reap processes',
);
export const readOnly = booleanFlag('read-only', "Mount the container's root filesystem as read only");
export const stopSignal = textFlag('stop-signal', 'Signal to stop the container');
export const stopGracePeriod = durationFlag(
  'stop-grace-period',
  'Time to wait before force killing a container (ns|us|ms|s|m|h)',
  '10s',
);
export const isolation = textFlag('isolation', 'Service container isolation mode');
export const entrypoint = textFlag('entrypoint', 'Overwrite the default ENTRYPOINT of the image', { kind: 'command' });
export const oomScoreAdj = integerFlag('oom-score-adj', "Tune host's OOM preferences (-1000 to 1000) ", {
  min: -1000,
  max: 1000,
});
export const credentialSpec = valueFlag(
  'credential-spec',
  'credential-spec',
  'Credential spec for managed service account (Windows only)',
  (word) => {
    const match = /^(config|file|registry):\/\/(.*)$/s.exec(word);
    if (match === null && word !== '') {
      throw new Error('invalid credential spec: value must be prefixed with "config://", "file://", or "registry://"');
    }
    return { kind: (match?.[1] ?? '') as '' | 'config' | 'file' | 'registry', value: match?.[2] ?? '' };
  },
);
export const endpointMode = textFlag('endpoint-mode', 'Endpoint mode (vip or dnsrr)', {
  defaultText: '"vip"',
  values: ['vip', 'dnsrr'],
});
export const logDriver = textFlag('log-driver', 'Logging driver for service');
export const logOpt = listFlag('log-opt', 'Logging driver options', (word) => word);

export const health = {
  cmd: textFlag('health-cmd', 'Command to run to check health'),
  Interval: durationFlag('health-interval', 'Time between running the check (ms|s|m|h)', undefined, health_ns_min),
  Retries: integerFlag('health-retries', 'Consecutive failures needed to report unhealthy', { max: 2 ** 31 - 1 }),
  StartInterval: durationFlag(
    'health-start-interval',
    'Time between running the check during the start period (ms|s|m|h)',
    undefined,
    health_ns_min,
  ),
  StartPeriod: durationFlag(
    'health-start-period',
    'Start period for the container to initialize before counting retries towards unstable (ms|s|m|h)',
    undefined,
    health_ns_min,
  ),
  Timeout: durationFlag(
    'health-timeout',
    'Maximum time to allow one check to run (ms|s|m|h)',
    undefined,
    health_ns_min,
  ),
};
export const noHealthcheck = booleanFlag('no-healthcheck', 'Disable any container-specified HEALTHCHECK');

const cpusFlag = (name: string, usage: string) => valueFlag(name, 'decimal', usage, (word) => parseCpus(word));
const bytesFlag = (name: string, usage: string) => valueFlag(name, 'bytes', usage, (word) => parseBytes(word));
export const limits = {
  NanoCPUs: cpusFlag('limit-cpu', 'Limit CPUs'),
  MemoryBytes: bytesFlag('limit-memory', 'Limit Memory'),
  Pids: integerFlag('limit-pids', 'Limit maximum number of processes (default 0 = unlimited)'),
};
export const reservations = {
  NanoCPUs: cpusFlag('reserve-cpu', 'Reserve CPUs'),
  MemoryBytes: bytesFlag('reserve-memory', 'Reserve Memory'),
};

export const restart = {
  Condition: choiceFlag(
    'restart-condition',
    'Restart when condition is met ("none", "on-failure", "any")',
    ['none', 'on-failure', 'any'],
    'any',
  ),
  Delay: durationFlag('restart-delay', 'Delay between restart attempts (ns|us|ms|s|m|h)', '5s'),
  MaxAttempts: uintFlag('restart-max-attempts', 'Maximum number of restarts before giving up'),
  Window: durationFlag('restart-window', 'Window used to evaluate the restart policy (ns|us|ms|s|m|h)'),
};

export const update = {
  Parallelism: uintFlag(
    'update-parallelism',
    'Maximum number of tasks updated simultaneously (0 to update all at once)',
    '1',
  ),
  Delay: durationFlag('update-delay', 'Delay between updates (ns|us|ms|s|m|h)', '0s'),
  Monitor: durationFlag(
    'update-monitor',
    'Duration after each task update to monitor for failure (ns|us|ms|s|m|h)',
    '5s',
  ),
  MaxFailureRatio: ratioFlag('update-max-failure-ratio', 'Failure rate to tolerate during an update'),
  FailureAction: choiceFlag(
    'update-failure-action',
    'Action on update failure ("pause", "continue", "rollback")',
    ['pause', 'continue', 'rollback'],
    'pause',
  ),
  Order: choiceFlag(
    'update-order',
    'Update order ("start-first", "stop-first")',
    ['start-first', 'stop-first'],
    'stop-first',
  ),
};
export const rollback = {
  Parallelism: uintFlag(
    'rollback-parallelism',
    'Maximum number of tasks rolled back simultaneously (0 to roll back all at once)',
    '1',
  ),
  Delay: durationFlag('rollback-delay', 'Delay between task rollbacks (ns|us|ms|s|m|h)', '0s'),
  Monitor: durationFlag(
    'rollback-monitor',
    'Duration after each task rollback to monitor for failure (ns|us|ms|s|m|h)',
    '5s',
  ),
  MaxFailureRatio: ratioFlag('rollback-max-failure-ratio', 'Failure rate to tolerate during a rollback'),
  FailureAction: choiceFlag(
    'rollback-failure-action',
    'Action on rollback failure ("pause", "continue")',
    ['pause', 'continue'],
    'pause',
  ),
  Order: choiceFlag(
    'rollback-order',
    'Rollback order ("start-first", "stop-first")',
    ['start-first', 'stop-first'],
    'stop-first',
  ),
};

export const replicas = uintFlag('replicas', 'Number of tasks');
export const maxConcurrent = uintFlag(
  'max-concurrent',
  'Number of job tasks to run concurrently (default equal to --replicas)',
);
export const replicasMaxPerNode = uintFlag(
  'replicas-max-per-node',
  'Maximum number of tasks per node (default 0 = unlimited)',
);

export const detach = booleanFlag('detach', 'Exit immediately instead of waiting for the service to converge', {
  short: 'd',
});
export const quiet = booleanFlag('quiet', 'Suppress progress output', { short: 'q' });
export const withRegistryAuth = booleanFlag(
  'with-registry-auth',
  'Send registry authentication details to swarm agents',
);
export const noResolveImage = booleanFlag(
  'no-resolve-image',
  'Do not query the registry to resolve image digest and supported platforms',
);

/** All flags of this file. */
export const scalarFlags: readonly Flag<unknown>[] = [
  hostname,
  workdir,
  user,
  tty,
  init,
  readOnly,
  stopSignal,
  stopGracePeriod,
  isolation,
  entrypoint,
  oomScoreAdj,
  credentialSpec,
  endpointMode,
  logDriver,
  logOpt,
  noHealthcheck,
  ...[health, limits, reservations, restart, update, rollback].flatMap((group) => Object.values<Flag<unknown>>(group)),
  replicas,
  maxConcurrent,
  replicasMaxPerNode,
  detach,
  quiet,
  withRegistryAuth,
  noResolveImage,
];

/** The values of the given flags, by field of the API. */
export function fieldsFromFlags(
  values: FlagValues,
  group: Readonly<Record<string, Flag<unknown>>>,
): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(group)
      .filter(([, flag]) => values.has(flag))
      .map(([key, flag]) => [key, values.get(flag)]),
  );
}
