import type { Service, ServiceSpec } from '../../model/api-types.js';
import { cloneExact } from '../../model/encoding/int64.js';
import { isMovableName, normaliseImageName } from '../../model/service/image-name.js';
import { acceptLossFlagName } from '../../model/volume/data-loss.js';
import { messageFlag } from '../base/change-message.js';
import type { Query } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, type Flag, type FlagValues, textFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { dryRunFlag, printPreview } from '../base/output/dry-run.js';
import { setList, splitCommandFlag } from './flags/apply-container-flags.js';
import { applyFlags } from './flags/apply-flags.js';
import { updateLabelFlags } from './flags/label-flags.js';
import { updateListFlags } from './flags/list-flags.js';
import * as scalars from './flags/scalar-flags.js';
import { waitForService } from './output/progress.js';
import { pinImage, registryAuthFor } from './pin-image.js';
import { getService, postUpdate, previewUpdate } from './requests.js';

const imageFlag = textFlag('image', 'Service image tag');
const argsFlag = textFlag('args', 'Service command args', { kind: 'command' });
const forceFlag = booleanFlag('force', 'Force update even if no changes require it');
const rollbackFlag = booleanFlag('rollback', 'Rollback to previous specification');
const startEmptyFlag = booleanFlag(
  'start-empty',
  'Stop waiting for unavailable volumes: start the waiting tasks on any node, with empty volumes',
  { isShoalOnly: true },
);

/** Flags that are not given keep their value in an update, so help shows no default. */
const withoutDefault = ({ defaultText: _shown, ...flag }: Flag<unknown>): Flag<unknown> => flag;

export const serviceUpdate: CommandSpec = {
  usage: '[OPTIONS] SERVICE',
  flags: [
    imageFlag,
    argsFlag,
    forceFlag,
    rollbackFlag,
    ...scalars.scalarFlags.map(withoutDefault),
    ...updateListFlags,
    ...updateLabelFlags.map(withoutDefault),
    startEmptyFlag,
    dryRunFlag,
  ],
  async run(context, values, [reference = '']) {
    const service = await getService(context, reference);
    const { spec, query, auth } = await buildUpdate(context, values, service, [
      dryRunFlag.name,
      messageFlag.name,
      acceptLossFlagName,
    ]);
    const dryRun = values.get(dryRunFlag);
    if (dryRun !== undefined) return printPreview(context, await previewUpdate(context, service, spec, query), dryRun);
    await postUpdate(context, service, spec, query, auth);
    context.out.write(`${reference}\n`);
    const quiet = values.get(scalars.quiet) ?? false;
    if (!values.get(scalars.detach))
      await waitForService(context, service.ID ?? reference, quiet, {
        before: service,
        isRollback: values.get(rollbackFlag) === true,
      });
  },
};

interface UpdateRequest {
  spec: ServiceSpec;
  query: Query;
  auth?: string | undefined;
}

/** Builds the update request from the flags. `also` are further flags that may be combined with `--rollback`. */
export async function buildUpdate(
  context: CommandContext,
  values: FlagValues,
  service: Service,
  also: readonly string[],
): Promise<UpdateRequest> {
  const spec = cloneExact(service.Spec ?? {});
  if (values.get(rollbackFlag)) {
    const alone = [rollbackFlag.name, scalars.detach.name, scalars.quiet.name, ...also];
    if (values.names().some((name) => !alone.includes(name))) {
      throw new CliError('other flags may not be combined with --rollback');
    }
    return { spec, query: { rollback: 'previous', registryAuthFrom: 'spec' } };
  }
  await applyFlags(context, spec, values, Boolean(service.ReleaseDefaults));
  const container = spec.TaskTemplate!.ContainerSpec!;
  const line = values.get(argsFlag);
  if (line !== undefined) setList(container, 'Args', splitCommandFlag('args', line));
  if (values.get(forceFlag)) spec.TaskTemplate!.ForceUpdate = (spec.TaskTemplate!.ForceUpdate ?? 0) + 1;
  const image = values.get(imageFlag);
  if (image !== undefined) container.Image = normaliseImageName(image);
  const auth = values.get(scalars.withRegistryAuth) ? await registryAuthFor(context, container.Image ?? '') : undefined;
  const isResolved = image !== undefined && !values.get(scalars.noResolveImage);
  if (isResolved) await pinImage(context, spec, auth);
  const resolveImage = (isResolved && isMovableName(container.Image ?? '')) || undefined;
  // Without the parameter, the daemon would keep a protection whose label a flag has removed.
  const isRemoved = (name: string) => name.startsWith('shoal.') && !(name in spec.Labels!);
  const removeLabels = Object.keys(service.Spec?.Labels ?? {}).some(isRemoved) || undefined;
  const query: Query = { startEmpty: values.get(startEmptyFlag) || undefined, resolveImage, removeLabels };
  return { spec, query: auth === undefined ? { ...query, registryAuthFrom: 'spec' } : query, auth };
}
