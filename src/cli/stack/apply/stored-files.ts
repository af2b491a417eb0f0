import type { StackPlan } from '../../../compose/convert/plan.js';
import type { Config, Secret } from '../../../model/api-types.js';
import { objectPath } from '../../base/client/client.js';
import type { CommandContext } from '../../base/context.js';
import { getIfExists } from './get-if-exists.js';
import type { Step } from './steps.js';

/** Secrets and configs are created, or updated. The daemon gives changed content a new version, which has the name from then on. */
export async function fileSteps(context: CommandContext, files: StackPlan['files']): Promise<Step[]> {
  const steps: Step[] = [];
  for (const kind of ['secret', 'config'] as const) {
    for (const body of files[kind]) {
      const found = await getIfExists<Secret | Config>(context, objectPath(`${kind}s`, body.Name));
      const existing = found?.Spec?.Name === body.Name ? found : undefined; // an ID may begin with the name
      steps.push({ kind, name: body.Name, action: existing === undefined ? 'create' : 'update', existing, body });
    }
  }
  return steps;
}
