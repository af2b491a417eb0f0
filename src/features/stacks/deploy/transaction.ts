import { createHash } from 'node:crypto';
import { actorOf } from '../../../api/access/restricted-backend.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { awaitAttachable } from '../../../api/networks/networks.js';
import { checkChange } from '../../../api/objects/check-change.js';
import { isDryRun } from '../../../api/objects/dry-run.js';
import { propose } from '../../../api/objects/propose.js';
import { reviewChange } from '../../../api/objects/review-change.js';
import { complete } from '../../../model/encoding/codec.js';
import { codeOf, messageOf, ShoalError } from '../../../model/errors.js';
import { staysStopped } from '../../../model/service/downtime.js';
import type { DeployRequest, DeployResult, DeployStep, OperationInit } from '../../../model/types.js';
import { fail } from '../../../model/validate/check.js';
import { encodeTransaction } from '../../../store/transaction-codec.js';
import type { View } from '../../../store/view.js';
import { refuseDuringTakeover } from '../../migration/compose/begin.js';
import { checkFirstDeployment } from '../../migration/compose/first-deployment.js';
import { secureUploads, withChangedFiles } from '../../project-files/deploy/deployed-uploads.js';
import { recordAsFound, recordDeployment } from '../history/deployments.js';
import { deploymentsOf } from '../history/entries.js';
import { sizeRefusal } from '../limits.js';
import { objectsOfStack } from '../stack-objects.js';
import { addStackWarnings, decideSteps, type WantedStack } from './decide.js';
import { previewSteps } from './preview.js';
import { asOneTransaction, Rehearsal, type Rehearsed } from './rehearsal.js';

// A deployment is rehearsed in a copy of the cluster, and what it wrote there is proposed as one entry of Raft's log. The entry has the version of each
// object that was looked at, so the store rejects it if another writer came first. It has only operations that single requests have too: managers of
// the previous release apply it.

/** Each decides anew about what another writer has changed, and takes the other steps as they were. */
const attempts_max = 30;
/** How the store rejects a transaction. The next rehearsal tells whether there is more to it than a lost race. */
const rejections: readonly string[] = ['out-of-sequence', 'name-conflict', 'not-found', 'invalid-argument'];

