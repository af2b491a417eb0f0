import { wholeView } from '../../../api/access/visible-view.js';
import { hasVersions } from '../../../api/objects/file-versions.js';
import { complete } from '../../../model/encoding/codec.js';
import { isEnabled } from '../../../model/feature-level.js';
import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import { stackLabel } from '../../../model/service/stack-label.js';
import type {
  Deployment,
  NetworkAttachmentConfig,
  OperationInit,
  PreviewChange,
  StackContent,
  StackHistory,
} from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { serviceChanges } from '../deploy/object-changes.js';
import type { Rehearsal } from '../deploy/rehearsal.js';
import { objectsOfStack } from '../stack-objects.js';

const deployments_max = 10;

/** The oldest first. */
export function deploymentsOf(view: View, stack: string): Deployment[] {
  return objectsOfStack(view, 'Deployment', stack).sort((a, b) => a.Number - b.Number);
}

/** Writes the history of one attempt of a deployment. Create it before the first step. */
export class HistoryWriter {
  readonly #operations: OperationInit[] = [];
  readonly #isEnabled: boolean;

  constructor(
    private readonly rehearsal: Rehearsal,
    private readonly stack: string,
    private readonly random: Random,
  ) {
    const { store } = rehearsal;
    this.#isEnabled = isEnabled('stack-history', store.cluster());
    // So that the first deployment of a stack that is there already can be rolled back too.
    const isFound = deploymentsOf(store, stack).length === 0 && objectsOfStack(store, 'Service', stack).length > 0;
    if (this.#isEnabled && isFound) this.#create({});
  }

  /** Records the stack as it is in the rehearsal. The number is 0 where the cluster keeps no history yet. */
  add({ Steps, ...fields }: Pick<Deployment, 'Steps' | 'RolledBackTo' | 'RequestID' | 'Author'>) {
    if (!this.#isEnabled) return { number: 0, operations: [] };
    const number = this.#create({ ...fields, Steps: Steps.map((step) => ({ ...step, Changes: [] })) });
    const removals = deploymentsOf(this.rehearsal.store, this.stack)
      .slice(0, -deployments_max)
      .map(({ ID }): OperationInit => ({ Action: 'remove', Kind: 'Deployment', ID }));
    return { number, operations: [...this.#operations, ...removals] };
  }

  #create(fields: Partial<Deployment>): number {
    const { stack, rehearsal } = this;
    const number = (deploymentsOf(rehearsal.store, stack).at(-1)?.Number ?? 0) + 1;
    const ID = newID(this.random);
    const Spec = { Name: `${stack}/${number}`, Labels: { [stackLabel]: stack } };
    const Deployment = { ...fields, ID, Spec, Number: number, Content: contentOf(rehearsal.store, stack) };
    const operation = { Action: 'create', ID, Deployment };
    rehearsal.apply([operation]);
    this.#operations.push(operation);
    return number;
  }
}

function contentOf(view: View, stack: string): StackContent {
  const filesOf = (kind: 'Secret' | 'Config') =>
    objectsOfStack(view, kind, stack)
      .filter(hasVersions)
      .map(({ ID, Spec }) => ({ ID, Name: Spec!.Name, Labels: Spec!.Labels }));
  const Services = objectsOfStack(view, 'Service', stack).map(({ Spec, RegistryAuth }) => {
    const spec = complete('ServiceSpec', Spec!);
    for (const attachment of networkAttachmentsOf(spec) as NetworkAttachmentConfig[]) {
      attachment.Target = view.get('Network', attachment.Target)?.Spec?.Name ?? attachment.Target;
    }
    return { Spec: spec, RegistryAuth, IsImageLocal: false };
  });
  const Networks = objectsOfStack(view, 'Network', stack).map(({ Spec }) => Spec!);
  return { Networks, Secrets: filesOf('Secret'), Configs: filesOf('Config'), Services };
}

/** The names of the services that only one of the two has, or that have a change which `counts`. Forced updates and logins never do. */
export function differingServices(
  view: View,
  contents: readonly [StackContent, StackContent],
  counts: (change: PreviewChange) => boolean = () => true,
): string[] {
  const [earlier, later] = contents.map(({ Services }) => new Map(Services.map(({ Spec }) => [Spec!.Name, Spec])));
  return [...new Set([...earlier!.keys(), ...later!.keys()])].filter((name) => {
    const [was, is] = [earlier!.get(name), later!.get(name)];
    if (!was || !is) return true;
    const changes = serviceChanges(view, complete('Service', { Spec: was }), complete('Service', { Spec: is }));
    return changes.some((change) => change.Field !== 'TaskTemplate.ForceUpdate' && counts(change));
  });
}

/** Warnings are for whom they were given. */
export function shownHistory(view: View, stack: string): StackHistory {
  const Deployments = deploymentsOf(view, stack).map((deployment) => ({
    ...deployment,
    Steps: deployment.Steps.filter(({ Action }) => Action !== 'none').map((step) => ({ ...step, Warnings: [] })),
  }));
  const whole = wholeView(view); // what is covered for the caller would differ
  const last = whole.get('Deployment', Deployments.at(-1)?.ID ?? '')?.Content;
  const isMoreThanScaled = ({ Field }: PreviewChange) => Field !== 'Mode.Replicated.Replicas';
  const ChangedServices = last ? differingServices(whole, [last, contentOf(whole, stack)], isMoreThanScaled) : [];
  return { Deployments, ChangedServices };
}
