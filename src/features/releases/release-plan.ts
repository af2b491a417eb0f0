import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { judgeProgress } from '../../manager/status/judge-service.js';
import { ServiceSlots } from '../../manager/status/service-slots.js';
import { asBackgroundWrite } from '../../model/service/background-writes.js';
import type { OperationInit, Release, ReleaseFault, ReleasePhase, ReleaseStep, Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { recordOutcome } from './history.js';
import type { Observation } from './observation.js';

/** One step of one release: what it starts from, and what it writes. All of that is one transaction. */
export class ReleasePlan {
  readonly #services = new Map<string, Service>();
  readonly #others: OperationInit[] = [];
  readonly #slots = new Map<Service, ServiceSlots>();
  readonly #progress = new Map<Service, ReturnType<typeof judgeProgress>>();
  #members: Service[] | undefined;
  #next: Release | undefined;

  /** `release`: as it is stored, with all services that name it. */
  constructor(
    readonly view: View,
    readonly now: number,
    readonly release: Release,
    readonly seen: Observation,
  ) {}

  /** Its services as the plan leaves them. */
  get members(): Service[] {
    this.#members ??= this.release.ServiceIDs.map((id) => this.member(id)).filter((one) => this.#isMember(one));
    return this.#members;
  }

  /** Those that a later change has taken away; undefined for one that was removed. */
  get leavers(): (Service | undefined)[] {
    return this.release.ServiceIDs.map((id) => this.view.get('Service', id)).filter((one) => !this.#isMember(one));
  }

  get hasChanges(): boolean {
    return this.#services.size > 0;
  }

  member(id: string): Service {
    return this.#services.get(id) ?? this.view.get('Service', id)!;
  }

  suspects({ SuspectIDs }: ReleaseFault): Service[] {
    return this.members.filter(({ ID }) => SuspectIDs.includes(ID));
  }

  slotsOf(service: Service): ServiceSlots {
    return this.#slots.getOrInsertComputed(
      service,
      () => new ServiceSlots({ view: this.view, service, now_ms: this.now }),
    );
  }

  progressOf(service: Service): ReturnType<typeof judgeProgress> {
    return this.#progress.getOrInsertComputed(service, () => judgeProgress(this.slotsOf(service)));
  }

  write(service: Service): void {
    this.#services.set(service.ID, service);
    this.#members = undefined;
  }

  setStep(service: Service, Step: ReleaseStep): void {
    if (service.OpenRelease!.Step !== Step) this.write({ ...service, OpenRelease: { ...service.OpenRelease!, Step } });
  }

  add(operation: OperationInit): void {
    this.#others.push(operation);
  }

  change(fields: Partial<Release>): void {
    this.#next = { ...(this.#next ?? this.release), ...fields };
  }

  enter(Phase: ReleasePhase, fields: Partial<Release> = {}): void {
    this.change({ ...fields, Phase, PhaseAt: new Date(this.now).toISOString() });
  }

  operations(): OperationInit[] {
    const { view } = this;
    // A client that has missed a change of the spec or a pause would undo it.
    const services = Array.from(this.#services.values(), (service) => {
      const { Spec, UpdateStatus } = view.get('Service', service.ID)!;
      const isVisible = service.Spec !== Spec || service.UpdateStatus !== UpdateStatus;
      const At = new Date(this.now).toISOString();
      return updateIfUnchanged(
        'Service',
        isVisible ? { ...service, BackgroundWrites: null } : asBackgroundWrite(service, At),
      );
    });
    if (this.#next === undefined) return [...services, ...this.#others];
    return [...services, ...this.#others, updateIfUnchanged('Release', this.#next), ...recordOutcome(view, this.#next)];
  }

  #isMember(service: Service | undefined): boolean {
    return service?.OpenRelease?.ID === this.release.ID;
  }
}
