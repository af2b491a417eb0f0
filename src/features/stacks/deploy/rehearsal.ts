import { isDeepStrictEqual } from 'node:util';
import winston from 'winston';
import { restrictBackend } from '../../../api/access/restricted-backend.js';
import type { Backend, ManagerBackend } from '../../../api/backend.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { isDryRun } from '../../../api/objects/dry-run.js';
import { givenIDsOf } from '../../../api/services/given-objects.js';
import { applyOperations } from '../../../manager/dry-run/cluster-simulation.js';
import type { NodeImageNames } from '../../../manager/images/image-offers.js';
import { prepareUserChange } from '../../../manager/replicated-store/user-changes.js';
import { yieldToEventLoop } from '../../../model/async/yield-to-event-loop.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { isMovableName } from '../../../model/service/image-name.js';
import type { DeployStep, OperationInit, StackService } from '../../../model/types.js';
import { Store } from '../../../store/store.js';
import { type View, wholeView } from '../../../store/view.js';

/** Nothing is changed yet, so the log must not say so. */
const silentLog = winston.createLogger({ silent: true });

/** What was done about one object. Removed versions of a secret or config follow its step. */
export interface Rehearsed {
  steps: DeployStep[];
  operations: OperationInit[];
}

/**
 * A copy of the cluster in which the API's own handlers take the steps of a deployment, so that it cannot refuse, warn or fill in defaults otherwise
 * than single requests do. One serves all attempts of a deployment.
 */
export class Rehearsal {
  /** The API over the copy, with the caller's rights. */
  api!: Api;
  /** The whole cluster as the attempt found it, and with the steps so far. */
  before!: Store;
  store!: Store;
  #operations: OperationInit[] = [];
  readonly #known = new Map<string, Rehearsed & { basis: unknown }>();
  readonly #real: Api;
  readonly #images: NodeImageNames | undefined;

  constructor(
    api: Api,
    readonly context: RequestContext,
  ) {
    // Nodes and registries are asked once: an attempt must be over before the next writer comes.
    this.#real = { ...api, deploymentID: newID(api.random), registryDigests: new Map(), silentNodes: new Map() };
    const { images } = requireManager(api);
    this.#images = images && {
      lookUp: once((image) => images.lookUp(image)),
      keep: isDryRun(context) ? async () => {} : once((nodeID, reference) => images.keep(nodeID, reference)),
    };
  }

  /** What the caller sees of the copy. */
  get view(): View {
    return requireManager(this.api).view;
  }

  /** Starts an attempt. `restored`: the services of a rollback, which get the images that their names stood for then. */
  begin(
    view: View,
    restored: readonly StackService[] | undefined,
    { restoredImages = [], runsJobs = false }: Partial<Api['stackRollback']> = {},
  ): void {
    // Other stacks take up names, ports and room, also for a caller who does not see them.
    this.before = Store.copyOf(wholeView(view));
    const store = Store.copyOf(this.before);
    this.store = store;
    const pins = new Map(restored?.map(({ Spec }) => [Spec?.Name, Spec?.TaskTemplate?.ImagePin]));
    const manager: ManagerBackend = {
      ...requireManager(this.#real),
      images: restored === undefined ? this.#images : undefined,
      view: store,
      read: async () => store,
      watch: (call) => store.watch(call),
      propose: async ({ Operations = [] }) => {
        for (const { Service } of Operations) {
          const [pin, template] = [pins.get(Service?.Spec?.Name), Service?.Spec?.TaskTemplate];
          if (pin && isMovableName(template?.ContainerSpec?.Image ?? '')) template!.ImagePin = pin;
        }
        this.apply(Operations);
        this.#operations.push(...Operations);
        return { index: store.index };
      },
    };
    const replaced: Partial<Backend> = { manager: () => manager };
    const backend = new Proxy(this.#real.backend, {
      get: (target, name) => Reflect.get(Object.hasOwn(replaced, name) ? replaced : target, name),
    });
    const caller = { ...this.context.caller, givenIDs: givenIDsOf(this.before, this.context.caller.stack) };
    this.api = {
      ...this.#real,
      beforeDeployment: this.before,
      isDryDeployment: isDryRun(this.context),
      stackRollback: restored && { restoredImages, runsJobs },
      // Only the whole deployment is checked: what one step breaks, a later one may fix.
      backend: restrictBackend(backend, caller, silentLog, true),
    };
  }

  /** Throws as the cluster would reject the operations. */
  apply(Operations: OperationInit[]): void {
    prepareUserChange({ Operations }, this.store);
    applyOperations(this.store, Operations, 'api', this.#real.clock.now());
  }

  /** Calls `act`, unless an earlier attempt has with the same `basis`, and what it wrote then still fits. */
  async take(key: string, basis: unknown, act: () => Promise<DeployStep[]>): Promise<Rehearsed> {
    await yieldToEventLoop(); // nothing in the copy waits for anything, and Raft's heartbeats must go on
    if (this.context.closed.aborted) throw new ShoalError('unavailable', 'the client has disconnected');
    const known = this.#known.get(key);
    if (known !== undefined && isDeepStrictEqual(known.basis, basis) && this.#fits(known.operations)) return known;
    this.#operations = [];
    const rehearsed = { basis, steps: await act(), operations: asOneTransaction(this.#operations) };
    this.#known.set(key, rehearsed);
    return rehearsed;
  }

  #fits(operations: OperationInit[]): boolean {
    try {
      this.apply(operations);
      return true;
    } catch (thrown) {
      if (thrown instanceof ShoalError) return false;
      throw thrown;
    }
  }
}

/** Operations of several transactions. Only the first on each object can know its version: the others have one of the copy. */
export function asOneTransaction(operations: readonly OperationInit[]): OperationInit[] {
  const written = new Set<string | undefined>();
  return operations.map((operation) => {
    const { ExpectedVersion, ...unchecked } = operation;
    if (written.has(operation.ID)) return unchecked;
    if (operation.Action !== 'check') written.add(operation.ID);
    return operation;
  });
}

function once<Words extends string[], T>(call: (...words: Words) => T): (...words: Words) => T {
  const answers = new Map<string, T>();
  return (...words) => {
    const key = words.join(' ');
    if (!answers.has(key)) answers.set(key, call(...words));
    return answers.get(key)!;
  };
}
