import { cloneExact } from '../../model/encoding/int64.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { forEachReference } from '../base/errors.js';
import { detach, quiet } from './flags/scalar-flags.js';
import { waitForService } from './output/progress.js';
import { getService, postUpdate } from './requests.js';

/** Replaces the tasks of services one after the other, as their update policies say. */
export const serviceRestart: CommandSpec = {
  usage: '[OPTIONS] SERVICE [SERVICE...]',
  flags: [detach, quiet],
  run: (context, values, references) =>
    forEachReference(references, async (reference) => {
      const service = await getService(context, reference);
      const spec = cloneExact(service.Spec ?? {});
      spec.TaskTemplate!.ForceUpdate = (spec.TaskTemplate!.ForceUpdate ?? 0) + 1;
      await postUpdate(context, service, spec, { registryAuthFrom: 'spec', restart: true });
      context.out.write(`${reference}\n`);
      if (!values.get(detach))
        await waitForService(context, service.ID ?? reference, values.get(quiet) ?? false, { before: service });
    }),
};