/** What deployments, rollbacks and their dry runs share. `wantedIn` is called for each attempt, with what the caller sees of the cluster. */
export async function transact(
  api: Api,
  context: RequestContext,
  stack: string,
  {
    RequestID,
    User,
    Source: given,
    Fingerprint: agreed,
    WithoutPreview,
  }: Pick<DeployRequest, 'RequestID' | 'User' | 'Fingerprint' | 'Source'> & { WithoutPreview?: boolean },
  wantedIn: (view: View) => WantedStack,
): Promise<DeployResult> {
  for (const [field, text] of Object.entries({ RequestID, User })) checkShortText(field, text);
  const manager = requireManager(api);
  const actor = actorOf(context.caller, manager.view, api.backend.local().nodeID);
  const Author = { ...actor, User: User || actor.User };
  const rehearsal = new Rehearsal(api, context);
  for (let attempt = 1; ; attempt++) {
    const view = await manager.read();
    const IsStopped = objectsOfStack(view, 'Service', stack).some(staysStopped);
    const applied = deploymentsOf(view, stack).find((one) => RequestID !== '' && one.RequestID === RequestID);
    if (applied !== undefined && !isDryRun(context)) return complete('DeployResult', { ...applied, IsStopped });
    refuseDuringTakeover(view, stack);
    const wanted = wantedIn(view);
    rehearsal.begin(view, wanted.rollsBackTo === 0 ? undefined : wanted.services, wanted);
    const asFound = recordAsFound(rehearsal, stack);
    const decided = reviewed(api, context, view, await decideSteps(rehearsal, stack, wanted));
    const begun = wanted.takeover?.begin(rehearsal.before, rehearsal.store);
    if (begun) decided.operations.push(...begun.operations);
    else addStackWarnings(decided, await checkFirstDeployment(api, context, stack, rehearsal.before, rehearsal.store));
    const Fingerprint = fingerprintOf(decided.steps);
    if (agreed !== '' && agreed !== Fingerprint)
      throw new ShoalError('conflict', `stack ${stack} was not deployed: it has changed since the dry run`);
    const result = {
      Number: 0,
      RolledBackTo: wanted.rollsBackTo,
      Steps: decided.steps,
      IsStopped,
      Warnings: wanted.warnings ?? [],
      ...(begun && { Takeover: begun.Takeover }),
    };
    let operations: OperationInit[] = [];
    if (decided.steps.some(({ Action }) => Action !== 'none')) {
      const Source = given ?? deploymentsOf(view, stack).find((one) => one.Number === wanted.rollsBackTo)?.Source;
      const entry = recordDeployment(rehearsal, stack, { ...result, RequestID, Author, Source });
      operations = asOneTransaction([...asFound, ...decided.operations, ...entry.operations]);
      checkDeploymentSize(stack, encodeTransaction({ Operations: operations }).length + envelope_bytes);
      // Proposing checks this again, but a refusal there would be taken for a lost race.
      checkChange(context.caller, view, decided.operations, api.clock.now());
      result.Number = entry.number;
    }
    const specsOf = (name: string) =>
      [rehearsal.before, rehearsal.store].map((one) => one.byName('Service', name)?.Spec);
    if (isDryRun(context)) result.Steps = await withChangedFiles(manager, stack, result.Steps, specsOf);
    if (isDryRun(context) && WithoutPreview) return { ...result, Fingerprint };
    if (isDryRun(context))
      return { ...result, Fingerprint, Steps: await previewSteps(api, rehearsal, operations, result.Steps) };
    if (operations.length === 0) return complete('DeployResult', result);
    await secureUploads(manager, stack, wanted.services);
    try {
      await propose(api, manager, operations);
    } catch (thrown) {
      if (!rejections.includes(codeOf(thrown))) throw thrown;
      if (attempt < attempts_max) continue;
      const reason = `it was changed concurrently ${attempts_max} times (${messageOf(thrown)})`;
      throw new ShoalError('conflict', `stack ${stack} was not deployed: ${reason}`);
    }
    for (const { Network } of operations) if (Network?.Spec?.Attachable) await awaitAttachable(api, Network.ID!);
    return complete('DeployResult', result);
  }
}

/** One step may take over the data that another drops, so they are reviewed together. */
function reviewed(api: Api, context: RequestContext, view: View, decided: Rehearsed): Rehearsed {
  const { operations, findings } = reviewChange(api, context, view, decided.operations, { isDeployment: true });
  const steps = decided.steps.map((step) => {
    const own = findings.filter(({ services }) => step.Kind === 'service' && services.includes(step.Name));
    return { ...step, Warnings: [...step.Warnings, ...own.map(({ message }) => message)] };
  });
  return { operations, steps };
}

/** Without IDs, which each rehearsal draws anew for what it creates. */
function fingerprintOf(steps: readonly DeployStep[]): string {
  const changes = steps
    .filter(({ Action }) => Action !== 'none')
    .map(({ Kind, Name, Action, Changes }) => [Kind, Name, Action, Changes]);
  return createHash('sha256').update(JSON.stringify(changes)).digest('hex');
}

/** Time and actor of a transaction. */
const envelope_bytes = 4096;

function checkShortText(field: string, text: string): void {
  if (text.length > 128 || /[\p{Cc}\p{Bidi_Control}]/u.test(text))
    fail(field, 'must be a line of at most 128 characters');
}

export function checkDeploymentSize(stack: string, size_bytes: number): void {
  const refusal = sizeRefusal(stack, size_bytes);
  if (refusal !== undefined) throw new ShoalError('invalid-argument', refusal);
}
