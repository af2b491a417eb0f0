import * as clusterFlags from '../../features/cluster-flags.js';
import type { Preview, Swarm } from '../../model/api-types.js';
import type { CommandSpec } from '../base/command-line/command.js';
import type { FlagValues } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { dryRunFlag, dryRunQuery, printPreview } from '../base/output/dry-run.js';
import { printWarnings } from '../base/output/warnings.js';
import { autolockFlag, mergeSpec, specFlags } from './flags.js';
import { sectionRemovalFlags } from './label-sections.js';
import { printUnlockKey } from './unlock.js';

export const swarmUpdate: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [
    ...specFlags,
    ...sectionRemovalFlags,
    ...Object.values(clusterFlags).flatMap(({ flags }) => flags),
    dryRunFlag,
  ],
  needsFlag: true,
  async run(context, values) {
    const swarm = await context.client.get<Swarm>('/swarm');
    const body = await mergeSpec(context, swarm.Spec ?? {}, values, swarm.TLSInfo?.TrustRoot ?? '');
    for (const feature of Object.values(clusterFlags))
      Object.assign(body, await feature.requestFields(context, values));
    const update = Object.values(clusterFlags).reduce(
      (inner, { wrapUpdate }) => (wrapUpdate ? () => wrapUpdate(context, values, body, inner) : inner),
      () => sendUpdate(context, values, swarm, body),
    );
    await update();
  },
};

async function sendUpdate(
  context: CommandContext,
  values: FlagValues,
  { Spec = {}, Version }: Swarm,
  body: object,
): Promise<void> {
  const dryRun = values.get(dryRunFlag);
  if (dryRun !== undefined) {
    const query = { version: Version?.Index, ...dryRunQuery };
    return printPreview(context, await context.client.post<Preview>('/swarm/update', { query, body }), dryRun);
  }
  printWarnings(context, await context.client.post('/swarm/update', { query: { version: Version?.Index }, body }));
  context.out.write('Swarm updated.\n');
  if (values.get(autolockFlag) && !Spec.EncryptionConfig?.AutoLockManagers) {
    const { UnlockKey } = await context.client.get<{ UnlockKey?: string }>('/swarm/unlockkey');
    printUnlockKey(context, UnlockKey ?? '');
  }
}
