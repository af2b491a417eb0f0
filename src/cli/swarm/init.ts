import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, type FlagValues, integerFlag, listFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import {
  advertiseFlag,
  autolockFlag,
  availabilityFlag,
  dataPathFlag,
  listenFlag,
  mergeSpec,
  readNodeFlags,
  specFlags,
} from './flags.js';
import { printJoinCommand } from './join-token.js';
import { printUnlockKey } from './unlock.js';
import { caCertFlag, caKeyFlag, readUserCA } from './user-ca.js';

const forceFlag = booleanFlag('force-new-cluster', 'Force create a new cluster from current state');
const dataPathPortFlag = integerFlag(
  'data-path-port',
  'Port number to use for data path traffic (1024 - 49151). If no value is set or is set to 0, the default port (4789) is used.',
  { kind: 'uint32', max: 65535 },
);
const poolFlag = listFlag(
  'default-addr-pool',
  'default address pool in CIDR format',
  (word) => {
    if (!/^[0-9a-fA-F.:]+\/\d{1,3}$/.test(word)) throw new Error(`invalid CIDR address: ${word}`);
    return word;
  },
  { kind: 'ipNetSlice', defaultText: '[]' },
);
const defaultSubnetSize = 24;
const maskFlag = integerFlag('default-addr-pool-mask-length', 'default address pool subnet mask length', {
  kind: 'uint32',
  max: 2 ** 32 - 1,
  defaultText: String(defaultSubnetSize),
});

export const swarmInit: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [
    listenFlag,
    advertiseFlag,
    dataPathFlag,
    dataPathPortFlag,
    forceFlag,
    availabilityFlag,
    poolFlag,
    maskFlag,
    { ...caCertFlag, isShoalOnly: true },
    { ...caKeyFlag, isShoalOnly: true },
    ...specFlags.map((each) =>
      each === autolockFlag
        ? { ...each, usage: 'Enable manager autolocking (requiring an unlock key to start a stopped manager)' }
        : each,
    ),
  ],
  async run(context, values) {
    const request = await readInitRequest(context, values);
    await initSwarm(context, request);
    await printJoinCommand(context, 'worker');
    context.out.write(
      "To add a manager to this swarm, run 'shoal swarm join-token manager' and follow the instructions.\n",
    );
    await printKeyAdvice(context, request);
  },
};

export type SwarmInitBody = Awaited<ReturnType<typeof readInitRequest>>;

/** Checks the flags and reads the files that they name, without a daemon. */
export async function readInitRequest(context: CommandContext, values: FlagValues) {
  const root = await readUserCA(context, values);
  const spec = await mergeSpec(context, { Labels: {} }, values, root.SigningCACert);
  const hasOwnRoot = root.SigningCACert !== '' || root.SigningCAKey !== '';
  return {
    ...readNodeFlags(values),
    DataPathPort: values.get(dataPathPortFlag) ?? 0,
    DefaultAddrPool: values.get(poolFlag) ?? [],
    SubnetSize: values.get(maskFlag) ?? defaultSubnetSize,
    ForceNewCluster: values.get(forceFlag) ?? false,
    AutoLockManagers: values.get(autolockFlag) ?? false,
    Spec: hasOwnRoot ? { ...spec, CAConfig: { ...spec.CAConfig, ...root } } : spec,
  };
}

export async function initSwarm(context: CommandContext, body: SwarmInitBody): Promise<void> {
  const id = await context.client.post<string>('/swarm/init', { body }).catch((thrown: unknown) => {
    const message = thrown instanceof Error ? thrown.message : '';
    if (!/could not (choose|find) (an )?.*address/i.test(message) || message.includes('--advertise-addr')) throw thrown;
    throw new CliError(`${message} - specify one with --advertise-addr`);
  });
  context.out.write(`Swarm initialized: current node (${id}) is now a manager.\n\n`);
}

/** What the owner of a new cluster must do about its root CA and its unlock key. */
export async function printKeyAdvice(
  context: CommandContext,
  { Spec, AutoLockManagers }: SwarmInitBody,
): Promise<void> {
  if (Spec.CAConfig?.ExternalCAs && !Spec.CAConfig.SigningCACert && !Spec.CAConfig.SigningCAKey) {
    context.err.write(
      '\nThe swarm created its own root CA. To have the external CA sign certificates, rotate to its root:\n' +
        '\n    shoal swarm ca --rotate --ca-cert FILE --external-ca protocol=cfssl,url=URL\n',
    );
  }
  if (AutoLockManagers) {
    context.out.write('\n');
    const { UnlockKey } = await context.client.get<{ UnlockKey?: string }>('/swarm/unlockkey');
    printUnlockKey(context, UnlockKey ?? '');
  }
}
