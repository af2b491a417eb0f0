import { requireManager } from '../../../api/http/request-context.js';
import { propose } from '../../../api/objects/propose.js';
import { silenceWarnings } from '../../../api/services/image-pins.js';
import { ShoalError } from '../../../model/errors.js';
import type { DeployStep, NetworkSpec, OperationInit, StackService } from '../../../model/types.js';
import type { PlannedTakeover } from '../../migration/compose/begin.js';
import { deploymentsOf } from '../history/entries.js';
import { objectsOfStack } from '../stack-objects.js';
import { fileSteps, type WantedFile } from './file-steps.js';
import { inOrderOfHandovers, releasePorts } from './handovers.js';
import { withJobRun, withoutOutdatedRun } from './jobs.js';
import { findKeptImages, type KeptImages } from './kept-images.js';
import { warnOfManualChanges } from './manual-changes.js';
import { networkStep } from './network-step.js';
import type { Rehearsal, Rehearsed } from './rehearsal.js';
import { removalStep, serviceStep, withFileIDs } from './service-steps.js';

/** What a stack is to have. */
export interface WantedStack {
  networks: readonly NetworkSpec[];
  files: readonly WantedFile[];
  services: readonly StackService[];
  /** Records where its relative paths lie. */
  project?: OperationInit[];
  /** The names of the stack's other services that stay; undefined: all do. */
  keptServices: readonly string[] | undefined;
  resolvesImages: boolean;
  /** See kept-images.ts. */
  keepsImagesOfData?: boolean;
  /** The number of the deployment that had it; 0 if it is no rollback. */
  rollsBackTo: number;
  /** Of a rollback to an automatic image update: the names of its services. */
  restoredImages?: readonly string[];
  /** Jobs run again even if nothing changes. */
  runsJobs?: boolean;
  warnings?: string[];
  takeover?: PlannedTakeover | undefined;
}

/**
 * Decides what a deployment does with each object, and returns the operations that do it. Throws if a step is refused.
 *
 * An update that changes nothing is left out: it would end the way back of a rollback, and run a job again.
 */
export async function decideSteps(rehearsal: Rehearsal, stack: string, wanted: WantedStack): Promise<Rehearsed> {
  const { project = [] } = wanted;
  let all = await rehearseAll(rehearsal, stack, wanted);
  const keptImages = findKeptImages(rehearsal, wanted.keepsImagesOfData ? wanted.services : []);
  if (keptImages.size > 0) {
    const asFound = deploymentsOf(rehearsal.store, stack).find(({ ID }) => !rehearsal.before.get('Deployment', ID));
    rehearsal.begin(rehearsal.before, undefined);
    if (asFound) rehearsal.apply([{ Action: 'create', ID: asFound.ID, Deployment: asFound }]);
    all = await rehearseAll(rehearsal, stack, wanted, keptImages);
  }
  const changesAnything = all.some(({ steps }) => steps[0]!.Action !== 'none');
  const decided: Rehearsed = { steps: [], operations: [...project] };
  for (const { steps, operations } of all) {
    const step = withJobRun(rehearsal, steps[0]!, { changesAnything, runsJobs: wanted.runsJobs });
    decided.steps.push(warnOfManualChanges(rehearsal, stack, step), ...steps.slice(1));
    decided.operations.push(
      ...(step.Action !== 'none' ? withoutOutdatedRun(rehearsal, step, operations) : checksOf(rehearsal, step)),
    );
  }
  // The review of the change takes a service that no operation names for one that has left the file.
  for (const { ID, Spec } of objectsOfStack(rehearsal.before, 'Service', stack))
    if (wanted.keptServices?.includes(Spec!.Name) && !wanted.services.some((one) => one.Spec!.Name === Spec!.Name))
      decided.operations.push({ Action: 'check', Kind: 'Service', ID });
  addStackWarnings(decided, silenceWarnings(rehearsal.view, rehearsal.api.silentNodes!));
  return decided;
}

/** Warnings about all services follow the last one. */
export function addStackWarnings({ steps }: Rehearsed, warnings: readonly string[]): void {
  const last = steps.pop();
  if (last) steps.push({ ...last, Warnings: [...last.Warnings, ...warnings] });
}

async function rehearseAll(
  rehearsal: Rehearsal,
  stack: string,
  wanted: WantedStack,
  keptImages?: KeptImages,
): Promise<Rehearsed[]> {
  // First, since the record decides what the services may mount.
  if (wanted.project?.length) await propose(rehearsal.api, requireManager(rehearsal.api), wanted.project);
  const { view } = rehearsal;
  const all: Rehearsed[] = [];
  const take = async (what: string, basis: unknown, act: () => Promise<DeployStep[]>) => {
    all.push(await rehearsal.take(what, basis, act).catch((thrown) => refuse(what, thrown)));
  };
  const deployed = new Map(objectsOfStack(view, 'Service', stack).map((one) => [one.Spec!.Name, one]));
  const kept = new Set([...(wanted.keptServices ?? deployed.keys()), ...wanted.services.map(({ Spec }) => Spec!.Name)]);
  // First, so that their ports are free.
  for (const name of [...deployed.keys()].filter((one) => !kept.has(one)).sort()) {
    const service = deployed.get(name)!;
    await take(`remove service ${name}`, service, async () => [await removalStep(rehearsal, service)]);
  }
  for (const spec of wanted.networks) {
    const existing = view.byName('Network', spec.Name);
    await take(`create network ${spec.Name}`, [spec, existing], async () => [
      await networkStep(rehearsal, stack, spec, existing),
    ]);
  }
  for (const file of wanted.files) {
    const existing = view.byName(file.kind, file.spec.Name);
    const what = `${existing ? 'update' : 'create'} ${file.kind.toLowerCase()} ${file.spec.Name}`;
    await take(what, [file, existing], () => fileSteps(rehearsal, file, existing));
  }
  // New services take it over, so a concurrent stop or start outdates their steps.
  const downtime = Array.from(deployed.values(), ({ Stop, Maintenance }) => [Stop, Maintenance]);
  for (const { given, released } of inOrderOfHandovers(wanted.services, deployed)) {
    const existing = deployed.get(given.Spec!.Name);
    const keeping = keptImages?.get(given.Spec!.Name);
    const service = withFileIDs(view, keeping?.service ?? given);
    if (keeping) service.warnings.push(keeping.warning);
    const what = `${existing ? 'update' : 'create'} service ${given.Spec!.Name}`;
    await take(what, [service, existing, released, downtime], async () => {
      const step = await serviceStep(
        rehearsal,
        service,
        existing,
        wanted.resolvesImages && !keeping,
        wanted.takeover?.replaces(given.Spec!.Name),
      );
      await releasePorts(rehearsal, step.ID, released);
      return [step];
    });
  }
  return all;
}

function refuse(what: string, thrown: unknown): never {
  if (!(thrown instanceof ShoalError)) throw thrown;
  throw new ShoalError(thrown.code, `failed to ${what}: ${thrown.message}`, { cause: thrown });
}

const storedKinds = { network: 'Network', secret: 'Secret', config: 'Config', service: 'Service' } as const;

/** An object needs no change only for as long as nobody else changes it. The leader writes networks all the time, and no user does. */
function checksOf({ before }: Rehearsal, { Kind: word, ID }: DeployStep): OperationInit[] {
  const Kind = storedKinds[word as keyof typeof storedKinds];
  const ExpectedVersion = Kind === 'Network' ? undefined : before.get(Kind, ID)?.Version?.Index;
  return [{ Action: 'check', Kind, ID, ...(ExpectedVersion !== undefined && { ExpectedVersion }) }];
}
